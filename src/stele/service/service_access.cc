#include "src/stele/service/service_access.h"

#include <utility>

#include "src/command/discovery/service.h"
#include "src/stele/config/visible_keys.h"

namespace stele::service {

std::string NarrowServicePrefix(const client::Caller& caller, const std::string& domain,
                                const std::string& service) {
  const std::string own_key = ServicePrefix(domain) + service;
  const auto request = client::GetOf(client::KeyRange::Prefix(own_key), {.count_only = true});
  return caller.client->Range(request, caller.options).ok() ? own_key : own_key + "/";
}

absl::StatusOr<VisibleKeys> ReadVisible(const client::Caller& caller, const std::string& prefix,
                                        std::int64_t revision, bool keys_only) {
  Changes keys = {.is_snapshot = true};
  const auto visible =
      client::ScanVisible(caller, prefix, revision, keys_only, [&keys](mvccpb::KeyValue& kv) {
        keys.entries.push_back({kv.key(), std::move(*kv.mutable_value()), kv.mod_revision(),
                                kv.version(), kv.lease()});
      });
  if (!visible.ok()) return visible.status();
  keys.revision = visible->revision;
  return VisibleKeys{std::move(keys), visible->ranges, visible->is_whole};
}

}  // namespace stele::service
