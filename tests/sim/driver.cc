#include "tests/sim/driver.h"

#include <chrono>
#include <cstdio>
#include <fstream>
#include <sstream>
#include <thread>

#include "absl/strings/str_cat.h"
#include "tests/sim/schedule.h"
#include "tests/sim/shrink.h"

namespace stele::sim {
namespace {

unsigned long long Long(std::uint64_t number) { return number; }

bool WriteFile(const std::string& path, const std::string& text) {
  std::ofstream file(path);
  file << text;
  file.close();
  return file.good();
}

std::string Machine() {
  std::ifstream cpus("/proc/cpuinfo");
  std::string line;
  while (std::getline(cpus, line)) {
    if (line.starts_with("model name")) {
      return absl::StrCat(std::thread::hardware_concurrency(), " x ",
                          line.substr(line.find(':') + 2));
    }
  }
  return "unknown";
}

void PrintTotals(const Totals& totals, std::uint64_t first_seed) {
  const double processor = totals.processor_seconds;
  std::printf(
      "%llu seeds (%llu to %llu), %llu run twice, %.0f simulated s, %llu events, %llu faults, %llu "
      "violations; %.1f s of processor, %.1f s in all: %.0f simulated s and %.0f events for a "
      "second of processor; %s\n",
      Long(totals.seeds), Long(first_seed), Long(first_seed + totals.seeds - 1),
      Long(totals.repeated), totals.SimulatedSeconds(), Long(totals.events), Long(totals.Faults()),
      Long(totals.failed), processor, totals.wall_seconds, totals.SimulatedSeconds() / processor,
      static_cast<double>(totals.events) / processor, Machine().c_str());
}

void Report(const Driver& driver, const RunOptions& options, const RunResult& result,
            const std::string& why) {
  std::printf("\nVIOLATION in seed %llu after %s simulated s: %s\n  %s\n", Long(options.seed),
              SecondsText(result.simulated).c_str(), why.c_str(), Describe(result.swarm).c_str());
  if (!result.workload.empty()) std::printf("  %s\n", result.workload.c_str());
  std::fflush(stdout);
  if (result.violation.empty() || driver.trace || driver.keep_going || driver.shrink_budget == 0) {
    return;
  }
  const Shrunk shrunk = Shrink(driver.run, options, std::chrono::seconds(driver.shrink_budget));
  const RunResult last = driver.run(shrunk.options);
  const std::string path = absl::StrCat("seed-", options.seed, ".repro");
  const std::string text =
      ScheduleText(shrunk.options, last, absl::StrCat("found: ", shrunk.violation));
  std::printf("  %zu of %zu faults left after %zu runs: %s\n", last.faults.size(),
              shrunk.faults_before, shrunk.runs, shrunk.violation.c_str());
  if (WriteFile(path, text)) {
    std::printf("  %s --trace --repro=%s\n", driver.command.c_str(), path.c_str());
  }
}

}  // namespace

void PrintCount(std::string_view name, std::uint64_t count) {
  std::printf("  %-26s%12llu\n", std::string(name).c_str(), Long(count));
}

void Driver::AddOptions(CLI::App* app) {
  app->add_option("--first-seed", first_seed, "the first seed");
  app->add_option("--seeds", seeds, "how many");
  app->add_option("--seed", seed, "this one only");
  app->add_option("--seconds", seconds, "simulated seconds of faults for each seed");
  app->add_option("--members", members, "at the start; 0: drawn")->check(CLI::Range(0, 9));
  app->add_option("--threads", threads, "each runs seeds of its own");
  app->add_option("--mutation", mutation, "plant this bug");
  app->add_option("--repro", repro, "run this schedule; --mutation overrides its bug");
  app->add_option("--write-schedule", write_schedule, "of --seed, to this file");
  app->add_option("--shrink-budget", shrink_budget, "seconds; 0: leave it as it is");
  app->add_option("--stride", stride, "--sweep: every so many operations");
  app->add_flag("--trace", trace, "print every event");
  app->add_flag("--twice", twice, "run every seed twice and compare");
  app->add_flag("--keep-going", keep_going, "go on after a violation");
  app->add_flag("--all-mutations", all_mutations, "look for every planted bug");
  app->add_flag("--sweep", sweep, "fail each disk operation of a script");
  app->add_option("--sweep-case", sweep_case, "--sweep: this one, every event of it");
  app->add_flag("--ci", ci, "what the build server demands");
}

SeedRange Driver::Range() const {
  SeedRange range;
  range.run = run;
  range.options.members = members;
  range.options.faulty_time = static_cast<Micros>(seconds * kSecond);
  range.options.bug = bug.value_or(PlantedBug::kNone);
  range.options.tells = trace;
  range.first = seed != 0 ? seed : first_seed;
  range.count = seed != 0 ? 1 : seeds;
  range.repeat_every = twice ? 1 : 0;
  range.threads = trace ? 1 : threads;
  range.keep_going = keep_going;
  if (ci) {
    range.count = 0;
    range.repeat_every = 50;
  }
  return range;
}

Totals Driver::Run(const SeedRange& range) const {
  Totals totals =
      RunSeeds(range, [this](const RunOptions& options, const RunResult& result,
                             const std::string& why) { Report(*this, options, result, why); });
  for (std::size_t i = 0; i < totals.counts.size(); ++i) {
    PrintCount(NameOf(static_cast<Mark>(i)), totals.counts[i]);
  }
  PrintTotals(totals, range.first);
  return totals;
}

int Driver::Replay() const {
  std::ifstream file(repro);
  std::stringstream text;
  text << file.rdbuf();
  std::string error;
  std::optional<RunOptions> options = ScheduleFromText(text.str(), &error);
  if (!options) {
    std::fprintf(stderr, "%s: %s\n", repro.c_str(), error.c_str());
    return 2;
  }
  options->tells = trace;
  options->bug = bug.value_or(options->bug);
  const RunResult result = run(*options);
  const std::string name = mutation.empty() ? std::string(options->bug.name) : mutation;
  std::printf("bug %s, %zu faults, %s simulated s: %s\n", name.c_str(), result.faults.size(),
              SecondsText(result.simulated).c_str(),
              result.violation.empty() ? "no violation" : result.violation.c_str());
  return result.violation.empty() ? 0 : 1;
}

int Driver::WriteSchedule() const {
  RunOptions options = Range().options;
  options.seed = seed;
  const RunResult result = run(options);
  const std::string comment = result.violation.empty() ? "no violation" : result.violation;
  return WriteFile(write_schedule, ScheduleText(options, result, comment)) ? 0 : 2;
}

}  // namespace stele::sim
