#include "tests/sim/recovery/follow_history.h"

#include <algorithm>
#include <string>
#include <vector>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "src/features/follow/follow_method.h"
#include "src/features/follow/switch_rules.h"
#include "src/storage/tables/follow_rules.h"
#include "tests/sim/journal.h"
#include "tests/sim/recovery/follow_clients.h"

namespace stele::sim {
namespace {

using stelepb::FollowPlan;
using stelepb::FollowRequest;

class FollowHistory {
 public:
  FollowHistory(std::uint64_t seed, RandomStream* random, Site* site, Tally* tally)
      : random_(*random),
        interruptions_(seed, "read faults"),
        compactions_(seed, "compactions"),
        stalls_(seed, "stalled watches"),
        site_(*site),
        tally_(*tally),
        etcd_(&site->queue(), seed),
        clients_(seed, site, &etcd_, tally) {}
  // The processes use the model and the clients.
  ~FollowHistory() {
    for (Machine* machine : site_.machines()) machine->Kill(/*cut_power=*/false);
  }
  FollowHistory(const FollowHistory&) = delete;
  FollowHistory& operator=(const FollowHistory&) = delete;

  void Play() {
    SetUp();
    KeepAsking();
    for (int round = 0; round < 8; ++round) {
      if (random_.Chance(0.7)) Switch();
      Disturb();
      site_.RunFor(random_.Between(0, 4 * kSecond));
      if (random_.Chance(0.6)) Heal();
      site_.RunFor(random_.Between(0, 4 * kSecond));
      clients_.Check();
    }
    Settle();
    if (Plan().phase() == FollowPlan::FOLLOWING && random_.Chance(0.6)) {
      random_.Chance(0.5) ? RestoreEtcd() : LoseEtcd();
    } else if (server::ShipsToSource(Plan()) && compactions_.Chance(0.4)) {
      CompactBeyondEtcd();
    } else if (server::ShipsToSource(Plan()) && stalls_.Chance(0.2)) {
      ExpireLeaseAtSlowEtcd();
    } else if (server::ShipsToSource(Plan())) {
      random_.Chance(0.7) ? ReturnToEtcd() : TakeLockAtEtcd();
    }
  }

 private:
  Machine* Any() { return site_.machines()[random_.Below(site_.machines().size())]; }
  Machine* Leader() const {
    const auto leader = std::ranges::find_if(site_.machines(), [](const Machine* machine) {
      return machine->is_ready() && machine->daemon()->member().replica().facts().is_leader;
    });
    return leader == site_.machines().end() ? nullptr : *leader;
  }
  // The newest that a ready member has.
  server::Reader::View Newest() const {
    server::Reader::View newest;
    for (const Machine* machine : site_.machines()) {
      if (!machine->is_ready()) continue;
      const server::Reader::View view = machine->daemon()->member().replica().View();
      if (newest == nullptr || view->applied_index() > newest->applied_index()) newest = view;
    }
    return newest;
  }
  FollowPlan Plan() const { return Newest() == nullptr ? FollowPlan() : Newest()->follow().plan(); }

  void Await(const std::string& otherwise, const std::function<bool()>& done) {
    if (site_.RunUntil(done, 90 * kSecond)) return;
    throw Violation(absl::StrCat("stuck: ", otherwise, ": ", Plan().ShortDebugString()));
  }

  void SetUp() {
    for (Machine* machine : site_.machines()) {
      machine->flags().initial_cluster = InitialClusterOf(site_.machines());
      machine->program().open_source = [this, machine](const auto& scheduler, server::Host* host) {
        return etcd_.Connect(machine->number(), scheduler, host);
      };
    }
    clients_.set_running(true);
    clients_.set_bypassing(true);
    site_.RunFor(random_.Between(0, 10 * kSecond));
    Heal();
    if (random_.Chance(0.3)) Any()->CrashAtOperation(1 + random_.Below(150));
    site_.RunFor(random_.Between(2 * kSecond, 6 * kSecond));
  }

  void Request(FollowRequest::Action action) {
    FollowRequest request;
    request.set_action(action);
    request.set_id(random_.Next());
    request.set_keeps_source(keeps_source_);
    request.set_ignores_clients(random_.Chance(0.9));
    request_id_ = request.id();
    Send(Any(), request);
  }

  // As `stele follow` does, the caller of the latest request keeps asking for its outcome.
  void KeepAsking() {
    site_.queue().After(50 * kMillisecond, [this] { KeepAsking(); });
    Machine* const leader = Leader();
    if (leader == nullptr || !Plan().awaits_caller()) return;
    FollowRequest request;
    request.set_id(request_id_);
    Send(leader, request);
  }

  static void Send(Machine* machine, const FollowRequest& request) {
    if (!machine->is_ready()) return;
    machine->daemon()->Post([daemon = machine->daemon(), request] {
      server::Replica& replica = daemon->member().replica();
      server::AnswerFollowRequest(&replica.reads(), &replica.proposals(), request,
                                  [](const auto&) {});
    });
  }

  // Returns at a random moment of the switch.
  void Switch() {
    // While the source is kept current, it takes every write that reaches it.
    if (keeps_source_) clients_.set_bypassing(false);
    const bool is_promoted = Plan().phase() == FollowPlan::PROMOTED;
    if (is_promoted && !keeps_source_) return;
    Request(is_promoted ? FollowRequest::BACK : FollowRequest::PROMOTE);
    const Micros patience = (is_promoted ? 10 : 2) * kSecond;
    if (site_.RunUntil([this] { return server::HoldsRequests(Plan()); }, patience)) {
      ++tally_[is_promoted ? "returns disturbed or not" : "promotions disturbed or not"];
    }
    site_.RunFor(random_.Pick<Micros>({0, 2, 10, 50, 200}) * kMillisecond);
  }

  void Disturb() {
    Machine* const machine = Leader() != nullptr && random_.Chance(0.6) ? Leader() : Any();
    switch (random_.Below(10)) {
      case 0:
      case 1:
        machine->Kill(random_.Chance(0.5));
        return machine->StartAfter(random_.Between(0, 6 * kSecond));
      case 2:
        return machine->CrashAtOperation(1 + random_.Below(20));
      case 3:
        return site_.switchboard().Partition({machine->number()});
      case 4:
        return etcd_.SetUp(false);
      case 5:
        return etcd_.Cut(random_.Chance(0.5) ? std::set{machine->number()} : std::set{1, 2, 3});
      case 6:
        return etcd_.set_loss_rate(random_.Pick({0.02, 0.2}));
      case 7:
        for (Machine* each : site_.machines()) each->Kill(/*cut_power=*/true);
        return;
      default:
        return;
    }
  }

  void Heal() {
    etcd_.SetUp(true);
    etcd_.Cut({});
    etcd_.set_loss_rate(0);
    site_.switchboard().Partition({});
    for (Machine* machine : site_.machines()) machine->CrashAtOperation(0);
    site_.RunFor(1);
    for (Machine* machine : site_.machines()) machine->Start();
  }

  bool IsCalm() const {
    return std::ranges::all_of(site_.machines(), &Machine::is_ready) && Leader() != nullptr &&
           !Plan().has_request() && storage::HasReadableKeys(Newest()->follow());
  }

  // A source that is kept current is lost by an outage that outlasts a lease or a compaction.
  void CheckHalt(const FollowPlan& plan) {
    const bool has_cause =
        plan.keeps_source() && (etcd_.expired_revision() > plan.promoted_revision() ||
                                absl::StrContains(plan.halt(), "compacted"));
    if (!plan.halt().empty() && !has_cause) throw Violation("halt: " + plan.halt());
    if (!plan.halt().empty()) ++tally_["ways back lost by an outage"];
  }

  void Settle() {
    Heal();
    site_.RunFor(3 * kSecond);
    clients_.set_running(false);
    site_.RunFor(12 * kSecond);  // for late calls, and for the leases
    Await("the sides do not settle", [this] {
      const FollowPlan plan = Plan();
      if (!IsCalm()) return false;
      if (!storage::TakesCopies(plan) && !server::ShipsToSource(plan)) return etcd_.is_frozen();
      return !etcd_.is_frozen() && Newest()->current_revision() == etcd_.View()->current_revision();
    });
    const FollowPlan plan = Plan();
    clients_.Check();
    CheckHalt(plan);
    clients_.CheckComplete("the follower", *Newest());
    tally_["promotions"] = plan.promotions();
    tally_["copies replaced or compacted"] = Newest()->follow().copy().history_from() > 0 ? 1 : 0;
    if (etcd_.is_frozen()) return;
    clients_.CheckComplete("etcd", *etcd_.View());
    const std::int64_t now_ms = site_.now() / kMillisecond;
    Await("the hashes are not found equal", [&] { return Plan().equal_time_ms() > now_ms; });
    if (Newest()->HashKv(0)->hash != etcd_.View()->HashKv(0)->hash) {
      throw Violation("unequal: the hashes are reported as equal");
    }
  }

  void WriteFor(Micros time) {
    clients_.set_running(true);
    site_.RunFor(time);
    clients_.set_running(false);
    site_.RunFor(kSecond);
  }

  void RestoreEtcd() {
    ++tally_["action: restore etcd"];
    etcd_.SaveBackup();
    const std::int64_t saved = etcd_.View()->current_revision();
    while (Newest()->current_revision() <= saved) WriteFor(kSecond);
    Await("the copy lags",
          [this] { return Newest()->current_revision() == etcd_.View()->current_revision(); });
    const std::int64_t kept = Newest()->current_revision();
    etcd_.Cut({1, 2, 3});
    etcd_.RestoreBackup();
    stelepb::Command put;
    put.mutable_put()->set_key("after the restore");
    for (std::int64_t i = random_.Between(0, 60); i > 0; --i) etcd_.Apply(put);
    stelepb::Command compact;
    compact.mutable_compact()->set_revision(etcd_.View()->current_revision());
    if (random_.Chance(0.5)) etcd_.Apply(compact);
    etcd_.Cut({});
    Await("the restore is not noticed", [this] { return !Plan().halt().empty(); });
    if (Plan().equal_revision() != 0 || Newest()->current_revision() != kept) {
      throw Violation("unequal: the copy has followed a restored source");
    }
    clients_.CheckComplete("the follower", *Newest());
  }

  void LoseEtcd() {
    ++tally_["action: promote by force"];
    clients_.set_bypassing(true);
    clients_.set_running(true);
    site_.RunFor(kSecond);
    etcd_.Cut({1, 2, 3});
    site_.RunFor(kSecond);
    clients_.set_running(false);
    for (int rounds = 0; !site_.RunUntil([this] { return Plan().is_forced(); }, 5 * kSecond);) {
      if (++rounds > 20) throw Violation("stuck: no promotion by force: " + Plan().refusal());
      // Another request would replace the one that is under way.
      if (!Plan().has_request()) Request(FollowRequest::FORCE);
    }
    const FollowPlan plan = Plan();
    clients_.Forget(plan.promoted_revision());
    clients_.set_bypassing(false);
    WriteFor(2 * kSecond);
    etcd_.Cut({});
    Await("the old site is not frozen, or its writes are not reported", [&] {
      const std::int64_t last = etcd_.View()->current_revision();
      return etcd_.is_frozen() &&
             (last == plan.promoted_revision() || Plan().unmatched_revision() == last);
    });
    clients_.Check();
    clients_.CheckComplete("the promoted cluster", *Newest());
  }

  void PutAtEtcd(const std::string& key, std::int64_t lease = 0) {
    stelepb::Command command;
    command.mutable_put()->set_key(key);
    command.mutable_put()->set_lease(lease);
    if (!etcd_.Apply(command).status.ok()) throw Violation("frozen: etcd refuses " + key);
  }

  // For a time, the members cannot reach etcd, or cannot read the revisions that it has made.
  void MaybeInterruptHistoryRead() {
    if (interruptions_.Chance(0.5)) return;
    ++tally_["action: interrupt the read of etcd's history"];
    const auto read_for = [this](Micros time) {
      for (const Micros end = site_.now() + time; site_.now() < end;) {
        clients_.ExpectInEveryRead("returned");
        site_.RunFor(200 * kMillisecond);
      }
    };
    etcd_.set_breaks_watches(true);
    if (interruptions_.Chance(0.5)) etcd_.Cut({1, 2, 3});
    Await("the cluster does not start", [this] { return IsCalm(); });
    read_for(2 * kSecond);
    etcd_.SetUp(interruptions_.Chance(0.5));
    read_for(interruptions_.Pick({8, 50}) * kSecond);
    etcd_.SetUp(true);
    etcd_.set_breaks_watches(false);
    etcd_.Cut({});
  }

  // The cluster dies, maybe with writes that etcd lacks, and its clients return to etcd.
  void ReturnToEtcd() {
    WriteFor(kSecond);
    if (random_.Chance(0.5)) {
      etcd_.Cut({1, 2, 3});
      WriteFor(kSecond);
    }
    const std::int64_t last = Newest()->current_revision();
    for (Machine* each : site_.machines()) each->Kill(random_.Chance(0.5));
    site_.RunFor(kSecond);
    const bool lacks_nothing = etcd_.View()->current_revision() == last;
    ++tally_[lacks_nothing ? "action: return to a current etcd"
                           : "action: return to an etcd that lacks writes"];
    for (std::int64_t i = random_.Between(1, 30); i > 0; --i) PutAtEtcd("returned");
    site_.RunFor(random_.Between(0, 12 * kSecond));
    ExpectToGiveWay(lacks_nothing);
  }

  // The cluster compacts revisions that etcd lacks, and dies. Its clients may return to etcd.
  void CompactBeyondEtcd() {
    WriteFor(kSecond);
    etcd_.Cut({1, 2, 3});
    WriteFor(2 * kSecond);
    const std::int64_t shared = etcd_.View()->current_revision();
    // The first revision that has a put which nothing overwrites.
    const std::int64_t lasting = clients_.FirstKeyAfter(shared);
    const std::int64_t compacted = Newest()->current_revision();
    if (lasting == 0 || lasting == compacted) return;
    clients_.Compact(compacted);
    if (!site_.RunUntil([&] { return Newest()->compact_revision() == compacted; }, kSecond)) return;
    for (Machine* each : site_.machines()) each->Kill(/*cut_power=*/false);
    if (compactions_.Chance(0.3)) return ExpectToGoOn(compacted);
    ++tally_["action: return to an etcd whose revisions are compacted"];
    const std::int64_t last =
        compactions_.Chance(0.4) ? compacted - 1 : compactions_.Between(lasting, compacted - 1);
    while (etcd_.View()->current_revision() < last) PutAtEtcd("returned");
    stelepb::Command compact;
    compact.mutable_compact()->set_revision(compactions_.Between(shared, last));
    if (compactions_.Chance(0.3)) etcd_.Apply(compact);
    site_.RunFor(compactions_.Pick({1, 12}) * kSecond);
    ExpectToGiveWay(/*lacks_nothing=*/false);
  }

  // No client has returned, but leases may expire at etcd.
  void ExpectToGoOn(std::int64_t compacted) {
    site_.RunFor(compactions_.Pick({1, 12}) * kSecond);
    Heal();
    Await("the way back does not end", [this] { return IsCalm() && !Plan().halt().empty(); });
    // Closer to the compaction, a difference can have a cause that the cluster cannot see.
    if (etcd_.View()->current_revision() + 1 >= compacted) return;
    ++tally_["action: restart beside an etcd whose revisions are compacted"];
    if (Plan().has_fallen_back()) throw Violation("halt: the cluster gives way to no client");
    clients_.CheckComplete("the promoted cluster", *Newest());
  }

  // A lease expires at etcd while the cluster is down, and etcd is slow to send that revision.
  void ExpireLeaseAtSlowEtcd() {
    WriteFor(kSecond);
    for (Machine* each : site_.machines()) each->Kill(/*cut_power=*/false);
    const std::int64_t shared = etcd_.View()->current_revision();
    site_.RunFor(12 * kSecond);
    if (etcd_.expired_revision() <= shared) return;
    ++tally_["action: restart beside a slow etcd at which a lease has expired"];
    etcd_.StallWatches(stalls_.Between(10 * kSecond, 20 * kSecond));
    Heal();
    Await("the way back does not end",
          [this] { return IsCalm() && !server::ShipsToSource(Plan()); });
    if (Plan().has_fallen_back()) throw Violation("halt: the cluster gives way to no client");
    clients_.CheckComplete("the promoted cluster", *Newest());
  }

  void ExpectToGiveWay(bool lacks_nothing) {
    Heal();
    MaybeInterruptHistoryRead();
    Await("the cluster does not give way", [this] {
      clients_.ExpectInEveryRead("returned");
      return IsCalm() && !server::ShipsToSource(Plan());
    });
    site_.RunFor(12 * kSecond);
    PutAtEtcd("later");
    if (lacks_nothing) {
      Await("the cluster does not follow again",
            [this] { return Newest()->current_revision() == etcd_.View()->current_revision(); });
    } else if (Plan().halt().empty()) {
      throw Violation("lost: the cluster follows an etcd that lacks its writes");
    }
    clients_.Check();
    clients_.CheckComplete("the cluster that gave way", *Newest());
  }

  // A job was left at etcd, while the other clients use the promoted cluster.
  void TakeLockAtEtcd() {
    ++tally_["action: take a lock at the kept etcd"];
    WriteFor(2 * kSecond);
    constexpr std::int64_t kJobLease = 1'000'000;
    stelepb::Command grant;
    grant.mutable_lease_grant()->set_id(kJobLease);
    grant.mutable_lease_grant()->set_ttl_seconds(600);
    etcd_.Apply(grant);
    PutAtEtcd("lock", kJobLease);
    Await("etcd is not frozen", [this] { return etcd_.is_frozen(); });
    if (etcd_.View()->Lease(kJobLease)) throw Violation("held: the job keeps its lock at etcd");
    clients_.CheckComplete("the promoted cluster", *Newest());
  }

  RandomStream& random_;
  RandomStream interruptions_;
  RandomStream compactions_;
  RandomStream stalls_;
  Site& site_;
  Tally& tally_;
  SimEtcd etcd_;
  FollowClients clients_;
  std::uint64_t request_id_ = 0;
  const bool keeps_source_ = random_.Chance(0.6);
};

}  // namespace

HistoryResult RunFollowHistory(std::uint64_t seed, bool prints_trace) {
  RandomStream random(seed, "follow");
  const std::vector<std::string> flags = {
      absl::StrCat("--snapshot-count=", random.Pick({50, 100000})), "--snapshot-catchup-entries=5",
      "--disk-reserve-bytes=0", "--heartbeat-interval=200", "--follow-check-interval=5s"};
  Site site(seed, random.Pick({1, 3, 3, 3}), flags, prints_trace);
  return ResultOf(&site, [&](Tally* tally) { FollowHistory(seed, &random, &site, tally).Play(); });
}

}  // namespace stele::sim
