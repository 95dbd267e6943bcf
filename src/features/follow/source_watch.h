// A watch of all keys of the source.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>

#include "src/features/follow/follow_member.h"

namespace stele::server {

// A watch's first response may take long, because it has up to 1,000 revisions of the history.
inline constexpr absl::Duration kFirstResponseMax = absl::Seconds(30);

class SourceWatch {
 public:
  // Without fragments, a response may be too large (IsResponseTooLarge).
  SourceWatch(const FollowMember& member, std::int64_t from, bool takes_fragments = true);

  // Returns the next events, nothing after the timeout `patience`, or CompactedError.
  absl::StatusOr<std::optional<etcdserverpb::WatchResponse>> Next(absl::Duration patience);
  // The source's compact revision, once Next has returned CompactedError.
  std::int64_t compact_revision() const { return compact_revision_; }

 private:
  std::unique_ptr<SourceStream> stream_;
  std::int64_t compact_revision_ = 0;
};

// Whether the keys of `view`, at the event's revision, show that event.
absl::StatusOr<bool> HasEvent(const storage::ReadView& view, const mvccpb::Event& event);

}  // namespace stele::server
