// The part of WatchHub that hands events to streams: live, and from history.
#include <algorithm>
#include <utility>

#include "absl/cleanup/cleanup.h"
#include "src/raft/check.h"
#include "src/server/runtime/mutation.h"
#include "src/server/watch/watch_hub.h"

namespace stele::server {
namespace {

// Ids of compacted watches that a stream remembers; a client that never cancels one costs no more.
constexpr std::size_t kCompactedIdsMax = 10'000;

// Between two looks into history while memory is short.
constexpr absl::Duration kTrickle = absl::Milliseconds(500);

// A watcher keeps room for so many parts of its next response.
constexpr std::size_t kPendingKept = 8;

bool Filters(const Watcher& watcher, bool is_delete) {
  if (Planted(Mutation::kFilterIgnored)) return false;
  return is_delete ? watcher.no_delete : watcher.no_put;
}

// Begins a response with the parts before its events; the header is put in later.
void AddLeadParts(const Watcher& watcher, std::vector<Call::Bytes>* parts) {
  parts->push_back(nullptr);
  if (watcher.id_field != nullptr) parts->push_back(watcher.id_field);
}

std::size_t LeadPartCount(const Watcher& watcher) { return watcher.id_field != nullptr ? 2 : 1; }

}  // namespace

void WatchHub::Handle(Publication& publication) {
  const std::shared_ptr<const storage::ReadView> view = std::move(publication.view);
  compact_revision_ = std::max(compact_revision_, view->compact_revision());
  if (const std::shared_ptr<KeptViews> kept = kept_views_.lock()) {
    kept->Add(view, surroundings_.now() + options_.large_response_timeout);
  }
  if (publication.batches.empty()) {
    JumpTo(view->current_revision());
    return;
  }
  const std::int64_t first = publication.batches.front().revision;
  STELE_CHECK(first == published_revision_ + 1);
  STELE_CHECK(publication.batches.back().revision == view->current_revision());

  ++pass_;
  const absl::Time began = surroundings_.now();
  const std::int64_t sent_before = counters_.events_sent;
  MeasurePressure(began);
  std::int64_t revision = published_revision_;
  std::int64_t events = 0;
  storage::RangeBounds previous_left = {.bytes_max = options_.previous_bytes_max};
  for (const storage::EventBatch& batch : publication.batches) {
    ++revision;
    STELE_CHECK(batch.revision == revision);  // no gap: synced watchers rely on it
    if (batch.too_large) {
      FinishLiveEvents(revision - 1);
      DeferToHistory(batch, view);
    }
    events += static_cast<std::int64_t>(batch.events.size());
    for (const storage::Event& event : batch.events) {
      groups_.clear();
      table_.synced().FindCovering(event.kv->key(), &groups_);
      if (groups_.empty()) continue;
      EncodedEvent encoded(&event, view.get(), &previous_left);
      OfferEvent(batch.revision, &encoded, view);
    }
  }
  FinishLiveEvents(view->current_revision());
  counters_.pending_events -= events;
  publication.batches.clear();
  ObserveEventPass(began, sent_before);
}

void WatchHub::ObserveEventPass(absl::Time began, std::int64_t sent_before) {
  const std::int64_t sent = counters_.events_sent - sent_before;
  if (sent == 0) return;
  const double seconds = absl::ToDoubleSeconds(surroundings_.now() - began);
  counters_.event_pass_seconds.Observe(seconds);
  counters_.event_seconds.Observe(seconds / static_cast<double>(sent));
}

// Writes what OfferEvent has collected, which is everything up to `revision`.
void WatchHub::FinishLiveEvents(std::int64_t revision) {
  published_revision_ = revision;
  for (Watcher* watcher : touched_) WritePending(watcher, published_revision_);
  touched_.clear();
  for (Watcher* watcher : lagging_) {
    watcher->lagging = false;
    table_.MoveToUnsynced(watcher);
  }
  lagging_.clear();
}

// Gives one live event to the synced watchers in groups_.
void WatchHub::OfferEvent(std::int64_t revision, EncodedEvent* event, const View& view) {
  for (const KeyRangeMap::Group* group : groups_) {
    for (Watcher* watcher : *group) {
      const bool asked_for_later = revision < watcher->next_revision;
      if (asked_for_later && !Planted(Mutation::kFutureWatchSeesAll)) continue;
      if (watcher->lagging || Filters(*watcher, event->IsDelete())) continue;
      const Call::Bytes& wire = event->Wire(watcher->prev_kv);
      wire != nullptr ? AddPending(watcher, revision, wire) : FallBack(watcher, view);
    }
  }
}

void WatchHub::KeepViewsFor(Watcher* watcher, const View& view) {
  watcher->kept_views = kept_views_.lock();
  if (watcher->kept_views != nullptr) return;
  kept_views_ = watcher->kept_views = std::make_shared<KeptViews>();
  watcher->kept_views->Add(view, surroundings_.now() + options_.large_response_timeout);
}

// An event's previous value could not be read here. The way through history reads it in slices, or
// tells the client of the error.
void WatchHub::FallBack(Watcher* watcher, const View& view) {
  KeepViewsFor(watcher, view);
  watcher->next_revision = std::max(watcher->next_revision, published_revision_ + 1);
  if (!watcher->pending.empty()) {
    watcher->pending.clear();
    watcher->pending_bytes = 0;
    watcher->next_revision = watcher->pending_first_revision;
  }
  watcher->lagging = true;
  lagging_.push_back(watcher);
}

void WatchHub::AddPending(Watcher* watcher, std::int64_t revision, const Call::Bytes& wire) {
  // A response ends only between revisions.
  const bool may_end =
      watcher->pending_last_revision < revision || Planted(Mutation::kRevisionSplit);
  if (watcher->pending_bytes > options_.response_bytes && may_end) {
    WritePending(watcher, watcher->pending_last_revision);
    if (watcher->lagging) return;
  }
  if (watcher->pending.empty()) {
    AddLeadParts(*watcher, &watcher->pending);
    watcher->pending_first_revision = revision;
    touched_.push_back(watcher);
  }
  watcher->pending.push_back(wire);
  watcher->pending_bytes += wire->size();
  watcher->pending_last_revision = revision;
}

// Writes what is pending as a response that covers everything up to `covered_revision`, or leaves
// the cursor in front of it if the stream is full.
void WatchHub::WritePending(Watcher* watcher, std::int64_t covered_revision) {
  if (watcher->pending.empty()) return;
  const std::size_t bytes = std::exchange(watcher->pending_bytes, 0);
  if (!HasRoom(watcher->stream)) {
    watcher->pending.clear();
    if (Planted(Mutation::kSlowWatcherForgets)) return;
    watcher->next_revision = watcher->pending_first_revision;
    if (Planted(Mutation::kCursorFallsBack)) --watcher->next_revision;
    watcher->lagging = true;
    lagging_.push_back(watcher);
    return;
  }
  watcher->pending.front() = HeaderOf(covered_revision);
  WriteEvents(watcher, watcher->pending, bytes);
  watcher->resume_revision = watcher->pending_last_revision + 1;
  watcher->pending.clear();
  if (watcher->pending.capacity() > kPendingKept) watcher->pending.shrink_to_fit();
  watcher->next_revision = covered_revision + 1;
}

// While memory is short, one pass in a while, so that nobody waits for ever.
bool WatchHub::MayReadHistory() {
  memory_was_short_ = false;
  if (options_.memory == nullptr || !options_.memory->IsShort()) return true;
  const absl::Time now = surroundings_.now();
  memory_was_short_ = options_.memory->IsFull() || now - history_read_at_ < kTrickle;
  if (!memory_was_short_) history_read_at_ = now;
  return !memory_was_short_;
}

bool WatchHub::CatchUp() {
  view_was_stale_ = false;
  if (!table_.HasAnyToFeed()) {
    if (counters_.slow_watchers == 0) counters_.lag = 0;
    whole_revision_.reset();
    return false;
  }
  if (!MayReadHistory()) return false;
  ++pass_;
  HistoryPass pass(
      surroundings_.view(),
      {.slice_bytes = options_.slice_bytes, .slice_revisions = options_.slice_revisions},
      options_.memory.get());
  const absl::Time began = surroundings_.now();
  const std::int64_t sent_before = counters_.events_sent;
  bool any = false;
  std::int64_t lag = 0;
  for (std::size_t turn = 0; turn < options_.pass_watchers && table_.HasAnyToFeed(); ++turn) {
    // History that concerns nobody takes time, too, and live events wait. But what was read for one
    // is given to all who want it: the next pass would read it again.
    const bool may_read = pass.bytes_read() < options_.pass_bytes &&
                          (turn == 0 || surroundings_.now() - began < options_.pass_time);
    const Watcher& first = table_.FirstToFeed();
    const bool is_large = first.at_large_revision || first.stream->fragmented != nullptr;
    if (!may_read && (is_large || !pass.HasRead(first))) break;
    Watcher* watcher = table_.NextToFeed();
    lag = std::max(lag, published_revision_ + 1 - watcher->next_revision);
    if (FeedHistory(watcher, &pass)) any = true;
  }
  counters_.lag = lag;
  ObserveEventPass(began, sent_before);
  view_was_stale_ = !any && table_.HasAnyToFeed();
  return any;
}

// Returns whether anything changed for the watcher.
bool WatchHub::FeedHistory(Watcher* watcher, HistoryPass* pass) {
  if (!HasQueueRoom(watcher->stream)) return true;  // its stream has left the list
  if (watcher->stream->fragmented != nullptr) return FeedFragments(watcher->stream, pass);
  std::int64_t compacted = pass->ViewFor(*watcher).compact_revision();
  if (watcher->kept_views == nullptr) compacted = std::max(compacted, compact_revision_);
  if (Planted(Mutation::kCompactedWatcherSkips)) {
    watcher->next_revision = std::max(watcher->next_revision, compacted);
  }
  if (watcher->next_revision < compacted) {
    CancelCompacted(watcher, compacted);
    return true;
  }
  if (watcher->at_large_revision) return FeedLargeRevision(watcher, pass);
  const HistorySlice& slice = pass->Read(*watcher);
  if (!slice.status.ok()) {
    // The store could not be read. The client must know that its watch is over.
    CancelWithReason(watcher, slice.status);
    return true;
  }
  // A view may be ahead of what was published. Such events come live in a moment; leaving them
  // out here keeps one rule for both states: nobody is told more than the published revision.
  const std::int64_t end = std::min(slice.next, published_revision_ + 1);
  if (end <= watcher->next_revision) {
    watcher->at_large_revision = slice.next_is_large && slice.next == watcher->next_revision;
    return watcher->at_large_revision;
  }
  if (!WriteSlice(watcher, slice, end)) return true;
  if (watcher->next_revision == published_revision_ + 1) table_.MoveToSynced(watcher);
  return true;
}

// Writes the slice's events below revision `end` in responses of a bounded size and moves the
// cursor behind each; returns false if the stream is full before the end.
bool WatchHub::WriteSlice(Watcher* watcher, const HistorySlice& slice, std::int64_t end) {
  std::vector<Call::Bytes> parts;
  AddLeadParts(*watcher, &parts);
  const std::size_t lead_parts = parts.size();
  std::size_t bytes = 0;
  std::int64_t last_event = 0;
  for (const HistorySlice::Revision& revision : slice.revisions) {
    if (revision.revision >= end) break;
    if (bytes > options_.response_bytes) {
      if (!HasRoom(watcher->stream)) return false;
      parts.front() = HeaderOf(revision.revision - 1);
      WriteEvents(watcher, parts, bytes);
      watcher->resume_revision = last_event + 1;
      parts.resize(lead_parts);
      watcher->next_revision = revision.revision;
      bytes = 0;
    }
    for (const HistorySlice::Element& event : revision.events) {
      if (Filters(*watcher, event.is_delete)) continue;
      parts.push_back(event.wire);
      bytes += event.wire->size();
      last_event = revision.revision;
    }
  }
  if (parts.size() > lead_parts) {
    if (!HasRoom(watcher->stream)) return false;
    parts.front() = HeaderOf(end - 1);
    WriteEvents(watcher, parts, bytes);
    watcher->resume_revision = last_event + 1;
  }
  watcher->next_revision = end;
  return true;
}

void WatchHub::CancelCompacted(Watcher* watcher, std::int64_t compact_revision) {
  WatchStream* stream = watcher->stream;
  const WatchId id = watcher->id;
  RemoveWatcher(watcher);
  if (stream->compacted_ids.size() < kCompactedIdsMax) stream->compacted_ids.insert(id);
  WriteControl(stream, 0, {.watch_id = id, .canceled = true, .compact_revision = compact_revision});
}

void WatchHub::CancelWithReason(Watcher* watcher, const absl::Status& reason) {
  WatchStream* stream = watcher->stream;
  const WatchId id = watcher->id;
  RemoveWatcher(watcher);
  WriteControl(stream, published_revision_,
               {.watch_id = id, .canceled = true, .cancel_reason = reason.message()});
}

const Call::Bytes& WatchHub::HeaderOf(std::int64_t revision) {
  const std::uint64_t term = surroundings_.raft_term();
  if (header_ == nullptr || header_revision_ != revision || header_term_ != term) {
    header_ = EncodeHeader(options_.ids, revision, term);
    header_revision_ = revision;
    header_term_ = term;
  }
  return header_;
}

// Whether a response may be written to the stream now.
bool WatchHub::HasRoom(WatchStream* stream) {
  return stream->fragmented == nullptr && HasQueueRoom(stream);
}

// Whether the stream may be given more. If not it is congested from here on, until it reports that
// it drained.
bool WatchHub::HasQueueRoom(WatchStream* stream) {
  if (stream->congested) return false;
  if (stream->measured_pass != pass_) {
    stream->measured_pass = pass_;
    stream->queued_bytes = stream->call->queued_bytes();
  }
  if (stream->queued_bytes <= QueueLimit(*stream)) return true;
  table_.SetCongested(stream, true);
  stream->call->NotifyDrained(options_.stream_bytes_max / 2, [inbox = inbox_, id = stream->id] {
    inbox->Post(StreamDrained{id});
  });
  return false;
}

void WatchHub::WriteEvents(Watcher* watcher, const std::vector<Call::Bytes>& parts,
                           std::size_t bytes) {
  const std::size_t lead_parts = LeadPartCount(*watcher);
  WatchStream* stream = watcher->stream;
  watcher->idle = false;
  CountWritten(stream, bytes);
  stream->queued_bytes += bytes;
  counters_.events_sent.fetch_add(static_cast<std::int64_t>(parts.size() - lead_parts),
                                  std::memory_order_relaxed);
  if (!watcher->fragment) {
    stream->call->Write(parts);
    return;
  }
  for (const std::vector<Call::Bytes>& fragment :
       SplitIntoFragments(parts, lead_parts, options_.max_fragment_bytes)) {
    stream->call->Write(fragment);
  }
}

// Writes an answer that has no events. Answers do not wait for room, because they are small; a
// client that keeps asking without reading loses its stream.
void WatchHub::WriteControl(WatchStream* stream, std::int64_t header_revision,
                            const ControlAnswer& answer) {
  const absl::Cleanup observe = [this, began = surroundings_.now()] {
    counters_.control_seconds.Observe(surroundings_.now() - began);
  };
  std::vector<Call::Bytes> parts = EncodeControl(HeaderOf(header_revision), answer);
  const std::size_t bytes = TotalSize(parts);
  if (!HasRoom(stream)) {
    stream->control_bytes += bytes;
    if (stream->control_bytes > options_.control_bytes_max) {
      stream->control_bytes = 0;
      options_.hits->Note(Limit::kUnreadWatch);
      const absl::Status status =
          absl::ResourceExhaustedError("etcdserver: watch stream is not being read");
      stream->call->Finish(status);
      inbox_->Post(StreamClosed{stream->id, status});
      return;
    }
  }
  if (stream->fragmented != nullptr) {
    stream->fragmented->deferred.push_back(std::move(parts));
    return;
  }
  stream->queued_bytes += bytes;
  stream->call->Write(parts);
}

}  // namespace stele::server
