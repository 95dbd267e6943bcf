#include "src/server/watch/large_revision.h"

#include <memory>
#include <utility>

#include "src/base/status_macros.h"
#include "src/raft/check.h"
#include "src/server/watch/watch_response.h"

namespace stele::server {

LargeRevision::LargeRevision(EventSelection selection, std::size_t chunk_bytes,
                             AnswerMemory* memory)
    : selection_(std::move(selection)), chunk_bytes_(chunk_bytes), memory_(memory) {}

absl::Status LargeRevision::ReadSlice(const storage::ReadView& view, std::size_t slice_bytes) {
  STELE_CHECK(next_sub_.has_value());
  STELE_TRY_ASSIGN(
      const storage::RevisionPart part,
      view.ReadRevisionPart(selection_.range.key, selection_.range.range_end,
                            {selection_.revision, *next_sub_}, selection_.prev_kv, slice_bytes));
  next_sub_ = part.next_sub;
  std::string wire;
  std::size_t events = 0;
  for (const storage::Event& event : part.events) {
    if (event.type == mvccpb::Event::DELETE ? selection_.no_delete : selection_.no_put) continue;
    const Call::Bytes encoded = EncodeEvent(event, event.prev_kv.get());
    if (events != 0 && wire.size() + encoded->size() > chunk_bytes_) {
      AddChunk(std::exchange(wire, {}), std::exchange(events, 0));
    }
    wire += *encoded;
    ++events;
  }
  if (events != 0) AddChunk(std::move(wire), events);
  return absl::OkStatus();
}

void LargeRevision::AddChunk(std::string wire, std::size_t events) {
  wire.shrink_to_fit();
  bytes_ += wire.size();
  chunks_.push_back({memory_ == nullptr ? std::make_shared<const std::string>(std::move(wire))
                                        : memory_->Hold(std::move(wire)),
                     events});
}

}  // namespace stele::server
