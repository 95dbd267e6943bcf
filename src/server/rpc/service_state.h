// Whether a member can serve its clients, and why not (docs/failures.md#out-of-service).
#pragma once

#include <cstdint>

#include "absl/time/time.h"

namespace stele::server {

enum class Outage : std::uint8_t { kNone, kWal, kApply, kNoLeader, kBehind, kNoSource, kNoSpace };

// A clause for logs and probes, such as "this member cannot reach a leader".
const char* OutageText(Outage outage);

// Why puts fail at every member, although reads go on. The health checks then fail too.
enum class Writes : std::uint8_t { kWork, kStall, kLackSpace };

// Aligned so that an atomic holds it without a lock.
struct alignas(4) ServiceState {
  // Why the member is out of service.
  Outage outage = Outage::kNone;
  // These two hold in every outage, and may begin before it.
  Outage not_ready = Outage::kNone;
  bool ends_leader_streams = false;
  Writes writes = Writes::kWork;

  // The member has caught up and can write entries. "Can lose N", spares and the removal of members
  // rely on it.
  bool counts() const { return is_ready() || not_ready == Outage::kNoSource; }
  // For /readyz: it counts and, if it follows another cluster, reaches that.
  bool is_ready() const { return not_ready == Outage::kNone; }
  // Without a source, only the requests that would be forwarded are refused.
  bool refuses_requests() const { return outage != Outage::kNone && outage != Outage::kNoSource; }
  friend bool operator==(const ServiceState&, const ServiceState&) = default;
};

// How long each sign of trouble has lasted; zero if it is absent.
struct ServiceSigns {
  absl::Duration wal_job = {};
  bool wal_is_behind = false;
  absl::Duration apply_blocked = {};
  absl::Duration no_leader = {};  // none is known, or there is no connection to it
  absl::Duration no_source = {};
  absl::Duration no_commit = {};  // entries wait, and the commit index stays
  // The member keeps asking for the cluster's commit index. It has had no response for this long,
  absl::Duration unconfirmed = {};
  // and its log and its store are this far behind the responses.
  absl::Duration log_lag = {};
  absl::Duration store_lag = {};
  // These two hold only while another voter has room.
  bool disk_is_short = false;
  bool disk_is_full = false;
  bool no_disk_has_room = false;
  // Clients would gain nothing by going elsewhere.
  bool others_are_behind = false;
  bool is_alone = false;
  // The time since the others were last all behind.
  absl::Duration another_is_current = absl::InfiniteDuration();
};

// True some seconds before an outage, so that members which stall together know it of each other.
bool IsFallingBehind(const ServiceSigns& signs, absl::Duration election_timeout);

ServiceState DecideService(const ServiceState& before, const ServiceSigns& signs,
                           absl::Duration election_timeout);

}  // namespace stele::server
