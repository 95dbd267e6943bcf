#include "src/stele/console/access_calls.h"

#include <set>
#include <string>
#include <vector>

#include "src/base/status_macros.h"
#include "src/command/own_grants.h"

namespace stele::console {

Answer ReadAccess(const client::Caller& caller) {
  constexpr int kKeysOfRange = 20;
  Json answer = {{"is_restricted", false}, {"prefixes", Json::array()}, {"keys", Json::array()}};
  if (cli::OwnUser(caller).empty()) return answer;
  // Some releases of etcd tell only the root role, and only if authentication is on.
  const auto auth = caller.client->AuthStatus(caller.options);
  if (auth.ok() && !auth->enabled()) return answer;
  STELE_TRY_ASSIGN(const std::vector<client::KeyRange> ranges, cli::ReadableRanges(caller));
  std::vector<std::string> prefixes;
  std::set<std::string> keys;
  for (const client::KeyRange& range : ranges) {
    const client::KeyRange all = client::KeyRange::All();
    if (range.key <= all.key && range.end == all.end) return answer;
    if (range.end.empty()) {
      keys.insert(range.key);
    } else if (range.end == client::PrefixRangeEnd(range.key)) {
      if (prefixes.empty() || !range.key.starts_with(prefixes.back())) {
        prefixes.push_back(range.key);
      }
    } else {
      STELE_TRY_ASSIGN(
          const auto read,
          caller.client->Range(client::GetOf(range, {.limit = kKeysOfRange, .keys_only = true}),
                               caller.options));
      for (const mvccpb::KeyValue& kv : read.kvs()) keys.insert(kv.key());
    }
  }
  answer["is_restricted"] = true;
  for (const std::string& prefix : prefixes) {
    answer["prefixes"].push_back(Encoded(prefix));
    std::erase_if(keys, [&prefix](const std::string& key) { return key.starts_with(prefix); });
  }
  for (const std::string& key : keys) answer["keys"].push_back(Encoded(key));
  return answer;
}

}  // namespace stele::console
