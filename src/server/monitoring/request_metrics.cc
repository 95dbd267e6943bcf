#include "src/server/monitoring/request_metrics.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>
#include <utility>

namespace stele::server {
namespace {

// As with etcd, a series appears with its first request. `instant` successes took no time.
template <class Seconds>
void SampleOutcomes(const Seconds& seconds, std::uint64_t instant, const Families::Labels& labels,
                    Families* families) {
  const auto sample = [&](const char* success, const HistogramReading& reading) {
    if (std::ranges::max(reading.counts) == 0) return;
    Families::Labels all = labels;
    all.insert(all.begin(), {"success", success});
    families->Sample(reading, std::move(all));
  };
  sample("false", seconds.failed.Read());
  HistogramReading succeeded = seconds.succeeded.Read();
  succeeded.counts.front() += instant;
  sample("true", succeeded);
}

}  // namespace

void AddRequestMetrics(const ProposalMeters& proposals, const ReadMeters& reads,
                       Families* families) {
  const std::uint64_t instant = reads.instant_ranges.value();
  families->Begin(prometheus::MetricType::Histogram, "etcd_server_request_duration_seconds",
                  "Time until a read is answered or a proposal is applied, by type.");
  SampleOutcomes(reads.range_requests, instant, {{"type", "Range"}}, families);
  SampleOutcomes(reads.read_only_txns, 0, {{"type", "ReadonlyTxn"}}, families);
  for (std::size_t type = 0; type < kProposalTypes.size(); ++type) {
    SampleOutcomes(proposals.by_type[type], 0, {{"type", std::string(kProposalTypes[type])}},
                   families);
  }
  families->Begin(prometheus::MetricType::Histogram, "etcd_server_range_duration_seconds",
                  "Time that a range takes to read the store.");
  SampleOutcomes(reads.store_ranges, instant, {}, families);
}

}  // namespace stele::server
