#include "src/client/watch_cursor.h"

#include <algorithm>
#include <utility>

#include "src/client/watch_progress.h"

namespace stele::client {

void WatchCursor::AdvancePast(std::int64_t revision) {
  // A server that answers nonsense must not lead back, nor beyond what a revision can be.
  if (revision < INT64_MAX) next_revision_ = std::max(next_revision_, revision + 1);
}

std::optional<etcdserverpb::WatchResponse> WatchCursor::Take(etcdserverpb::WatchResponse response) {
  if (response.created() && !response.canceled()) {
    // A watch "from now on" begins behind the store's revision at this moment; from here on it can
    // be opened again without a gap.
    if (next_revision_ == 0) AdvancePast(response.header().revision());
    return std::nullopt;
  }
  if (response.canceled()) return response;
  if (fragments_.events_size() > 0 && IsRequestedProgress(response)) return std::nullopt;
  if (response.fragment() || fragments_.events_size() > 0) {
    // MergeFrom appends the events; the header of the parts is the same.
    fragments_.MergeFrom(response);
    if (response.fragment()) return std::nullopt;
    response = std::exchange(fragments_, etcdserverpb::WatchResponse());
    response.set_fragment(false);
  }
  if (response.events().empty()) {
    // A progress notice: everything up to the header's revision has been sent.
    AdvancePast(response.header().revision());
    return response;
  }
  auto& events = *response.mutable_events();
  const auto first_new = std::ranges::find_if(events, [this](const mvccpb::Event& event) {
    return event.kv().mod_revision() >= next_revision_;
  });
  events.erase(events.begin(), first_new);
  if (events.empty()) return std::nullopt;
  AdvancePast(events.rbegin()->kv().mod_revision());
  return response;
}

}  // namespace stele::client
