// The part of WatchHub that delivers revisions which are too large to hold in memory as events
// (docs/internals/watch_and_lease.md, "Large revisions").
#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "src/server/rpc/gateway_mark.h"
#include "src/server/watch/watch_hub.h"

namespace stele::server {
namespace {

// An upper bound of the header, the watch id and the fragment flag of a response.
constexpr std::size_t kLeadBytesMax = 64;

EventSelection SelectionOf(const Watcher& watcher) {
  return {.revision = watcher.next_revision,
          .range = watcher.range,
          .prev_kv = watcher.prev_kv,
          .no_put = watcher.no_put,
          .no_delete = watcher.no_delete};
}

bool Overlaps(const KeyRange& range, const storage::KeyBounds& bounds) {
  return range.key >= bounds.first ? range.key <= bounds.last : range.Contains(bounds.first);
}

absl::Status TooLargeError(std::int64_t revision) {
  return absl::ResourceExhaustedError(absl::StrCat(
      "stele: the events of revision ", revision,
      " do not fit into one response (--stele-large-response-bytes); watch with fragment enabled, "
      "or read the range again and watch from its revision"));
}

}  // namespace

// Synced watchers that the revision may concern read it from history.
void WatchHub::DeferToHistory(const storage::EventBatch& batch, const View& view) {
  published_revision_ = batch.revision;
  for (WatchStream* stream : table_.Streams()) {
    for (const auto& [id, watcher] : stream->watchers) {
      if (watcher->state != Watcher::State::kSynced) continue;
      if (watcher->next_revision > batch.revision) continue;
      if (batch.bounds != nullptr && !Overlaps(watcher->range, *batch.bounds)) continue;
      watcher->next_revision = batch.revision;
      KeepViewsFor(watcher.get(), view);
      table_.MoveToUnsynced(watcher.get());
    }
  }
}

bool WatchHub::FeedLargeRevision(Watcher* watcher, HistoryPass* pass) {
  if (watcher->fragment) {
    const std::size_t chunk_bytes =
        std::max(options_.max_fragment_bytes, kLeadBytesMax) - kLeadBytesMax;
    watcher->stream->fragmented = std::make_unique<FragmentedRevision>(FragmentedRevision{
        watcher, LargeRevision(SelectionOf(*watcher), chunk_bytes, options_.memory.get())});
    FeedFragments(watcher->stream, pass);
    return true;
  }
  // One response is built at a time. A watcher that waits for another one gives its turn to that.
  if (whole_revision_ == nullptr) {
    whole_revision_ = std::make_unique<LargeRevision>(SelectionOf(*watcher),
                                                      options_.response_bytes, large_memory_.get());
    whole_revision_read_at_ = surroundings_.now();
  }
  return FeedWholeRevision(pass);
}

bool WatchHub::FeedFragments(WatchStream* stream, HistoryPass* pass) {
  Watcher* watcher = stream->fragmented->watcher;
  LargeRevision& events = stream->fragmented->events;
  const storage::ReadView& view = pass->ViewFor(*watcher);
  if (view.current_revision() < watcher->next_revision) return false;
  if (watcher->next_revision < view.compact_revision()) {
    CancelCompacted(watcher, view.compact_revision());
    return true;
  }
  pass->AddBytesRead(options_.slice_bytes);
  if (absl::Status status = events.ReadSlice(view, options_.slice_bytes); !status.ok()) {
    CancelWithReason(watcher, status);
    return true;
  }
  // The newest chunk waits until it is known whether it is the last, which has no fragment flag.
  std::deque<LargeRevision::Chunk>& chunks = events.chunks();
  while (chunks.size() > (events.done() ? 0 : 1)) {
    WriteChunks(watcher, {&chunks.front(), 1}, /*is_fragment=*/chunks.size() > 1);
    chunks.pop_front();
  }
  if (events.done()) {
    EndFragments(stream);
    MovePastLargeRevision(watcher);
  }
  return true;
}

void WatchHub::EndFragments(WatchStream* stream) {
  const std::unique_ptr<FragmentedRevision> ended = std::move(stream->fragmented);
  for (const std::vector<Call::Bytes>& response : ended->deferred) {
    stream->queued_bytes += TotalSize(response);
    stream->call->Write(response);
  }
  if (!stream->congested) stream->control_bytes = 0;
}

bool WatchHub::FeedWholeRevision(HistoryPass* pass) {
  const std::int64_t revision = whole_revision_->selection().revision;
  const storage::ReadView& view = pass->ViewFor(revision, kept_views_.lock().get());
  if (view.current_revision() < revision) return false;
  if (revision < view.compact_revision()) {
    whole_revision_.reset();  // FeedHistory cancels its watchers
    return true;
  }
  const absl::Time now = surroundings_.now();
  if (large_memory_->bytes() > options_.large_response_bytes) {
    // Earlier responses are still being sent.
    if (now - whole_revision_read_at_ < options_.large_response_timeout) return false;
    FinishWholeRevision(absl::ResourceExhaustedError(absl::StrCat(
        "stele: the events of revision ", revision,
        " have no room, because other clients do not read theirs; `stele watchers` lists those. "
        "Watch again from that revision, with fragment enabled")));
    return true;
  }
  whole_revision_read_at_ = now;
  const AnswerMemory* const memory = options_.memory.get();
  if (memory != nullptr && memory->is_reading && whole_revision_->bytes() >= memory->limit()) {
    return false;
  }
  pass->AddBytesRead(options_.slice_bytes);
  absl::Status status = whole_revision_->ReadSlice(view, options_.slice_bytes);
  const std::size_t bytes_max =
      std::min(options_.large_response_bytes, kMessageBytesMax - kLeadBytesMax);
  if (status.ok() && whole_revision_->bytes() > bytes_max) status = TooLargeError(revision);
  if (!status.ok() || whole_revision_->done()) FinishWholeRevision(status);
  return true;
}

// Sends the response to all watchers that wait for it, or cancels them with `status`.
void WatchHub::FinishWholeRevision(const absl::Status& status) {
  const std::unique_ptr<LargeRevision> whole = std::move(whole_revision_);
  const std::vector<LargeRevision::Chunk> chunks(whole->chunks().begin(), whole->chunks().end());
  std::vector<Watcher*> waiting;
  for (WatchStream* stream : table_.Streams()) {
    for (Watcher* watcher : stream->unsynced) {
      if (watcher->fragment || watcher->next_revision != whole->selection().revision) continue;
      if (SelectionOf(*watcher) == whole->selection()) waiting.push_back(watcher);
    }
  }
  for (Watcher* watcher : waiting) {
    if (!status.ok()) {
      CancelWithReason(watcher, status);
    } else if (whole->bytes() >
               ResponseBudget(*watcher->stream->call, options_.large_response_bytes)) {
      CancelWithReason(watcher, TooLargeError(whole->selection().revision));
    } else if (HasRoom(watcher->stream)) {
      if (!chunks.empty()) WriteChunks(watcher, chunks, /*is_fragment=*/false);
      MovePastLargeRevision(watcher);
    }
  }
}

// Writes one response of the revision at the watcher's cursor.
void WatchHub::WriteChunks(Watcher* watcher, std::span<const LargeRevision::Chunk> chunks,
                           bool is_fragment) {
  std::vector<Call::Bytes> parts = {HeaderOf(watcher->next_revision)};
  if (watcher->id_field != nullptr) parts.push_back(watcher->id_field);
  if (is_fragment) parts.push_back(FragmentField());
  for (const LargeRevision::Chunk& chunk : chunks) {
    parts.push_back(chunk.wire);
    counters_.events_sent += static_cast<std::int64_t>(chunk.events);
  }
  watcher->idle = false;
  if (!is_fragment) watcher->resume_revision = watcher->next_revision + 1;
  watcher->stream->queued_bytes += TotalSize(parts);
  watcher->stream->call->Write(parts);
}

void WatchHub::MovePastLargeRevision(Watcher* watcher) {
  watcher->at_large_revision = false;
  if (++watcher->next_revision == published_revision_ + 1) table_.MoveToSynced(watcher);
}

}  // namespace stele::server
