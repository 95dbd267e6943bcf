// Runs the full tier over many seeds.
//
//   stele_sim_full --ci                  the run of CI with its figures: see kCi below
//   stele_sim_full --seed=17 --trace     one seed, every event
//   stele_sim_full --repro=seed-17.repro a schedule, which a failing seed leaves
//   stele_sim_full --mutants             how long until each planted bug is found
//   stele_sim_full --all-mutations       the same with those of the raft tier, and one summary
//   stele_sim_full --sweep               each disk operation of a script fails in every way
#include <algorithm>
#include <cstdint>
#include <cstdio>
#include <exception>
#include <optional>
#include <string>

#include "spdlog/spdlog.h"
#include "tests/sim/disk_sweep.h"
#include "tests/sim/driver.h"
#include "tests/sim/full/full_mutants.h"
#include "tests/sim/full/full_sweep.h"
#include "tests/sim/full/full_world.h"
#include "tests/sim/full/mutant_hunt.h"
#include "tests/sim/mutant_hunt.h"

namespace stele::sim {
namespace {

// What CI demands of one run.
constexpr double kCiHours = 6;
constexpr std::uint64_t kCiOperations = 1'000'000;
constexpr std::uint64_t kCiWatchEvents = 1'000'000;
constexpr std::uint64_t kCiReachedMin = 20;
constexpr double kCiEventsMin = 100'000;  // for a second of processor

bool IsEnoughForCi(const Totals& totals) {
  const auto count = [&totals](FullMark mark) {
    return totals.workload_counts[static_cast<std::size_t>(mark)];
  };
  return totals.SimulatedSeconds() >= kCiHours * 3600 &&
         count(FullMark::kOperation) >= kCiOperations &&
         count(FullMark::kWatchEvent) >= kCiWatchEvents;
}

int RunAll(const Driver& driver) {
  if (!driver.repro.empty()) return driver.Replay();
  if (!driver.write_schedule.empty()) return driver.WriteSchedule();
  SeedRange range = driver.Range();
  if (driver.ci) range.is_enough = IsEnoughForCi;
  const Totals totals = driver.Run(range);
  std::string rare;
  for (std::size_t i = 0; i < totals.workload_counts.size(); ++i) {
    PrintCount(kFullMarkNames[i], totals.workload_counts[i]);
    if (totals.workload_counts[i] < kCiReachedMin) rare += " " + std::string(kFullMarkNames[i]);
  }
  if (!rare.empty()) std::printf("reached rarely:%s\n", rare.c_str());
  const double events = static_cast<double>(totals.events) / totals.processor_seconds;
  const bool is_slow = driver.ci && IsBenchmark() && events < kCiEventsMin;
  if (is_slow) std::printf("too slow\n");
  const bool passed = totals.failed == 0 && !is_slow && !(driver.ci && !rare.empty());
  std::printf("%s\n", passed ? "PASSED" : "FAILED");
  return passed ? 0 : 1;
}

// The table of planted bugs of store, watches and leases.
HuntTotals RunFullMutants() {
  HuntTotals totals;
  for (const FullMutant& mutant : kFullMutants) {
    const Hunt hunt = HuntMutant(mutant);
    const std::string what = hunt.violation.substr(0, hunt.violation.find(':'));
    std::printf("%-28s seed %3llu  %5.1f s  %s\n", std::string(mutant.name).c_str(),
                static_cast<unsigned long long>(hunt.seeds), hunt.processor_seconds,
                hunt.violation.empty() ? "MISSED" : what.c_str());
    std::fflush(stdout);
    ++totals.hunted;
    totals.found += hunt.violation.empty() ? 0 : 1;
    totals.slowest = std::max(totals.slowest, hunt.processor_seconds);
    totals.all += hunt.processor_seconds;
  }
  std::printf(
      "full tier: %zu of %zu planted bugs found, the slowest in %.1f s of processor (%.1f s for "
      "all), at most %llu seeds each\n",
      totals.found, totals.hunted, totals.slowest, totals.all,
      static_cast<unsigned long long>(kFullMutantSeedsMax));
  return totals;
}

// Both tiers; fails if a bug is missed.
int RunAllMutations(int threads) {
  const HuntTotals raft = HuntMutants(std::nullopt, threads);
  const HuntTotals full = RunFullMutants();
  const std::size_t hunted = raft.hunted + full.hunted;
  const std::size_t found = raft.found + full.found;
  std::printf(
      "planted bugs: %zu of %zu found by the simulator, the slowest in %.1f s of processor, %.0f s "
      "for all; %zu more by the tests named above\n%s\n",
      found, hunted, std::max(raft.slowest, full.slowest), raft.all + full.all, raft.scripted,
      found == hunted ? "PASSED" : "FAILED");
  return found == hunted ? 0 : 1;
}

// One planted bug: stops when it is found.
int RunMutant(Driver driver) {
  for (const FullMutant& mutant : kFullMutants) {
    if (mutant.name != driver.mutation) continue;
    const Plant plant(mutant);
    driver.command += " --mutation=" + driver.mutation;
    return RunAll(driver);
  }
  std::string names;
  for (const FullMutant& mutant : kFullMutants) names += " " + std::string(mutant.name);
  std::fprintf(stderr, "--mutation: one of%s\n", names.c_str());
  return 2;
}

int Main(int argc, char** argv) {
  KeepMemory();
  Driver driver{
      .command = "stele_sim_full", .run = RunFullTier, .seeds = 50, .seconds = 60, .members = 3};
  bool mutants = false;
  CLI::App app("Runs a simulated cluster of whole daemons over many seeds and judges its history.");
  driver.AddOptions(&app);
  app.add_flag("--mutants", mutants, "look for this tier's planted bugs; fails if one is missed");
  CLI11_PARSE(app, argc, argv);
  if (mutants) {
    const HuntTotals totals = RunFullMutants();
    return totals.found == totals.hunted ? 0 : 1;
  }
  if (driver.all_mutations) return RunAllMutations(driver.threads);
  if (driver.sweep) {
    return SweepDisks({driver.stride, 0, driver.threads, driver.sweep_case}, RunFullScript) ? 0 : 1;
  }
  return driver.mutation.empty() ? RunAll(driver) : RunMutant(driver);
}

}  // namespace
}  // namespace stele::sim

int main(int argc, char** argv) try {
  spdlog::set_level(spdlog::level::off);
  return stele::sim::Main(argc, argv);
} catch (const std::exception& thrown) {  // the flag parser's, for flags that contradict themselves
  std::fprintf(stderr, "stele_sim_full: %s\n", thrown.what());
  return 2;
}
