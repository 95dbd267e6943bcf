#include "src/features/follow/follow_metrics.h"

#include <cstdint>

#include "src/storage/tables/follow_rules.h"

namespace stele::server {

void AddFollowMetrics(const stelepb::FollowReport& report, Families* families) {
  const auto seconds = [](std::int64_t ms) { return static_cast<double>(ms) / 1000; };
  families->Gauge("stele_follow_following", "1 while another cluster decides this one's writes.",
                  storage::ServesAlone(report.plan()) ? 0 : 1);
  families->Gauge("stele_follow_lag_seconds",
                  "On the leader: how long changes take to reach the other cluster.",
                  seconds(report.lag_ms()));
  families->Gauge("stele_follow_equal_timestamp_seconds",
                  "When the hashes of both clusters were last equal; 0 after a difference.",
                  seconds(report.plan().equal_time_ms()));
  families->Gauge("stele_follow_source_in_use",
                  "On the leader: 1 if other clients may be using the source directly.",
                  report.source_clients().empty() ? 0 : 1);
  families->Gauge("stele_follow_problems", "Problems of following that this member reports.",
                  std::int64_t{report.problems_size()});
}

}  // namespace stele::server
