#include "tests/sim/recovery/call_history.h"

#include <algorithm>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "proto/election.pb.h"
#include "proto/lock.pb.h"
#include "src/raft/check.h"
#include "src/server/member/feature.h"
#include "tests/sim/journal.h"
#include "tests/sim/recovery/call_clients.h"
#include "tests/sim/recovery/client_methods.h"

namespace stele::sim {
namespace {

// A member's client port, which tells Promises what the member applies, which puts are given up,
// and when an Unlock or Resign arrives.
class ObservedPort final : public server::MethodTable, public server::Feature {
 public:
  ObservedPort(Daemon* daemon, Promises* promises)
      : promises_(*promises),
        replica_(daemon->member().replica()),
        methods_(&daemon->member(), &daemon->host()),
        put_(*methods_.table()->Find("/etcdserverpb.KV/Put")),
        unlock_(*methods_.table()->Find("/v3lockpb.Lock/Unlock")),
        resign_(*methods_.table()->Find("/v3electionpb.Election/Resign")) {
    STELE_CHECK(daemon->member().Attach(this).ok());
    put_.on_request = [promises, facts = &replica_.facts(), serve = put_.on_request](
                          const std::shared_ptr<server::Call>& call, std::string_view bytes) {
      etcdserverpb::PutRequest request;
      request.ParseFromString(std::string(bytes));
      const bool had_leader = facts->leader != 0;
      call->NotifyCancelled([=, changes = facts->leader_changes.load()] {
        const bool may_be_sent = had_leader || facts->leader_changes != changes;
        promises->OnPutAbandoned(request.key(), may_be_sent ? facts->term.load() : 0);
      });
      serve(call, bytes);
    };
    unlock_.on_request = [promises, serve = unlock_.on_request](
                             const std::shared_ptr<server::Call>& call, std::string_view bytes) {
      v3lockpb::UnlockRequest request;
      request.ParseFromString(std::string(bytes));
      promises->OnReleaseArrives(request.key(), call);
      serve(call, bytes);
    };
    resign_.on_request = [promises, serve = resign_.on_request](
                             const std::shared_ptr<server::Call>& call, std::string_view bytes) {
      v3electionpb::ResignRequest request;
      request.ParseFromString(std::string(bytes));
      promises->OnReleaseArrives(request.leader().key(), call);
      serve(call, bytes);
    };
  }

  const server::Method* Find(std::string_view path) const override {
    if (path == unlock_.path) return &unlock_;
    if (path == resign_.path) return &resign_;
    return path == put_.path ? &put_ : methods_.table()->Find(path);
  }
  bool HasService(std::string_view /*service*/) const override { return true; }
  void OnApplied(const storage::ApplyOutput& output) override {
    promises_.OnApplied(output, *replica_.View());
  }

 private:
  Promises& promises_;
  server::Replica& replica_;
  ClientMethods methods_;
  server::Method put_;
  server::Method unlock_;
  server::Method resign_;
};

class CallHistory {
 public:
  CallHistory(std::uint64_t seed, Site* site, Promises* promises, Tally* tally)
      : random_(seed, "faults"),
        site_(*site),
        promises_(*promises),
        tally_(*tally),
        clients_(seed, site, promises, tally) {}

  void Play(bool has_checkpoints) {
    for (std::int64_t faults = random_.Between(2, 6); faults > 0; --faults) {
      Pass(2 * kSecond);
      has_checkpoints&& random_.Chance(0.5) ? RestartBeforeCheckpoint() : Strike();
    }
    if (!has_checkpoints && random_.Chance(0.7)) CongestLeader();
    clients_.Stop();
    AwaitService();
    const auto is_over = [this] {
      return clients_.have_stopped() && std::ranges::all_of(site_.machines(), [](Machine* each) {
               return each->is_ready() && ReplicaOn(each).lease_keeper().lease_count() == 0;
             });
    };
    if (!site_.RunUntil(is_over, 60 * kSecond)) throw Violation("stuck: a lease does not end");
    AwaitService();
    for (Machine* machine : site_.machines()) promises_.CheckComplete(*ReplicaOn(machine).View());
  }

 private:
  static server::Replica& ReplicaOn(const Machine* machine) {
    return machine->daemon()->member().replica();
  }
  static bool Leads(const Machine* machine) {
    return machine->is_ready() && ReplicaOn(machine).facts().is_leader;
  }

  void Pass(Micros most) { site_.RunFor(random_.Between(0, most)); }
  void Note(const std::string& action) {
    ++tally_["action: " + action];
    site_.Trace("operator", action);
  }

  // The leader, its followers, all members, or any of them.
  std::vector<Machine*> DrawVictims() {
    const std::uint64_t kind = site_.machines().size() == 1 ? 3 : random_.Below(4);
    std::vector<Machine*> victims = site_.machines();
    std::erase_if(victims, [&](const Machine* each) {
      if (!each->is_ready()) return true;
      return kind < 2 ? Leads(each) == (kind == 0) : kind == 2 && random_.Chance(0.5);
    });
    return victims;
  }

  void Strike() {
    const std::uint64_t kind = random_.Below(8);
    if (kind < 2) return Freeze();
    if (kind == 2) return Partition();
    if (kind == 3 && site_.machines().size() > 1) return PutBackImage();
    Note("slow disks");
    SetDisks(DrawVictims(), random_.Pick({50, 300}) * kMillisecond);
    Pass(4 * kSecond);
    if (kind > 4) Restart();
    SetDisks(site_.machines(), kMillisecond);
  }

  static void SetDisks(const std::vector<Machine*>& machines, Micros delay_max) {
    for (const Machine* machine : machines) {
      if (machine->is_ready()) machine->daemon()->host().set_wal_delay_max(delay_max);
    }
  }

  void Freeze() {
    Note("members freeze");
    const Micros time = random_.Between(1, random_.Pick({700, 3000})) * kMillisecond;
    for (const Machine* machine : DrawVictims()) machine->daemon()->Freeze(time);
    site_.RunFor(time);
  }

  void Partition() {
    Note("a partition");
    std::set<int> apart;
    for (const Machine* machine : DrawVictims()) apart.insert(machine->number());
    using Cut = Switchboard::Cut;
    site_.switchboard().Partition(apart, random_.Pick({Cut::kBoth, Cut::kBoth, Cut::kOutgoing}));
    Pass(4 * kSecond);
    site_.switchboard().Partition({});
  }

  // After a large put, a follower's proposals then take longer than a commit through the others.
  void CongestLeader() {
    const auto leader = std::ranges::find_if(site_.machines(), Leads);
    if (leader == site_.machines().end()) return;
    Note("narrow links to the leader");
    LinkShape& links = site_.switchboard().LinksTo((*leader)->number());
    links.bytes_per_second = random_.Between(10'000, 40'000);
    Pass(5 * kSecond);
    links.bytes_per_second = 0;
  }

  // Like the other tiers' faults after an election, it prefers a moment at which state is new.
  void Restart() {
    const int regrants = clients_.regrants();
    site_.RunUntil([&] { return clients_.regrants() != regrants; }, 8 * kSecond);
    Pass(random_.Pick({1, 50, 300, 300}) * kMillisecond);
    const std::uint64_t kind = random_.Below(4);
    Note(kind == 0 ? "members stop" : "members crash");
    for (Machine* machine : DrawVictims()) {
      kind == 0 ? site_.Stop(machine) : machine->Kill(/*cut_power=*/kind > 1);
      machine->StartAfter(random_.Between(1, kSecond));
    }
  }

  // The stored checkpoint then still lists the former grant of an ID.
  void RestartBeforeCheckpoint() {
    Note("all members restart after a lease was granted again");
    SetDisks(site_.machines(), 300 * kMillisecond);
    const int regrants = clients_.long_regrants();
    site_.RunUntil([&] { return clients_.long_regrants() != regrants; }, 8 * kSecond);
    Pass(random_.Pick({1, 50, 300}) * kMillisecond);
    const bool stops = random_.Chance(0.5);
    for (Machine* machine : site_.machines()) {
      stops ? site_.Stop(machine) : machine->Kill(/*cut_power=*/true);
      machine->StartAfter(random_.Between(1, kSecond));
    }
  }

  // It stays within the limit that docs/internals/repair_safety.md states: a member that knows the
  // writes to be committed is reachable when the image starts.
  void PutBackImage() {
    AwaitService();
    std::vector<Machine*> machines = site_.machines();
    std::rotate(machines.begin(), machines.begin() + random_.Between(0, std::ssize(machines) - 1),
                machines.end());
    Machine* const imaged = machines.back();
    machines.resize(machines.size() / 2);
    const std::unique_ptr<SimFileSystem> image = imaged->CopyDisk();
    const bool are_down = random_.Chance(0.7);
    for (Machine* other : machines) are_down ? site_.Stop(other) : SetDisks({other}, 3 * kSecond);
    Pass(4 * kSecond);
    const auto is_commit_known = [&] {
      return std::ranges::any_of(site_.machines(), [&](const Machine* each) {
        return each != imaged && each->is_ready() && imaged->is_ready() &&
               ReplicaOn(each).View()->applied_index().value >=
                   ReplicaOn(imaged).facts().last_index;
      });
    };
    if (site_.RunUntil(is_commit_known, 5 * kSecond)) {
      Note(Leads(imaged) ? "the leader's image is put back" : "a follower's image is put back");
      site_.NoteDamage();
      imaged->Kill(/*cut_power=*/false);
      imaged->ReplaceDisk(*image);
      Pass(3 * kSecond);
      SetDisks(site_.machines(), random_.Pick({1, 2000}) * kMillisecond);
    }
    for (Machine* machine : site_.machines()) machine->StartAfter(random_.Between(1, kSecond));
    site_.RunFor(4 * kSecond);
    SetDisks(site_.machines(), kMillisecond);
    AwaitService();
  }

  void AwaitService() {
    const Micros end = site_.now() + 60 * kSecond;
    while (site_.Serving().size() < site_.machines().size()) {
      if (site_.now() > end) throw Violation("stuck: a member does not serve");
      site_.RunFor(500 * kMillisecond);
    }
  }

  RandomStream random_;
  Site& site_;
  Promises& promises_;
  Tally& tally_;
  CallClients clients_;
};

}  // namespace

HistoryResult RunCallHistory(std::uint64_t seed, bool prints_trace) {
  RandomStream random(seed, "calls");
  std::vector<std::string> flags = DrawMemberFlags(&random);
  int machines = 0;
  const bool has_checkpoints = !random.Chance(0.6);
  if (!has_checkpoints) {
    machines = random.Pick({3, 3, 3, 5});
  } else {
    machines = random.Pick({1, 1, 3});
    // A checkpoint is written every 30 election timeouts.
    flags.insert(flags.end(), {"--feature-gates=LeaseCheckpoint=true", "--heartbeat-interval=20",
                               "--election-timeout=100"});
  }
  std::unique_ptr<Promises> promises;  // outlives the members
  Site site(seed, machines, flags, prints_trace);
  promises = std::make_unique<Promises>(&site.queue());
  const auto set_rule = [](Machine* machine, storage::ApplyRule rule) {
    machine->program().apply_rule = rule;
  };
  for (Machine* machine : site.machines()) {
    if (seed % 2 == 0) set_rule(machine, storage::ApplyRule::kSettings);
    machine->program().open_client_port = [&promises](Daemon* daemon) {
      return std::make_unique<ObservedPort>(daemon, promises.get());
    };
  }
  return ResultOf(&site, [&](Tally* tally) {
    FoundTogether(&site);
    // One member is upgraded now, and each other one at its next start.
    for (Machine* machine : site.machines()) set_rule(machine, storage::kNewestApplyRule);
    if (seed % 2 == 0) site.Stop(site.machines().front());
    site.machines().front()->Start();
    CallHistory(seed, &site, promises.get(), tally).Play(has_checkpoints);
    (*tally)["grants that overlap an Unlock or Resign"] += promises->unpromised_grants();
  });
}

}  // namespace stele::sim
