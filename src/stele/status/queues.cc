#include "src/stele/status/queues.h"

#include <algorithm>
#include <set>
#include <utility>

#include "absl/strings/str_cat.h"
#include "src/base/status_macros.h"
#include "src/command/grants.h"
#include "src/stele/config/key_diff.h"
#include "src/stele/config/visible_keys.h"

namespace stele::status {
namespace {

constexpr int kSearchedLeasesMax = 5000;

// etcd 3.7 leaves out the lease if only keys are read. The IDs that it makes have at least 12
// digits.
bool EndsLikeLeaseId(const std::string& key) {
  constexpr std::size_t kDigitsMin = 12;
  constexpr std::size_t kDigitsMax = 19;
  const std::size_t slash = key.find_last_not_of("0123456789abcdef");
  const std::size_t digits = key.size() - slash - 1;
  return slash != std::string::npos && key[slash] == '/' && digits >= kDigitsMin &&
         digits <= kDigitsMax;
}

// The elections of npm's etcd3 have the lease's ID in decimal.
std::optional<std::string> ListedNameOf(const std::string& key, std::int64_t lease) {
  if (lease != 0 && key.ends_with(absl::StrCat("/", lease))) return key.substr(0, key.rfind('/'));
  return QueueNameOf(key, lease);
}

absl::StatusOr<std::set<std::string>> NamesByLease(const client::Caller& caller) {
  STELE_TRY_ASSIGN(const auto leases, caller.client->LeaseList(caller.options));
  if (leases.leases_size() > kSearchedLeasesMax) {
    return absl::ResourceExhaustedError(absl::StrCat("there are ", leases.leases_size(),
                                                     " leases, too many to search; name a prefix"));
  }
  std::set<std::string> names;
  for (const etcdserverpb::LeaseStatus& lease : leases.leases()) {
    STELE_TRY_ASSIGN(const auto found,
                     caller.client->LeaseTimeToLive(lease.id(), /*keys=*/true, caller.options));
    for (const std::string& key : found.keys()) {
      if (const std::optional<std::string> name = ListedNameOf(key, lease.id())) {
        names.insert(*name);
      }
    }
  }
  return names;
}

absl::StatusOr<std::set<std::string>> NamesUnder(const client::Caller& caller,
                                                 const std::string& prefix, bool* is_whole) {
  std::set<std::string> names;
  const auto visible =
      client::ScanVisible(caller, prefix, 0, /*keys_only=*/true, [&names](mvccpb::KeyValue& kv) {
        if (const auto name = ListedNameOf(kv.key(), kv.lease())) names.insert(*name);
        if (kv.lease() == 0 && EndsLikeLeaseId(kv.key())) {
          names.insert(kv.key().substr(0, kv.key().rfind('/')));
        }
      });
  if (!visible.ok()) return visible.status();
  // An empty list would say that no lock is held.
  if (visible->ranges.empty() && prefix.empty()) {
    return absl::PermissionDeniedError(
        "the user may read no key, and so sees no lock; it needs read on the lock's prefix");
  }
  if (visible->ranges.empty()) {
    return cli::WithGrantAdvice(cli::DeniedError(), {cli::KeyGrant::Read(prefix)});
  }
  *is_whole = visible->is_whole;
  return names;
}

}  // namespace

std::optional<std::string> QueueNameOf(const std::string& key, std::int64_t lease) {
  const std::string suffix = absl::StrCat("/", absl::Hex(lease));
  if (lease == 0 || !key.ends_with(suffix)) return std::nullopt;
  return key.substr(0, key.size() - suffix.size());
}

absl::StatusOr<Queues> FindQueues(const client::Caller& caller,
                                  const std::optional<std::string>& prefix) {
  Queues queues;
  absl::StatusOr<std::set<std::string>> names =
      prefix ? NamesUnder(caller, *prefix, &queues.is_whole) : NamesByLease(caller);
  if (!prefix && absl::IsPermissionDenied(names.status())) {
    names = NamesUnder(caller, "", &queues.is_whole);
  }
  if (!names.ok()) return names.status();
  for (const std::string& name : *names) {
    Queue queue;
    queue.name = name;
    std::int64_t last_entered = 0;
    client::RangeReader reader(caller, client::KeyRange::Prefix(name + "/"), 0);
    for (mvccpb::KeyValue* kv = reader.Peek(); kv != nullptr; reader.Next(), kv = reader.Peek()) {
      if (ListedNameOf(kv->key(), kv->lease()) == name) {
        queue.is_election |= !kv->value().empty();
        last_entered = std::max(last_entered, kv->create_revision());
      }
      queue.keys.push_back(std::move(*kv));
    }
    if (absl::IsPermissionDenied(reader.status())) {
      queues.is_whole = false;
      continue;
    }
    if (!reader.status().ok()) return reader.status();
    // A candidate waits for every older key under the name. Newer keys of other forms are just
    // data.
    std::erase_if(queue.keys, [&](const auto& kv) { return kv.create_revision() > last_entered; });
    std::ranges::sort(queue.keys, {}, &mvccpb::KeyValue::create_revision);
    if (!queue.keys.empty()) queues.all.push_back(std::move(queue));
  }
  return queues;
}

}  // namespace stele::status
