#include "src/fleet/discovery/catalog.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "src/fleet/model/json_record.h"
#include "src/fleet/model/service.h"
#include "src/fleet/model/text.h"

namespace stele::fleet {

Catalog::Catalog(std::string domain)  // NOLINT(performance-unnecessary-value-param)
    : domain_(NameOfPath(PathOfName(domain))) {}

Words Catalog::Apply(const Changes& changes) {
  const std::string prefix = ServicePrefix(domain_);
  Words problems;
  // Decoded before the lock is taken, so that a large snapshot does not hold up queries.
  std::vector<std::pair<decltype(records_)::key_type, std::optional<ServiceRecord>>> updates;
  for (const Entry& entry : changes.entries) {
    if (!entry.key.starts_with(prefix)) continue;
    const Words path = PathOfKey(entry.key.substr(prefix.size()));
    updates.push_back({{path, entry.key}, std::nullopt});
    if (!entry.value) continue;
    auto record = DecodeServiceRecord(domain_, path, *entry.value);
    if (record.ok()) {
      updates.back().second = *std::move(record);
    } else {
      problems.push_back(absl::StrCat("service record ", Quoted(entry.key), " is skipped: ",
                                      record.status().message(), "; correct or delete it"));
    }
  }
  const std::lock_guard lock(mutex_);
  if (changes.is_snapshot) {
    records_.clear();
    loaded_ = true;
  }
  for (auto& [key, record] : updates) {
    if (record) {
      records_.insert_or_assign(std::move(key), *std::move(record));
    } else {
      records_.erase(key);
    }
  }
  return problems;
}

bool Catalog::loaded() const {
  const std::lock_guard lock(mutex_);
  return loaded_;
}

std::vector<ServiceRecord> Catalog::Find(const Words& path) const {
  std::vector<ServiceRecord> found;
  const std::lock_guard lock(mutex_);
  for (auto next = records_.lower_bound({path, ""}); next != records_.end(); ++next) {
    if (std::ranges::mismatch(path, next->second.path).in1 != path.end()) break;
    found.push_back(next->second);
  }
  return found;
}

std::string PrometheusTargets(const Catalog& catalog, const std::string& service) {
  Json groups = Json::array();
  for (const ServiceRecord& record : catalog.Find(PathOfName(service))) {
    if (record.port == 0) continue;
    Json group;
    group["targets"] = Words{record.Address()};
    group["labels"] =
        StringMap{{"service", record.service()}, {"__meta_stele_instance", record.Instance()}};
    groups.push_back(std::move(group));
  }
  return JsonText(groups);
}

}  // namespace stele::fleet
