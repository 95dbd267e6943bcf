#include "src/server/member/service_monitor.h"

#include <algorithm>
#include <cstddef>
#include <utility>

#include "spdlog/spdlog.h"
#include "src/raft/check.h"
#include "src/server/recovery/node_parts.h"
#include "src/storage/mvcc/errors.h"

namespace stele::server {
namespace {

constexpr absl::Duration kProbeInterval = absl::Seconds(1);
// While the state may be about to change.
constexpr absl::Duration kQuickInterval = absl::Milliseconds(50);
// A longer gap between two decisions means that the whole process was paused.
constexpr absl::Duration kDecisionGapMax = absl::Seconds(3);
constexpr std::size_t kResponsesMax = 256;

void LogServiceChange(const ServiceState& before, const ServiceState& state) {
  if (state.outage != before.outage && state.outage != Outage::kNone) {
    spdlog::warn("out of service: {}. Clients should use other members; see `stele status`",
                 OutageText(state.outage));
  } else if (state.outage != before.outage) {
    spdlog::info("this member is in service again");
  } else if (state.not_ready != before.not_ready && state.outage == Outage::kNone) {
    state.not_ready == Outage::kNone ? spdlog::info("this member is ready again")
                                     : spdlog::warn("not ready: {}", OutageText(state.not_ready));
  }
}

}  // namespace

ServiceMonitor::ServiceMonitor(const Common* common, TaskLoop* peer_loop, Replica* replica,
                               PeerTransport* transport)
    : host_(common->host),
      election_timeout_(ElectionTimeout(common->options)),
      peer_loop_(*peer_loop),
      replica_(*replica),
      transport_(*transport) {}

void ServiceMonitor::Start() {
  replica_.set_service({});
  replica_.set_is_falling_behind(false);
  peer_loop_.Post([this] {
    has_started_ = true;
    running_since_ = decided_at_ = host_.Now();
  });
}

void ServiceMonitor::OnLeaderChanged() {
  peer_loop_.Post([this] { EverySecond(); });
}

void ServiceMonitor::OnProbed(std::uint64_t id, raft::Index commit) {
  peer_loop_.Post([this, id, commit] {
    confirmed_at_ = std::max(confirmed_at_, absl::Milliseconds(id));
    if (responses_.size() == kResponsesMax) responses_.pop_front();
    responses_.push_back({absl::Milliseconds(id), commit});
    Decide();
  });
}

void ServiceMonitor::SetSourceLost(bool is_lost) {
  if (is_source_lost_.exchange(is_lost) != is_lost) peer_loop_.Post([this] { Decide(); });
}

void ServiceMonitor::SetApplyBlocked(absl::Duration time) {
  replica_.set_apply_blocked(time);
  Decide();
}

void ServiceMonitor::EverySecond() {
  if (has_started_) Probe();
  Decide();
}

bool ServiceMonitor::ReachesLeader() const {
  const raft::NodeId leader{replica_.facts().leader};
  const PeerLink* const link = transport_.Link(leader);
  return leader == replica_.identity().self || (link != nullptr && link->connected());
}

void ServiceMonitor::Probe() {
  const absl::Duration now = host_.Now();
  if (replica_.reads().LinearizableNow() != nullptr) {
    confirmed_at_ = log_current_at_ = store_current_at_ = now;
  } else if (replica_.has_leader()) {
    replica_.raft_loop().Post(
        ProbeInput{static_cast<std::uint64_t>(absl::ToInt64Milliseconds(now))});
  }
}

ServiceSigns ServiceMonitor::ReadSigns() {
  const absl::Duration now = host_.Now();
  const bool was_paused = now - std::exchange(decided_at_, now) > kDecisionGapMax;
  if (was_paused && replica_.service().outage == Outage::kNone) running_since_ = now;
  const auto since = [&](absl::Duration time) {
    return std::max(absl::ZeroDuration(), now - std::max(time, running_since_));
  };
  const auto lasted = [&](bool is_present, absl::Duration* began) {
    *began = is_present ? std::min(*began, now) : absl::InfiniteDuration();
    return since(*began);
  };
  const std::uint64_t applied = replica_.apply_loop().applied_index();
  for (const auto& [asked_at, commit] : responses_) {
    if (commit.value <= replica_.facts().commit_index) {
      log_current_at_ = std::max(log_current_at_, asked_at);
    }
    if (commit.value <= applied) store_current_at_ = std::max(store_current_at_, asked_at);
  }
  std::erase_if(responses_, [&](const Response& each) { return each.commit.value <= applied; });
  const PeerFitness others = replica_.peer_fitness();
  const DiskSpace::Level disk =
      others.AnyHasRoom() ? replica_.disk_level() : DiskSpace::Level::kEnough;
  const std::uint64_t committed = replica_.facts().commit_index;
  const bool entries_wait = std::exchange(commit_index_, committed) == committed &&
                            replica_.facts().last_index > committed;
  return {.wal_job = since(now - replica_.raft_loop().meters().wal_job.Pending(now)),
          .wal_is_behind = replica_.facts().wal_is_behind,
          .apply_blocked = replica_.apply_blocked(),
          .no_leader = lasted(!ReachesLeader(), &no_leader_since_),
          .no_source = lasted(is_source_lost_, &no_source_since_),
          .no_commit = lasted(entries_wait, &no_commit_since_),
          .unconfirmed = since(confirmed_at_ + kProbeInterval),
          .log_lag = since(log_current_at_ + kProbeInterval),
          .store_lag = since(store_current_at_ + kProbeInterval),
          .disk_is_short = disk != DiskSpace::Level::kEnough,
          .disk_is_full = disk == DiskSpace::Level::kExhausted,
          .no_disk_has_room =
              !others.AnyHasRoom() && replica_.disk_level() != DiskSpace::Level::kEnough,
          .others_are_behind = others.AllAreBehind(),
          .is_alone = others.is_alone,
          .another_is_current = lasted(!others.AllAreBehind(), &another_is_current_since_)};
}

void ServiceMonitor::Decide() {
  if (!has_started_) return;
  const ServiceSigns signs = ReadSigns();
  replica_.set_is_falling_behind(IsFallingBehind(signs, election_timeout_));
  const ServiceState before = replica_.service();
  const ServiceState state = DecideService(before, signs, election_timeout_);
  if (state != before) CarryOut(before, state);
  const bool may_change = state.outage == Outage::kNone
                              ? !ReachesLeader() || signs.wal_job > kProbeInterval
                              : state.outage == Outage::kBehind;
  if (!may_change || std::exchange(has_timer_, true)) return;
  peer_loop_.RunAfter(kQuickInterval, [this] {
    has_timer_ = false;
    Decide();
  });
}

void ServiceMonitor::CarryOut(const ServiceState& before, const ServiceState& state) {
  // etcd exits on a full disk, and its clients then resume their watches at another member.
  replica_.watch_hub().SetLeaderKnown(!state.ends_leader_streams, state.outage == Outage::kNoSpace
                                                                      ? storage::NotServingError()
                                                                      : absl::OkStatus());
  replica_.set_service(state);
  if (EndsRenewals(state)) leader_bound_streams_.End();
  if (state.refuses_requests() && !before.refuses_requests()) {
    replica_.reads().ExpireWaiting();
    replica_.raft_loop().Post(RefuseParkedInput{});
  }
  LogServiceChange(before, state);
}

void ServiceMonitor::CheckInvariants() const {
  STELE_CHECK(log_current_at_ <= confirmed_at_ && store_current_at_ <= confirmed_at_);
  STELE_CHECK(responses_.size() <= kResponsesMax);
}

}  // namespace stele::server
