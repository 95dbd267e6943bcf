// The settings that define quotas, and the records in which apply keeps their use.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "proto/command.pb.h"
#include "proto/stele.pb.h"
#include "src/base/quota_names.h"

namespace stele::storage {

// Followed by the name of the quota's setting. Only apply writes these.
inline constexpr std::string_view kUseSettingPrefix = "use/";

struct QuotaCounts {
  std::int64_t keys = 0;
  std::int64_t bytes = 0;
  std::int64_t leases = 0;
  // The bytes that were there when the limits were set.
  std::int64_t initial_bytes = 0;
  // While not empty, this key and the later ones are not counted yet.
  std::string cursor;
};

std::string EncodeQuotaCounts(const QuotaCounts& counts);
QuotaCounts DecodeQuotaCounts(std::string_view bytes);

// The quotas among the settings, by name, with the counts that are among them.
std::vector<stelepb::QuotaUse> QuotasOf(const std::vector<stelepb::Setting>& settings);

// A refusal. `limit` is such as "1000 keys".
absl::Status QuotaExceededError(bool is_user, std::string_view name, const std::string& limit);
// The setting of the quota that refused, or "".
std::string RefusingQuota(const absl::Status& status);

}  // namespace stele::storage
