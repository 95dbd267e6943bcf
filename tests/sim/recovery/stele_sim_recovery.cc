// Runs the recovery tier over many seeds (docs/testing/simulation.md).
//
//   stele_sim_recovery --seeds=5000 --threads=2
//   stele_sim_recovery --seed=17 --trace     one history with the logs of its members
//   stele_sim_recovery --spares --seeds=2000
//   stele_sim_recovery --mutants             how long it takes to find each planted bug
#include <atomic>
#include <cstdint>
#include <cstdio>
#include <exception>
#include <mutex>
#include <string>
#include <thread>
#include <vector>

#include "CLI/CLI.hpp"
#include "absl/strings/str_format.h"
#include "src/raft/check.h"
#include "src/server/runtime/mutation.h"
#include "src/storage/mutation.h"
#include "tests/sim/journal.h"
#include "tests/sim/recovery/call_history.h"
#include "tests/sim/recovery/dial_history.h"
#include "tests/sim/recovery/feature_history.h"
#include "tests/sim/recovery/follow_history.h"
#include "tests/sim/recovery/learner_history.h"
#include "tests/sim/recovery/link_history.h"
#include "tests/sim/recovery/pod_history.h"
#include "tests/sim/recovery/power_cut_history.h"
#include "tests/sim/recovery/process_log.h"
#include "tests/sim/recovery/recovery_history.h"
#include "tests/sim/recovery/spare_history.h"
#include "tests/sim/seed_runs.h"

namespace stele::sim {
namespace {

constexpr std::uint64_t kMutantSeedsMax = 600;
// The first seeds that find the mutants. If a change makes them miss, the search goes on from there
// and only takes longer; --mutants prints the new ones.
constexpr std::uint64_t kSeedOfRepairMutant = 11;
constexpr std::uint64_t kSeedOfSnapshotMutant = 408;
constexpr std::uint64_t kRepeatEvery = 25;
constexpr std::uint64_t kProgressEvery = 500;

using RunHistory = HistoryResult (*)(std::uint64_t seed, bool trace);

HistoryResult RunSeed(RunHistory run, std::uint64_t seed, bool trace) {
  HistoryResult result = run(seed, trace);
  if (!trace && result.violation.empty() && seed % kRepeatEvery == 0 &&
      run(seed, false).events != result.events) {
    result.violation = "random: a second run differs";
  }
  return result;
}

int RunSeeds(RunHistory run, std::uint64_t first, std::uint64_t count, int threads, bool trace) {
  std::atomic<std::uint64_t> next = first;
  std::mutex mutex;
  HistoryResult total;
  std::uint64_t done = 0;
  std::uint64_t failed = 0;
  const auto work = [&] {
    for (std::uint64_t seed = next++; seed < first + count; seed = next++) {
      const HistoryResult result = RunSeed(run, seed, trace);
      const std::lock_guard lock(mutex);
      total.simulated += result.simulated;
      for (const auto& [name, times] : result.tally) total.tally[name] += times;
      if (++done % kProgressEvery == 0) absl::PrintF("%d of %d histories\n", done, count);
      if (result.violation.empty()) continue;
      ++failed;
      absl::PrintF("--seed=%d: %s\n", seed, result.violation);
    }
  };
  {
    std::vector<std::jthread> workers;
    for (int i = 1; i < threads; ++i) workers.emplace_back(work);
    work();
  }
  for (const auto& [name, times] : total.tally) absl::PrintF("%10d %s\n", times, name);
  absl::PrintF("%d histories, %.1f simulated hours, %d violations\n", count,
               static_cast<double>(total.simulated) / kSecond / 3600, failed);
  return failed == 0 ? 0 : 1;
}

// Only a violation of this kind counts as finding the bug.
bool FindMutant(const char* name, server::Mutation mutation, std::uint64_t first_seed,
                RunHistory run = RunRecoveryHistory, const char* kind = "lost:") {
  server::planted_mutation = mutation;
  const double began = ThreadSeconds();
  for (std::uint64_t seed = first_seed; seed < first_seed + kMutantSeedsMax; ++seed) {
    const HistoryResult result = run(seed, false);
    if (!result.violation.starts_with(kind)) continue;
    absl::PrintF("%s: found after %.1f s by seed %d: %s\n", name, ThreadSeconds() - began, seed,
                 result.violation);
    return true;
  }
  absl::PrintF("%s: NOT FOUND\n", name);
  return false;
}

bool FindCallMutants(bool from_known_seeds) {
  using server::Mutation;
  const auto find = [&](const char* name, Mutation mutation, std::uint64_t seed, const char* kind) {
    return FindMutant(name, mutation, from_known_seeds ? seed : 1, RunCallHistory, kind);
  };
  return find("a clean-up deletes a granted lock", Mutation::kCleanUpByKey, 19, "unlocked:") &&
         find("a late Unlock ends the next lock", Mutation::kReleasesLaterVersion, 56,
              "unlocked:") &&
         find("a write outlives its call", Mutation::kProposesForEndedCall, 7, "late:") &&
         find("an expiry ends a later grant", Mutation::kExpiryById, 5, "lease:") &&
         find("an old image elects a leader", Mutation::kForgetsCommits, 7, "lost:") &&
         find("a checkpoint shortens a later grant", Mutation::kCheckpointById, 327, "lease:");
}

int Main(int argc, char** argv) {
  std::uint64_t first = 1;
  std::uint64_t count = 100;
  std::uint64_t seed = 0;
  int threads = 1;
  bool trace = false;
  bool spares = false;
  bool features = false;
  bool follows = false;
  bool calls = false;
  bool links = false;
  bool dialling = false;
  bool learners = false;
  bool pods = false;
  bool power_cuts = false;
  bool early_records = false;
  bool mutants = false;
  bool from_known_seeds = false;
  CLI::App app("Simulates operator actions and recovery with the daemon's own code");
  app.add_option("--seeds", count, "How many histories");
  app.add_option("--first-seed", first, "The seed of the first one");
  app.add_option("--seed", seed, "Only this one");
  app.add_option("--threads", threads, "Histories at a time");
  app.add_flag("--trace", trace, "Print what the members log and the operator does");
  app.add_flag("--spares", spares, "Histories in which spares replace lost machines");
  app.add_flag("--features", features,
               "Histories with backup, CA rotation, a quota and an upgrade");
  app.add_flag("--follow", follows, "Histories in which the cluster follows and replaces an etcd");
  app.add_flag("--calls", calls, "Histories of locks, leases and calls that time out");
  app.add_flag("--links", links, "Histories with narrow links, a wrong MTU and rolling restarts");
  app.add_flag("--dialling", dialling, "Histories in which members can dial in one direction only");
  app.add_flag("--learners", learners, "Histories in which a learner loses its disk");
  app.add_flag("--pods", pods, "Histories of a StatefulSet with lost, copied and restored volumes");
  app.add_flag("--power-cuts", power_cuts, "Histories in which slow members lose power");
  app.add_flag("--early-boot-records", early_records, "The same with release 0.4.0's boot records");
  app.add_flag("--mutants", mutants, "Search for the planted bugs");
  app.add_flag("--from-known-seeds", from_known_seeds, "--mutants: start where they were found");
  CLI11_PARSE(app, argc, argv);
  std::setvbuf(stdout, nullptr, _IOLBF, 0);
  KeepMemory();
  CaptureLogs(trace);
  check_failure_observer = [](const char* report) { throw Violation(report); };
  if (!mutants) {
    RunHistory run = spares ? RunSpareHistory : RunRecoveryHistory;
    if (features) run = RunFeatureHistory;
    if (follows) run = RunFollowHistory;
    if (calls) run = RunCallHistory;
    if (links) run = RunLinkHistory;
    if (dialling) run = RunDialHistory;
    if (learners) run = RunLearnerHistory;
    if (pods) run = RunPodHistory;
    if (power_cuts) run = RunPowerCutHistory;
    if (early_records) {
      server::planted_mutation = server::Mutation::kEarlyBootRecord;
      run = RunEarlyBootRecordHistory;
    }
    return seed != 0 ? RunSeeds(run, seed, 1, 1, trace)
                     : RunSeeds(run, first, count, threads, trace);
  }
  if (calls) return FindCallMutants(from_known_seeds) ? 0 : 1;
  const bool by_links = FindMutant("leadership moves back and forth", server::Mutation::kMovesAgain,
                                   1, RunLinkHistory, "moved: leadership goes");
  const bool by_repair = FindMutant("repair erases the last copy", server::Mutation::kRepairErases,
                                    from_known_seeds ? kSeedOfRepairMutant : 1);
  const bool by_snapshot =
      FindMutant("a snapshot erases the last copy", server::Mutation::kSnapshotErases,
                 from_known_seeds ? kSeedOfSnapshotMutant : 1);
  const bool by_rotation =
      FindMutant("a rotation leaves a member behind", server::Mutation::kRotationByMajority, 1,
                 RunFeatureHistory, "distrust:");
  const bool by_promotion =
      FindMutant("a promotion does not wait for the last revision",
                 server::Mutation::kPromotesEarly, 1, RunFollowHistory, "split:");
  const bool by_read =
      FindMutant("a follower's read does not ask the source", server::Mutation::kReadsWithoutSource,
                 1, RunFollowHistory, "stale:");
  const bool by_fallback =
      FindMutant("a restarted cluster does not look at the kept etcd",
                 server::Mutation::kServesUnverified, 1, RunFollowHistory, "outdated:") &&
      FindMutant("the kept etcd is frozen with a job's lease",
                 server::Mutation::kFreezeKeepsSessions, 1, RunFollowHistory, "held:");
  const bool by_record =
      FindMutant("a boot record is written before the sync", server::Mutation::kEarlyBootRecord, 1,
                 RunPowerCutHistory, "ahead:");
  const bool by_start =
      FindMutant("pod 0 takes silence for an empty volume", server::Mutation::kSilenceIsEmpty, 1,
                 RunPodHistory, "founded:") &&
      FindMutant("old pods serve beside their successor", server::Mutation::kSuccessorIgnored, 1,
                 RunPodHistory, "split:") &&
      FindMutant("an empty learner does not ask the leader", server::Mutation::kLearnerAsksNoLeader,
                 1, RunLearnerHistory, "reused:");
  storage::planted_mutation = storage::Mutation::kRetentionForgetsChunks;
  const bool by_retention = FindMutant("retention removes needed chunks", server::Mutation::kNone,
                                       1, RunFeatureHistory, "unrestorable:");
  return by_links && by_repair && by_snapshot && by_rotation && by_promotion && by_read &&
                 by_fallback && by_record && by_start && by_retention
             ? 0
             : 1;
}

}  // namespace
}  // namespace stele::sim

int main(int argc, char** argv) {
  try {
    return stele::sim::Main(argc, argv);
  } catch (const std::exception& error) {
    std::fprintf(stderr, "stele_sim_recovery: %s\n", error.what());
    return 1;
  }
}
