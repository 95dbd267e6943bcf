// The command line that the Raft tier and the full tier share: it runs seeds, shrinks a run that
// fails, and replays a schedule.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "CLI/CLI.hpp"
#include "tests/sim/seed_runs.h"

namespace stele::sim {

// A program sets its defaults before it calls AddOptions.
struct Driver {
  void AddOptions(CLI::App* app);

  SeedRange Range() const;
  // Prints each violation, with the command that replays its shrunk schedule. Then prints the
  // totals.
  Totals Run(const SeedRange& range) const;
  // These return the exit code.
  int Replay() const;
  int WriteSchedule() const;

  std::string command;  // the program, with the flags that a replay needs
  RunFunction run;
  std::optional<PlantedBug> bug = {};  // replaces that of a schedule

  std::uint64_t first_seed = 1;
  std::uint64_t seeds = 100;
  std::uint64_t seed = 0;
  double seconds = 100;
  int members = 0;
  int threads = 1;
  int shrink_budget = 120;
  std::string mutation = {};
  std::string repro = {};
  std::string write_schedule = {};
  std::string sweep_case = {};
  std::uint64_t stride = 1;
  bool trace = false;
  bool twice = false;
  bool keep_going = false;
  bool all_mutations = false;
  bool sweep = false;
  bool ci = false;
};

// Prints one line of the totals.
void PrintCount(std::string_view name, std::uint64_t count);

}  // namespace stele::sim
