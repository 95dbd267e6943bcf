#include "src/features/quota/quota_metrics.h"

#include <cstdint>

#include "absl/strings/escaping.h"

namespace stele::server {

void AddQuotaMetrics(const std::vector<stelepb::QuotaUse>& quotas, Families* families) {
  if (quotas.empty()) return;
  const auto sample = [families](const stelepb::QuotaUse& quota, std::int64_t value,
                                 const char* name, const char* label) {
    families->Sample(static_cast<double>(value), {{"kind", quota.is_user() ? "user" : "prefix"},
                                                  {"quota", absl::CHexEscape(quota.name())},
                                                  {name, label}});
  };
  const auto add_resources = [&](const stelepb::QuotaUse& quota, const auto& numbers) {
    sample(quota, quota.is_user() ? numbers.watches() : numbers.keys(), "resource",
           quota.is_user() ? "watches" : "keys");
    sample(quota, quota.is_user() ? numbers.leases() : numbers.bytes(), "resource",
           quota.is_user() ? "leases" : "bytes");
  };
  families->Begin(prometheus::MetricType::Gauge, "stele_quota_used",
                  "What counts against a quota.");
  for (const stelepb::QuotaUse& quota : quotas) add_resources(quota, quota);
  families->Begin(prometheus::MetricType::Gauge, "stele_quota_limit",
                  "The limit of a quota; 0 for none.");
  for (const stelepb::QuotaUse& quota : quotas) add_resources(quota, quota.limits());
  families->Begin(prometheus::MetricType::Counter, "stele_quota_exceeded_total",
                  "Requests to this member that exceeded a quota.");
  for (const stelepb::QuotaUse& quota : quotas) {
    sample(quota, quota.refusals(), "outcome", "refused");
    sample(quota, quota.warnings(), "outcome", "warned");
  }
}

}  // namespace stele::server
