// Runs one fixed piece of work through the server's own code, in this process and thread, so that
// callgrind can count the instructions of SessionPair::CountedTurn
// (bench/paths/count_instructions).
//
//   hot_paths RUN      prints how many operations were counted
#include <cstdio>
#include <memory>
#include <string_view>

#include "bench/load/put_workload.h"
#include "bench/load/range_workload.h"
#include "bench/load/span_workload.h"
#include "bench/paths/cold_list.h"
#include "bench/paths/runs.h"
#include "bench/paths/three_members.h"
#include "proto/stele.pb.h"
#include "src/raft/check.h"

namespace stele::paths {
namespace {

constexpr int kClients = 50;
constexpr std::uint64_t kKeys = 2000;
constexpr std::size_t kValueBytes = 256;
constexpr int kRounds = 60;  // counted; as many before it fill the store and warm everything up

std::unique_ptr<load::Workload> Puts(load::KeyOrder order) {
  return std::make_unique<load::PutWorkload>(
      load::KeySequence::Options{.order = order, .key_space = kKeys}, kValueBytes);
}

// Returns the number of operations.
int CountUnary(SessionPair* pair, std::unique_ptr<load::Workload> workload) {
  UnaryClients clients(pair, std::move(workload), kClients);
  for (int i = 0; i < kRounds; ++i) clients.Round();
  pair->set_counted(true);
  for (int i = 0; i < kRounds; ++i) clients.Round();
  pair->set_counted(false);
  return kRounds * clients.clients();
}

void Fill(SessionPair* pair) {
  UnaryClients filler(pair, Puts(load::KeyOrder::kSequential), kClients);
  for (std::uint64_t i = 0; i < kKeys / kClients; ++i) filler.Round();
}

// Returns the number of keys that were listed.
int CountLists(SessionPair* pair) {
  constexpr int kLists = 10;
  UnaryClients client(pair,
                      std::make_unique<load::SpanWorkload>(
                          load::KeySequence::Options{.key_space = kKeys},
                          load::SpanWorkload::Options{.name = "list", .stride = kKeys}),
                      1);
  client.Round();
  pair->set_counted(true);
  for (int i = 0; i < kLists; ++i) client.Round();
  pair->set_counted(false);
  return kLists * static_cast<int>(kKeys);
}

// Every put on its own, so that events are not delivered in batches. Returns events.
int CountFanOut(SessionPair* pair) {
  constexpr int kWatchers = 1000;
  constexpr int kStreams = 10;
  constexpr int kPuts = 20;
  const Watchers watchers(pair, "00000000", kStreams, kWatchers);
  UnaryClients client(pair, Puts(load::KeyOrder::kOne), 1);
  for (int i = 0; i < kPuts; ++i) client.Round();
  pair->set_counted(true);
  for (int i = 0; i < kPuts; ++i) client.Round();
  pair->set_counted(false);
  STELE_CHECK(watchers.events() == std::uint64_t{2} * kPuts * kWatchers);
  return kPuts * kWatchers;
}

// Whether the store has recorded the time of its newest revision.
bool IsStamped(const OneMember& member) {
  stelepb::RevisionAtResponse newest;
  STELE_CHECK(member.replica().View()->RevisionAt(member.UnixMilliseconds(), &newest).ok());
  return newest.time_ms() > 0 && newest.revision() == member.replica().View()->current_revision();
}

// One client of the leader, so that each put is replicated on its own. Returns puts.
int CountReplicatedPuts(const std::string& dir) {
  constexpr int kPuts = 100;
  ThreeMembers cluster(dir);
  SessionPair pair(cluster.leader().methods(), &cluster.leader(), [&cluster] { cluster.Run(); });
  UnaryClients client(&pair, Puts(load::KeyOrder::kSequential), 1);
  for (int i = 0; i < kPuts; ++i) client.Round();
  pair.set_counted(true);
  for (int i = 0; i < kPuts; ++i) client.Round();
  pair.set_counted(false);
  for (const auto& member : cluster.members()) {
    // An empty store has revision 1, and a follower may not know yet that the last put is
    // committed.
    STELE_CHECK(member->replica().View()->current_revision() >= std::int64_t{2} * kPuts);
    STELE_CHECK(IsStamped(*member));
  }
  return kPuts;
}

// Returns 0 for an unknown run.
int Count(std::string_view what) {
  const ScratchDir dir;
  if (what == "cold-list") return CountColdList(dir.path());
  if (what == "put-3") return CountReplicatedPuts(dir.path());
  const bool stamps = what != "put-unstamped";
  OneMember member(dir.path(), {.apply_rule = stamps ? storage::kNewestApplyRule
                                                     : storage::ApplyRule::kNamesAnnounced});
  SessionPair pair(member.methods(), &member, [&member] { member.RunRooms(); });
  int operations = 0;
  if (what == "put" || what == "put-unstamped") {
    operations = CountUnary(&pair, Puts(load::KeyOrder::kSequential));
    STELE_CHECK(IsStamped(member) == stamps);
  } else if (what == "range") {
    Fill(&pair);
    operations = CountUnary(
        &pair, std::make_unique<load::RangeWorkload>(
                   load::KeySequence::Options{.order = load::KeyOrder::kRandom, .key_space = kKeys},
                   /*serializable=*/false));
  } else if (what == "list") {
    Fill(&pair);
    operations = CountLists(&pair);
  } else if (what == "fanout") {
    operations = CountFanOut(&pair);
  }
  return operations;
}

int Run(std::string_view what) {
  const int operations = Count(what);
  if (operations == 0) {
    std::fputs("usage: hot_paths put|put-unstamped|put-3|range|list|cold-list|fanout\n", stderr);
    return 1;
  }
  std::printf("%d\n", operations);
  return 0;
}

}  // namespace
}  // namespace stele::paths

int main(int argc, char** argv) { return stele::paths::Run(argc == 2 ? argv[1] : ""); }
