#include "src/storage/tables/quota_record.h"

#include <map>

#include "absl/strings/cord.h"
#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "src/storage/wal/fixed_codec.h"

namespace stele::storage {
namespace {

constexpr char kQuotaPayload[] = "stele.quota";

}  // namespace

std::string EncodeQuotaCounts(const QuotaCounts& counts) {
  std::string bytes;
  for (const std::int64_t number :
       {counts.keys, counts.bytes, counts.leases, counts.initial_bytes}) {
    wal::AppendFixed(&bytes, static_cast<std::uint64_t>(number));
  }
  return bytes + counts.cursor;
}

QuotaCounts DecodeQuotaCounts(std::string_view bytes) {
  QuotaCounts counts;
  wal::FixedReader reader(bytes);
  for (std::int64_t* number :
       {&counts.keys, &counts.bytes, &counts.leases, &counts.initial_bytes}) {
    *number = static_cast<std::int64_t>(reader.Take<std::uint64_t>());
  }
  counts.cursor = reader.rest();
  return counts;
}

std::vector<stelepb::QuotaUse> QuotasOf(const std::vector<stelepb::Setting>& settings) {
  std::map<std::string, QuotaCounts> counts;
  for (const stelepb::Setting& setting : settings) {
    if (!setting.name().starts_with(kUseSettingPrefix)) continue;
    counts[setting.name().substr(kUseSettingPrefix.size())] = DecodeQuotaCounts(setting.value());
  }
  std::vector<stelepb::QuotaUse> quotas;
  for (const stelepb::Setting& setting : settings) {
    const std::optional<QuotaName> name = ParseQuotaSetting(setting.name());
    if (!name) continue;
    stelepb::QuotaUse& quota = quotas.emplace_back();
    quota.set_is_user(name->is_user);
    quota.set_name(name->name);
    quota.mutable_limits()->ParseFromString(setting.value());
    const QuotaCounts& use = counts[setting.name()];
    quota.set_keys(use.keys);
    quota.set_bytes(use.bytes);
    quota.set_leases(use.leases);
    quota.set_is_counting(!use.cursor.empty());
  }
  return quotas;
}

absl::Status QuotaExceededError(bool is_user, std::string_view name, const std::string& limit) {
  absl::Status status = absl::ResourceExhaustedError(
      absl::StrCat("stele: quota exceeded: ", is_user ? "user \"" : "prefix \"",
                   absl::Utf8SafeCHexEscape(std::string(name)), "\" is limited to ", limit,
                   "; see `stele quota list`"));
  status.SetPayload(kQuotaPayload, absl::Cord(QuotaSetting({is_user, std::string(name)})));
  return status;
}

std::string RefusingQuota(const absl::Status& status) {
  return std::string(status.GetPayload(kQuotaPayload).value_or(absl::Cord()));
}

}  // namespace stele::storage
