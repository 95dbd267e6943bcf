#include "src/server/rpc/service_state.h"

#include <algorithm>

namespace stele::server {
namespace {

// As in etcd.
constexpr int kStreamsEndAfterTimeouts = 3;

// The next four are in election timeouts, of at least a second each. An election with a split vote
// takes up to four.
constexpr int kOutageAfter = 5;
// A hung WAL delays no client until the member ignores its peers, after ten. The requests in flight
// must finish before that.
constexpr int kWalOutageAfter = 9;
// For an apply that seems busy. By then, requests time out whatever the cause is.
constexpr int kStoreLagMax = 10;
constexpr int kLagToReturn = 2;

Outage OutageOf(const ServiceState& before, const ServiceSigns& signs, absl::Duration unit) {
  // A member returns only when it has caught up, so its limits are much lower.
  const auto lasts = [&](absl::Duration time, int limit) {
    return time >= (before.refuses_requests() ? kLagToReturn : limit) * unit;
  };
  const bool is_behind = lasts(signs.log_lag, kOutageAfter) || lasts(signs.store_lag, kStoreLagMax);
  if (signs.wal_job >= (is_behind ? kOutageAfter : kWalOutageAfter) * unit) return Outage::kWal;
  if (lasts(signs.apply_blocked, kOutageAfter)) return Outage::kApply;
  if (lasts(signs.unconfirmed, kOutageAfter)) return Outage::kNoLeader;
  if (signs.disk_is_full) return Outage::kNoSpace;
  if (is_behind) return Outage::kBehind;
  return signs.no_source >= kOutageAfter * unit ? Outage::kNoSource : Outage::kNone;
}

}  // namespace

const char* OutageText(Outage outage) {
  switch (outage) {
    case Outage::kWal:
      return "the disk of this member's WAL does not keep up";
    case Outage::kApply:
      return "this member cannot apply entries until its disk responds";
    case Outage::kNoLeader:
      return "this member cannot reach a leader that has a quorum";
    case Outage::kBehind:
      return "this member has not caught up with the leader";
    case Outage::kNoSource:
      return "this member gets no changes from the cluster that takes the writes";
    case Outage::kNoSpace:
      return "the disk of this member is full or nearly full";
    case Outage::kNone:
      break;
  }
  return "";
}

bool IsFallingBehind(const ServiceSigns& signs, absl::Duration election_timeout) {
  return std::max({signs.wal_job, signs.apply_blocked, signs.store_lag}) >=
         kLagToReturn * std::max(election_timeout, absl::Seconds(1));
}

ServiceState DecideService(const ServiceState& before, const ServiceSigns& signs,
                           absl::Duration election_timeout) {
  const absl::Duration unit = std::max(election_timeout, absl::Seconds(1));
  const Outage cause = OutageOf(before, signs, unit);
  // Without a leader, a member cannot tell whether those that it does not hear have one.
  const bool is_shared =
      cause != Outage::kNoSource &&
      (signs.is_alone || (signs.others_are_behind && cause != Outage::kNoLeader));
  // Members finish a large delete at slightly different times, so only the difference counts.
  ServiceSigns own = signs;
  own.store_lag = std::min(signs.store_lag, signs.another_is_current);
  const Outage outage = is_shared ? Outage::kNone : OutageOf(before, own, unit);
  ServiceState state{
      outage, cause,
      outage != Outage::kNone || signs.no_leader >= kStreamsEndAfterTimeouts * election_timeout};
  if (signs.disk_is_short && state.is_ready()) state.not_ready = Outage::kNoSpace;
  if (signs.apply_blocked > absl::ZeroDuration()) state.not_ready = Outage::kApply;
  if (signs.wal_is_behind) state.not_ready = Outage::kWal;
  if (signs.no_disk_has_room) state.writes = Writes::kLackSpace;
  if (signs.no_commit >= kWalOutageAfter * unit) state.writes = Writes::kStall;
  return state;
}

}  // namespace stele::server
