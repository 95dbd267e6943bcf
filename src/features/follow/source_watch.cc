#include "src/features/follow/source_watch.h"

#include <string>

#include "src/base/status_macros.h"
#include "src/storage/mvcc/errors.h"

namespace stele::server {

SourceWatch::SourceWatch(const FollowMember& member, std::int64_t from, bool takes_fragments) {
  etcdserverpb::WatchRequest request;
  etcdserverpb::WatchCreateRequest& create = *request.mutable_create_request();
  create.set_key(std::string(1, '\0'));
  create.set_range_end(std::string(1, '\0'));
  create.set_start_revision(from);
  create.set_fragment(takes_fragments);
  stream_ = member.source->Watch(request.SerializeAsString());
}

absl::StatusOr<std::optional<etcdserverpb::WatchResponse>> SourceWatch::Next(
    absl::Duration patience) {
  STELE_TRY_ASSIGN(const std::optional<std::string> message, stream_->Next(patience));
  std::optional<etcdserverpb::WatchResponse> response(std::in_place);
  if (!response->ParseFromString(message.value_or(""))) {
    return absl::InternalError("a malformed response");
  }
  compact_revision_ = response->compact_revision();
  if (compact_revision_ > 0) return storage::CompactedError();
  if (response->canceled()) {
    return absl::UnavailableError("the source has ended the watch: " + response->cancel_reason());
  }
  if (response->events().empty()) response.reset();
  return response;
}

absl::StatusOr<bool> HasEvent(const storage::ReadView& view, const mvccpb::Event& event) {
  etcdserverpb::RangeRequest request;
  request.set_key(event.kv().key());
  request.set_revision(event.kv().mod_revision());
  etcdserverpb::RangeResponse found;
  STELE_TRY(view.Range(request, &found));
  if (event.type() == mvccpb::Event::DELETE) return found.kvs().empty();
  return !found.kvs().empty() && found.kvs(0).SerializeAsString() == event.kv().SerializeAsString();
}

}  // namespace stele::server
