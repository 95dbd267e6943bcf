// The Prometheus text of /metrics, put together when it is asked for from what the rooms count
// anyway. Names, types and bounds are etcd's where etcd has the metric; ours begin with stele_.
#pragma once

#include <array>
#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "proto/rpc.pb.h"
#include "src/server/api/method_rows.h"
#include "src/server/metrics/front_meters.h"
#include "src/server/metrics/limit_hits.h"
#include "src/server/metrics/peer_values.h"
#include "src/server/metrics/room_meters.h"
#include "src/server/monitoring/recent_timings.h"
#include "src/server/rpc/ports.h"
#include "src/server/watch/watcher_table.h"

namespace stelepb {
class ReportResponse;
}  // namespace stelepb

namespace stele::server {

class Families;

// The checks of /livez and /readyz, in the order of their answers.
struct HealthCheckName {
  std::string_view type;
  std::string_view name;
};
inline constexpr auto kHealthChecks = std::to_array<HealthCheckName>({
    {"livez", "serializable_read"},
    {"readyz", "data_corruption"},
    {"readyz", "serializable_read"},
    {"readyz", "linearizable_read"},
    {"readyz", "non_learner"},
});

// How health questions went, by any thread.
struct HealthMeters {
  struct Check {
    Counter succeeded;
    Counter failed;
    std::atomic<bool> well{false};  // when it was asked last
  };
  Counter succeeded;
  Counter failed;
  std::array<Check, kHealthChecks.size()> checks;  // of kHealthChecks
};

// What a scrape tells. The pointers are to what outlives it.
struct MetricValues {
  NodeStatus node;
  bool extensive = false;  // with the times of calls
  bool is_leader = false;
  std::uint64_t leader_changes = 0;
  std::uint64_t commit_index = 0;
  std::uint64_t proposals_pending = 0;
  std::uint64_t proposals_failed = 0;
  std::uint64_t reads_failed = 0;
  absl::Duration wal_pending;
  std::uint64_t slow_read_rounds = 0;
  std::int64_t current_revision = 0;
  std::int64_t compact_revision = 0;
  std::uint64_t compacted_versions = 0;
  std::set<std::string_view> enabled_gates;
  SnapshotMeters::Values snapshots = SnapshotMeters().Read();
  std::uint64_t auth_revision = 0;
  std::uint64_t lease_renewals = 0;
  std::uint64_t client_connections = 0;
  std::int64_t quota_bytes = 0;
  std::uint64_t raft_inbox = 0;
  std::uint64_t apply_inbox = 0;
  std::uint64_t disk_level = 0;
  std::uint64_t disk_shortage = 0;
  std::uint64_t disk_free_bytes = 0;
  bool in_repair = false;
  bool is_finalized = false;
  std::uint32_t allowed_rule = 0;
  std::uint64_t history_conflicts = 0;
  std::uint64_t set_aside_directories = 0;
  std::vector<etcdserverpb::AlarmMember> alarms;
  std::uint64_t state_checks_agreed = 0;
  std::int64_t unconfirmed_checks = 0;
  std::vector<std::string> failing_tasks;
  std::vector<std::string> full_budgets;
  ServiceState service;
  std::uint64_t scrub_rounds = 0;
  std::uint64_t scrub_bytes = 0;
  std::uint64_t audit_lost = 0;
  absl::Time client_certificate_end = absl::InfiniteFuture();
  absl::Time peer_certificate_end = absl::InfiniteFuture();
  std::vector<std::string> peer_complaints;
  bool hides_names = false;  // of key prefixes and users
  std::uint64_t answer_bytes = 0;
  const LimitHits* limit_hits = nullptr;
  PromotionCounts promotions;
  std::vector<PeerValues> peers;
  Timings timings;
  int compaction_slowdown = 1;
  const RaftMeters* raft = nullptr;
  const ApplyMeters* apply = nullptr;
  const ApiMeters* api = nullptr;
  const ProposalMeters* proposals = nullptr;
  const WatchCounters* watch = nullptr;
  const HealthMeters* health = nullptr;
  const MethodRows* methods = nullptr;
  std::vector<const FrontMeters*> fronts;  // loops of the client ports, with these methods
  // See Feature::Report and Feature::AddMetrics.
  std::function<void(stelepb::ReportResponse*)> report_features;
  std::function<void(const stelepb::ReportResponse&, bool hides_names, Families*)> add_of_features;
};

std::string MetricsText(const MetricValues& values);

}  // namespace stele::server
