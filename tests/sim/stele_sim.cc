// Runs the simulated cluster.
//
//   stele_sim --seeds=2000 --seconds=100     many seeds; a failing one is made smaller and written
//   stele_sim --seed=7241 --trace            one seed, every event
//   stele_sim --repro=seed-7241.repro        a schedule
//   stele_sim --mutation=commit-old-term     how long until a planted bug is found
//   stele_sim --all-mutations                all of them, a table
//   stele_sim --sweep                        each disk operation of a script fails in every way
//   stele_sim --ci                           what the build server demands
#include <algorithm>
#include <cstdint>
#include <cstdio>
#include <exception>
#include <optional>
#include <string>

#include "spdlog/spdlog.h"
#include "tests/sim/disk_sweep.h"
#include "tests/sim/driver.h"
#include "tests/sim/mutant_hunt.h"
#include "tests/sim/raft_tier.h"

namespace stele::sim {
namespace {

constexpr double kClusterDay = 86'400;
constexpr double kDaysMin = 3;
constexpr std::uint64_t kFaultsMin = 100'000;
constexpr double kEventsMin = 500'000;  // for a second of processor
constexpr std::uint64_t kReachedMin = 20;

// The names of what happened less often than it must to say that it was tested.
std::string RarelyReached(const Totals& totals, std::uint64_t least) {
  std::string names;
  for (std::size_t i = 0; i < totals.counts.size(); ++i) {
    // Nobody here lies, so that nobody is caught at it.
    if (static_cast<Mark>(i) == Mark::kDroppedSenseless) continue;
    if (totals.counts[i] < least) names += " " + std::string(NameOf(static_cast<Mark>(i)));
  }
  return names;
}

int RunRange(const Driver& driver) {
  const Totals totals = driver.Run(driver.Range());
  const std::string never = RarelyReached(totals, 1);
  std::printf("never reached:%s\n", never.empty() ? " (none)" : never.c_str());
  std::printf("%s\n", totals.failed == 0 ? "PASSED" : "FAILED");
  return totals.failed == 0 ? 0 : 1;
}

// The figures that docs/testing/simulation.md promises. `days` below three is for trying it out.
int RunCi(const Driver& driver, double days) {
  SeedRange range = driver.Range();
  range.is_enough = [days](const Totals& totals) {
    return totals.SimulatedSeconds() >= days * kClusterDay;
  };
  const Totals totals = driver.Run(range);
  const double share = std::min(1.0, days / kDaysMin);
  const auto events = static_cast<double>(totals.events) / totals.processor_seconds;
  const std::string rare = RarelyReached(
      totals, std::max<std::uint64_t>(1, static_cast<std::uint64_t>(share * kReachedMin)));
  if (!rare.empty()) std::printf("reached too rarely:%s\n", rare.c_str());
  const bool enough_faults = totals.Faults() >= static_cast<std::uint64_t>(share * kFaultsMin);
  if (!enough_faults) std::printf("too few faults\n");
  const bool is_slow = IsBenchmark() && events < kEventsMin;
  if (is_slow) std::printf("too slow\n");
  const bool passed = totals.failed == 0 && rare.empty() && enough_faults && !is_slow;
  std::printf("%s\n", passed ? "PASSED" : "FAILED");
  return passed ? 0 : 1;
}

int Main(int argc, char** argv) {
  KeepMemory();
  Driver driver{"stele_sim", RunSeed};
  std::optional<double> budget;
  double days = kDaysMin;
  CLI::App app("Runs a simulated cluster over many seeds and checks what it promises.");
  driver.AddOptions(&app);
  app.add_option("--budget", budget, "--all-mutations: seconds of processor for each");
  app.add_option("--days", days, "--ci: cluster-days");
  CLI11_PARSE(app, argc, argv);
  const PlantedBug* bug = FindPlantedBug(driver.mutation.empty() ? "none" : driver.mutation);
  if (bug == nullptr) {
    std::fprintf(stderr, "--mutation: one of none");
    for (const PlantedBug& each : PlantedBugs()) {
      std::fprintf(stderr, " %s", std::string(each.name).c_str());
    }
    std::fprintf(stderr, "\n");
    return 2;
  }
  if (!driver.mutation.empty()) driver.bug = *bug;
  if (!driver.repro.empty()) return driver.Replay();
  if (!driver.write_schedule.empty()) return driver.WriteSchedule();
  if (driver.all_mutations) {
    const HuntTotals totals = HuntMutants(budget, driver.threads);
    return totals.found == totals.hunted ? 0 : 1;
  }
  if (driver.sweep) {
    return SweepDisks({driver.stride, 0, driver.threads, driver.sweep_case}, RunRaftScript) ? 0 : 1;
  }
  return driver.ci ? RunCi(driver, days) : RunRange(driver);
}

}  // namespace
}  // namespace stele::sim

int main(int argc, char** argv) try {
  spdlog::set_level(spdlog::level::off);
  return stele::sim::Main(argc, argv);
} catch (const std::exception& thrown) {  // the flag parser's, for flags that contradict themselves
  std::fprintf(stderr, "stele_sim: %s\n", thrown.what());
  return 2;
}
