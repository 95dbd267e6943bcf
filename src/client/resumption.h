// How a follower of keys notices that the store was restored. Internal to src/client.
//
// A watch resumes behind its last revision. A restored store may not have reached that revision, or
// may have reached it by other changes, and the watch would then miss events without an error.
#pragma once

#include <cstdint>
#include <map>
#include <string>

#include "src/client/boot_time.h"
#include "src/client/watcher.h"

namespace stele::client {

// Like Watcher::Next, but Unavailable once the watch has lost its connection.
absl::StatusOr<etcdserverpb::WatchResponse> NextOnSameConnection(Watcher& watcher,
                                                                 const TimeLimit& limit);

bool IsSameVersion(const mvccpb::KeyValue& one, const mvccpb::KeyValue& other);

// Whether the range had exactly these pairs at the revision, so that a watch can go on behind it.
absl::StatusOr<bool> CanResume(Client& client, const KeyRange& range, int64_t revision,
                               const std::map<std::string, mvccpb::KeyValue>& pairs,
                               CallOptions options = {});

// Whether the call failed because no member could serve it at the moment.
bool IsOutage(const absl::Status& status);

}  // namespace stele::client
