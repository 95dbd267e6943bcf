#include "src/client/resumption.h"

#include <algorithm>

#include "src/client/retry.h"

namespace stele::client {

absl::StatusOr<etcdserverpb::WatchResponse> NextOnSameConnection(Watcher& watcher,
                                                                 const TimeLimit& limit) {
  while (true) {
    auto response = watcher.Next(absl::Now() + std::min(limit.Left(), absl::Seconds(1)));
    if (watcher.reopened_count() > 0 && !watcher.cancelled()) {
      return absl::UnavailableError("the watch has lost its connection");
    }
    if (!absl::IsDeadlineExceeded(response.status()) || limit.IsOver()) return response;
  }
}

bool IsSameVersion(const mvccpb::KeyValue& one, const mvccpb::KeyValue& other) {
  return one.key() == other.key() && one.mod_revision() == other.mod_revision() &&
         one.lease() == other.lease() && one.value() == other.value();
}

absl::StatusOr<bool> CanResume(Client& client, const KeyRange& range, int64_t revision,
                               const std::map<std::string, mvccpb::KeyValue>& pairs,
                               CallOptions options) {
  auto request = GetOf(range, {.limit = 1000, .revision = revision});
  for (auto expected = pairs.begin();;) {
    const auto page = client.Range(request, options);
    if (absl::IsOutOfRange(page.status())) return false;
    if (!page.ok()) return page.status();
    for (const mvccpb::KeyValue& kv : page->kvs()) {
      if (expected == pairs.end() || !IsSameVersion(kv, expected->second)) return false;
      ++expected;
    }
    if (!page->more() || page->kvs().empty()) return expected == pairs.end();
    request.set_key(page->kvs().rbegin()->key() + '\0');
  }
}

bool IsOutage(const absl::Status& status) {
  return MayReopenStream(status) || absl::IsDeadlineExceeded(status);
}

}  // namespace stele::client
