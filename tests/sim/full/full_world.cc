#include "tests/sim/full/full_world.h"

#include <algorithm>
#include <memory>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/container/flat_hash_set.h"
#include "absl/strings/str_cat.h"
#include "src/storage/tables/quota_record.h"
#include "tests/history/history_checks.h"
#include "tests/sim/full/client_port.h"
#include "tests/sim/full/daemon_rooms.h"
#include "tests/sim/full/kv_clients.h"
#include "tests/sim/full/lease_clients.h"
#include "tests/sim/full/watch_clients.h"
#include "tests/sim/full/witness.h"

namespace stele::sim {
namespace {

constexpr Micros kDeliveryTime = 250 * kMillisecond;
constexpr Micros kExpirySlack = 12 * kSecond;

class FullWorkload final : public Workload {
 public:
  // `options` outlives the workload.
  FullWorkload(World* world, const FullRunOptions* options);

  std::unique_ptr<Application> MakeApplication(Member* member) override {
    return std::make_unique<DaemonRooms>(member, SurroundingsOfRooms());
  }
  void OnCommitted(const raft::Entry& entry) override;
  void Start() override;
  void EndFaults() override { port_.calm = true; }
  void StopClients() override;
  std::string WhyNotAtRest() override;
  void CheckAtEnd() override;
  std::uint64_t acked_writes() const override { return kv_.acked_writes(); }
  std::size_t pending_requests() const override { return kv_.pending() + leases_.pending(); }

  void AddTo(FullRunResult* result) const;

 private:
  Member* Find(raft::NodeId id) { return world_.Find(id); }
  DaemonRooms::Surroundings SurroundingsOfRooms();
  void AskLease(raft::NodeId from, raft::NodeId to, std::int64_t lease, bool renew,
                server::LeaseClock::Done done);
  void ChangeQuotas();
  void CountOutcomes();

  World& world_;
  const FullRunOptions& options_;
  const Swarm& swarm_ = *world_.swarm();
  EventQueue& queue_ = *world_.queue();
  Journal& journal_ = *world_.journal();
  SimNetwork& network_ = *world_.network();
  const FullSwarm full_swarm_;
  FullCounts counts_;
  Witness witness_;
  RandomStream questions_;
  ClientPort port_;
  KvClients kv_;
  LeaseClients leases_;
  WatchClients watches_;
  Micros calm_since_ = 0;
  std::uint64_t packed_txns_ = 0;
};

FullWorkload::FullWorkload(World* world, const FullRunOptions* options)
    : world_(*world),
      options_(*options),
      full_swarm_(options_.full_swarm ? *options_.full_swarm : DrawFullSwarm(options_.seed)),
      witness_(&queue_, &counts_),
      questions_(options_.seed, "lease questions"),
      port_(swarm_.members, &full_swarm_, &queue_, &counts_,
            [this](raft::NodeId id) { return Find(id); }),
      kv_(options_.seed, &port_),
      leases_(options_.seed, &port_, &kv_),
      watches_(options_.seed, &port_) {}

void FullWorkload::OnCommitted(const raft::Entry& entry) {
  if (entry.type != raft::EntryType::kNormal) return;
  stelepb::Command command;
  const std::string_view data = entry.data.view();
  command.ParseFromArray(data.data(), static_cast<int>(data.size()));
  if (command.has_packed_txn()) ++packed_txns_;
}

DaemonRooms::Surroundings FullWorkload::SurroundingsOfRooms() {
  DaemonRooms::Surroundings around;
  around.swarm = &swarm_;
  around.full_swarm = &full_swarm_;
  around.queue = &queue_;
  around.journal = &journal_;
  around.counts = &counts_;
  around.witness = &witness_;
  around.seed = options_.seed;
  around.ask_lease = [this](raft::NodeId from, raft::NodeId to, std::int64_t lease, bool renew,
                            server::LeaseClock::Done done) {
    AskLease(from, to, lease, renew, std::move(done));
  };
  around.hand_over = [this](raft::NodeId from, raft::NodeId to, server::LeaseHandover handover) {
    if (network_.IsBlocked(from, to)) return;
    queue_.After(20 + questions_.Exponential(swarm_.delay_mean), [this, to, handover] {
      Member* leader = Find(to);
      if (!leader->is_up()) return;
      leader->InThisLife(queue_.now(), [leader, handover] {
        ClientPort::RoomsOf(leader)->leases()->OnHandover(handover);
      });
    });
  };
  return around;
}

// A call between members: it or its answer gets lost where messages do.
void FullWorkload::AskLease(raft::NodeId from, raft::NodeId to, std::int64_t lease, bool renew,
                            server::LeaseClock::Done done) {
  struct Question {
    server::LeaseClock::Done done;
    bool answered = false;
  };
  auto question = std::make_shared<Question>(Question{std::move(done)});
  Member* asker = Find(from);
  const auto answer = [question](const absl::StatusOr<server::LeaseAnswer>& outcome) {
    if (!std::exchange(question->answered, true)) question->done(outcome);
  };
  asker->InThisLife(queue_.now() + kSecond,
                    [answer] { answer(absl::UnavailableError("no answer from the leader")); });
  if (network_.IsBlocked(from, to)) return;
  const Micros delay = 20 + questions_.Exponential(swarm_.delay_mean);
  // The asker's life is part of the way back: a callback into a dead process must not run.
  auto reply = std::make_shared<std::function<void(absl::StatusOr<server::LeaseAnswer>)>>();
  *reply = [this, from, to, answer, delay, asker,
            life = asker->life()](const absl::StatusOr<server::LeaseAnswer>& outcome) {
    if (network_.IsBlocked(to, from) || asker->life() != life || !asker->is_up()) return;
    asker->InThisLife(queue_.now() + delay, [answer, outcome] { answer(outcome); });
  };
  const server::Reads::Witness witness{from, {asker->facts().term}};
  queue_.After(delay, [this, to, lease, renew, reply, witness] {
    Member* leader = Find(to);
    if (!leader->is_up()) return;
    leader->InThisLife(queue_.now(), [leader, lease, renew, reply, witness] {
      ClientPort::RoomsOf(leader)->leases()->AnswerPeer(
          lease, renew,
          [reply](absl::StatusOr<server::LeaseAnswer> outcome) { (*reply)(std::move(outcome)); },
          witness);
    });
  });
}

void FullWorkload::ChangeQuotas() {
  if (port_.calm) return;
  stelepb::QuotaLimits limits;
  limits.set_warn_only(true);
  stelepb::SettingChange change;
  change.set_name(QuotaSetting({false, std::string("k01").substr(0, questions_.Below(4))}));
  change.set_value(limits.SerializeAsString());
  change.set_remove(questions_.Chance(0.2));
  port_.Reach(
      port_.AnyMember(&questions_), port_.DrawDelay(&questions_),
      [change](Member* member) { ClientPort::RoomsOf(member)->ChangeSetting(change); }, [] {});
  queue_.After(kSecond, [this] { ChangeQuotas(); });
}

void FullWorkload::Start() {
  kv_.Start();
  leases_.Start();
  watches_.Start();
  if (options_.has_quotas) ChangeQuotas();
}

void FullWorkload::StopClients() {
  kv_.Stop();
  leases_.Stop();
  watches_.Calm();
  calm_since_ = queue_.now();
}

std::string FullWorkload::WhyNotAtRest() {
  if (!watches_.all_connected()) return "a watcher finds nobody";
  if (witness_.living_leases() > 0) {
    return absl::StrCat(witness_.living_leases(), " leases live that nobody renews");
  }
  for (Member* member : world_.LiveMembers()) {
    DaemonRooms* rooms = ClientPort::RoomsOf(member);
    const std::string name = absl::StrCat("member ", member->id().value);
    if (rooms->watch_counters().pending_events != 0) return name + " has events to hand out";
    if (rooms->watch_counters().slow_watchers != 0) return name + " has watchers that lag";
    if (!rooms->CompactionFinished()) return name + " has not finished its compaction";
  }
  return "";
}

void FullWorkload::CheckAtEnd() {
  world_.RunUntil(queue_.now() + kDeliveryTime);  // for what is on its way to clients
  const std::uint64_t first = ClientPort::RoomsOf(world_.LiveMembers().front())->StateHash();
  journal_.Mix(first);
  for (Member* member : world_.LiveMembers()) {
    witness_.OnState(member->id(), *ClientPort::RoomsOf(member)->View());
    if (ClientPort::RoomsOf(member)->StateHash() != first) {
      throw Violation(absl::StrCat("members-differ: the stores of member 1 and member ",
                                   member->id().value, " differ at rest"));
    }
  }
  watches_.TakeHistory(witness_.current_revision());
  history::History& history = port_.noted;
  witness_.TakeHistory(&history);
  history.end = queue_.now();
  history.calm_since = calm_since_;
  history.expiry_slack = kExpirySlack;
  for (std::size_t i = 0; i < static_cast<std::size_t>(swarm_.members); ++i) {
    const double drift = static_cast<double>(swarm_.drift_ppm[i]) * 1e-6;
    history.clock_drift = std::max(history.clock_drift, drift);
  }
  CountOutcomes();
  const history::Violations violations = history::CheckHistory(history);
  if (!violations.empty()) throw Violation(history::Explain(history, violations));
}

// What only shows afterwards.
void FullWorkload::CountOutcomes() {
  absl::flat_hash_set<std::string_view> values;
  for (const history::RevisionRecord& record : port_.noted.revisions) {
    for (const history::Change& change : record.changes) values.insert(change.value);
  }
  for (const history::Operation& operation : port_.noted.operations) {
    if (operation.outcome != history::Outcome::kUnknown) continue;
    const history::Step& first = operation.success.front();
    if (!first.value.empty() && values.contains(first.value)) {
      counts_.Reach(FullMark::kUnknownApplied);
    }
  }
  absl::flat_hash_set<std::int64_t> revoked_by_clients;
  for (const history::LeaseRequest& request : port_.noted.lease_requests) {
    if (request.kind == history::LeaseRequest::Kind::kRevoke) {
      revoked_by_clients.insert(request.id);
    }
  }
  for (const history::LeaseLife& lease : port_.noted.leases) {
    if (lease.revoked != 0 && !revoked_by_clients.contains(lease.id)) {
      counts_.Reach(FullMark::kLeaseExpired);
    }
  }
}

void FullWorkload::AddTo(FullRunResult* result) const {
  result->workload = Describe(full_swarm_);
  result->workload_counts.assign(counts_.counts().begin(), counts_.counts().end());
  for (const std::uint64_t count : counts_.counts())
    result->hash = MixBits(result->hash ^ count) + 1;
  result->judged = port_.noted.operations.size();
  result->quota_scans = witness_.quota_scans();
  result->packed_txns = packed_txns_;
}

}  // namespace

FullRunResult RunFullSeed(const FullRunOptions& options) {
  RunOptions shared = options;
  if (!shared.swarm) {
    shared.swarm = DrawQuickSwarm(options.seed, options.members == 0 ? 3 : options.members);
  }
  const FullWorkload* workload = nullptr;
  World world(std::move(shared), [&](World* host) {
    auto made = std::make_unique<FullWorkload>(host, &options);
    workload = made.get();
    return made;
  });
  FullRunResult result{world.Run()};
  workload->AddTo(&result);
  return result;
}

}  // namespace stele::sim
