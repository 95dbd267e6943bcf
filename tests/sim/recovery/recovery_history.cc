#include "tests/sim/recovery/recovery_history.h"

#include <algorithm>
#include <map>
#include <optional>
#include <vector>

#include "absl/strings/str_cat.h"
#include "tests/sim/journal.h"
#include "tests/sim/recovery/runbook.h"

namespace stele::sim {
namespace {

constexpr Micros kSetUpPatience = 20 * kSecond;

void AwaitReady(Site* site, const Machine* machine) {
  if (!site->RunUntil([machine] { return machine->is_ready(); }, kSetUpPatience)) {
    throw Violation("set-up: a new member does not become ready");
  }
}

// Each machine crashes while it puts the imported data in place.
void MoveFromEtcd(RandomStream* random, Site* site, const std::vector<Machine*>& machines) {
  for (Machine* machine : site->machines()) machine->MakeRenamesAtomic();
  site->ImportEtcd(machines);
  for (Machine* machine : machines) {
    machine->CrashAtOperation(1 + random->Below(40));
    machine->Start();
    site->RunFor(kMillisecond);
    machine->CrashAtOperation(0);
  }
}

// As kubeadm does it: the first member keeps flags that name only itself.
void GrowFromOne(Site* site) {
  Machine* const first = site->machines().front();
  for (Machine* machine : site->machines()) {
    const std::optional<std::string> cluster =
        machine == first ? InitialClusterOf({first}) : AddUnlessListed(site, first, machine);
    if (!cluster) throw Violation("set-up: a member cannot be added");
    machine->flags().initial_cluster = *cluster;
    machine->flags().joins = machine != first;
    machine->Start();
    AwaitReady(site, machine);
  }
}

// With all writes settled, members that list each other have the same keys.
void CheckAgreement(Site* site, bool expects_all_writes) {
  struct State {
    server::PeerIdentity identity;
    MemberRecords members;
    std::vector<std::string> keys;
  };
  std::map<std::string, State> states;
  for (Machine* machine : site->machines()) {
    if (!machine->is_ready()) continue;
    const std::string& name = machine->flags().name;
    const server::Replica& replica = machine->daemon()->member().replica();
    states[name] = {replica.identity(), replica.View()->Members(),
                    site->ledger().CheckState(name, *replica.View())};
    if (expects_all_writes) site->ledger().CheckComplete(name, states[name].keys);
  }
  for (const auto& [name, one] : states) {
    for (const auto& [other_name, other] : states) {
      const bool are_peers = one.identity.cluster_id == other.identity.cluster_id &&
                             one.identity.self != other.identity.self &&
                             server::HasMember(one.members, other.identity.self) &&
                             server::HasMember(other.members, one.identity.self);
      if (are_peers && one.keys != other.keys) {
        throw Violation(absl::StrCat("split: ", name, " and ", other_name, " serve other keys"));
      }
    }
  }
}

// Each member in turn is stopped, copied and started again. After a disaster all copies are put
// back, and started in any order with crashes in between. The cluster must serve by itself, with
// every write that any copy shows to be committed.
void PlayColdCopies(RandomStream* random, Site* site) {
  std::vector<std::unique_ptr<SimFileSystem>> copies;
  for (Machine* machine : site->machines()) {
    site->RunFor(random->Between(0, kSecond));
    site->Stop(machine);
    copies.push_back(machine->CopyDisk());
    machine->Start();
    AwaitReady(site, machine);
    site->RunFor(kSecond);  // all members apply the announcement of that start
  }
  for (Machine* machine : site->machines()) machine->Kill(/*cut_power=*/true);
  site->NoteDamage();
  for (Machine* machine : site->machines()) {
    machine->ReplaceDisk(*copies[static_cast<std::size_t>(machine->number() - 1)]);
  }
  site->ledger().Rebase(site->CurrentHoldings());
  for (std::int64_t left = random->Between(0, 12); left > 0; --left) {
    Machine* const machine = site->machines()[random->Below(site->machines().size())];
    if (random->Chance(0.5)) machine->Kill(random->Chance(0.5));
    if (random->Chance(0.3)) machine->CrashAtOperation(1 + random->Below(60));
    machine->Start();
    site->RunFor(random->Between(0, random->Pick({1, 6}) * kSecond));
  }
  for (Machine* machine : site->machines()) machine->CrashAtOperation(0);
  site->RunFor(1);
  for (Machine* machine : site->machines()) machine->Start();
  site->SetWriteInterval(0);
  for (int tries = 0; site->Serving() != site->machines(); ++tries) {
    if (tries == 30) throw Violation("cold: the copies do not serve by themselves");
    site->RunFor(kSecond);
  }
}

// Returns whether Raft's own guarantees cover all writes.
bool PlayMishaps(std::uint64_t seed, RandomStream* random, Site* site, Tally* tally) {
  site->SaveBackup(site->machines().front());
  Mishaps mishaps(seed, site, tally);
  for (std::int64_t round = 0, rounds = random->Between(1, 4); round < rounds; ++round) {
    site->SetWriteInterval(random->Pick({50, 200, 1000}) * kMillisecond);
    if (round == 0 || random->Chance(0.3)) {
      site->RunFor(random->Between(0, kSecond));
      mishaps.KeepCopies();
      site->RunFor(random->Between(0, 2 * kSecond));
    }
    mishaps.DoOne();
    site->RunFor(random->Between(0, random->Pick({1, 5, 15}) * kSecond));
    site->Check();
    if (random->Chance(0.5)) site->switchboard().Partition({});
  }
  site->SetWriteInterval(0);
  mishaps.Calm();
  BringAllToServe(seed, site, tally);
  // A new cluster has only what its first member had. The rest must stay on the disks.
  return mishaps.were_tolerable() && !tally->contains("advice followed: force") &&
         !tally->contains("advice followed: restore");
}

void Play(std::uint64_t seed, RandomStream* random, Site* site, Tally* tally) {
  const bool begins_together = random->Chance(0.7);
  if (RandomStream origin(seed, "origin"); origin.Chance(0.3)) {
    ++(*tally)["action: import from etcd"];
    MoveFromEtcd(&origin, site,
                 begins_together ? site->machines() : std::vector{site->machines().front()});
  }
  begins_together ? FoundTogether(site) : GrowFromOne(site);
  bool expects_all_writes = true;
  if (random->Chance(0.1)) {
    ++(*tally)["action: cold copies of all members"];
    site->SetWriteInterval(200 * kMillisecond);
    PlayColdCopies(random, site);
  } else {
    expects_all_writes = PlayMishaps(seed, random, site, tally);
  }
  site->RunFor(3 * kSecond);
  site->Check();
  CheckAgreement(site, expects_all_writes);
}

}  // namespace

std::vector<std::string> DrawMemberFlags(RandomStream* random) {
  return {absl::StrCat("--snapshot-count=", random->Pick({5, 20, 100000})),
          absl::StrCat("--snapshot-catchup-entries=", random->Pick({1, 5, 5000})),
          "--disk-reserve-bytes=0", "--heartbeat-interval=200"};
}

void FoundTogether(Site* site) {
  for (Machine* machine : site->machines()) {
    machine->flags().initial_cluster = InitialClusterOf(site->machines());
    machine->Start();
  }
  for (const Machine* machine : site->machines()) AwaitReady(site, machine);
}

HistoryResult ResultOf(Site* site, const std::function<void(Tally*)>& play) {
  HistoryResult result;
  try {
    play(&result.tally);
  } catch (const Violation& violation) {
    result.violation = violation.what();
  }
  result.simulated = site->now();
  result.events = site->events();
  result.tally["writes acknowledged"] = site->ledger().acknowledged();
  return result;
}

HistoryResult RunRecoveryHistory(std::uint64_t seed, bool prints_trace) {
  RandomStream random(seed, "history");
  const int machines = random.Pick({1, 2, 3, 3, 3, 3, 4, 5});
  Site site(seed, machines, DrawMemberFlags(&random), prints_trace);
  HistoryResult result = ResultOf(&site, [&](Tally* tally) { Play(seed, &random, &site, tally); });
  result.tally["writes overwritten at the end of a WAL"] = site.ledger().overwritten_tails();
  return result;
}

}  // namespace stele::sim
