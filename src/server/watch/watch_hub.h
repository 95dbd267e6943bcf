// Feeds every watcher of this node its events: in order, once, whole revisions, none left out.
//
// Two states, one cursor (docs/internals/watch_and_lease.md): a synced watcher gets events as they
// are published; one that cannot keep up, or starts in the past, is unsynced and reads the history
// from its cursor in bounded slices until it has caught up. The cursor moves only when events were
// handed to Call::Write.
//
// Threads: Publish and Reset belong to the thread that applies, the rest of the inputs may come
// from any thread; all of them only enter the inbox, in one order. RunOnce and IdleTime belong to
// the thread that owns the hub. Before the hub is destroyed, EndAllStreams and RunOnce finish the
// calls; the destructor must not run while another thread is in a call.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <limits>
#include <map>
#include <memory>
#include <span>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/container/btree_set.h"
#include "absl/status/status.h"
#include "absl/time/time.h"
#include "proto/rpc.pb.h"
#include "src/server/metrics/limit_hits.h"
#include "src/server/rpc/answer_memory.h"
#include "src/server/rpc/call.h"
#include "src/server/runtime/pump.h"
#include "src/server/watch/history_pass.h"
#include "src/server/watch/watch_inbox.h"
#include "src/server/watch/watch_response.h"
#include "src/server/watch/watcher_table.h"
#include "src/storage/mvcc/state_machine.h"

namespace stele::server {

struct WatchOptions {
  HeaderIds ids;
  // The store's current revision when the hub is made.
  std::int64_t current_revision = 1;

  // A stream with more than this queued is fed no further until half of it is drained.
  std::size_t stream_bytes_max = std::size_t{4} << 20U;
  // Whether the hub measures how fast streams are read, and sets WatchCounters::write_delay_ms.
  bool slows_writers = false;
  // A stream that is then found to be fast may queue up to this much of live events.
  std::size_t fast_stream_bytes_max = 0;
  // A full stream is still answered (created, canceled), but a client that asks for more than this
  // without reading loses its stream.
  std::size_t control_bytes_max = std::size_t{1} << 20U;
  // Events waiting in the inbox beyond this are dropped and read from history instead.
  std::size_t inbox_bytes_max = std::size_t{64} << 20U;
  // The previous values that are read for one publication. Beyond this, the watchers that want them
  // go on from history.
  std::size_t previous_bytes_max = std::size_t{8} << 20U;
  // Revisions are put together into one response until it is about this large.
  std::size_t response_bytes = std::size_t{1} << 20U;
  // A response to a watch that allows fragments is split above this: the largest request plus
  // 512 KiB.
  std::size_t max_fragment_bytes = std::size_t{2} << 20U;
  // The memory of responses that hold a whole large revision, because their watches do not allow
  // fragments. A watch whose response alone is larger is canceled.
  std::size_t large_response_bytes = kMessageBytesMax;
  // So is one that has waited this long for other clients to read theirs. KeptViews last as long.
  absl::Duration large_response_timeout = absl::Minutes(1);

  // One slice of history for one watcher, and one pass for many.
  std::size_t slice_bytes = std::size_t{512} << 10U;
  std::size_t slice_revisions = 1000;
  std::size_t pass_bytes = std::size_t{1} << 20U;
  std::size_t pass_watchers = 256;
  absl::Duration pass_time = absl::Milliseconds(5);
  // Inputs taken in one pass.
  std::size_t pass_inputs = 128;

  // The most watches of a stream.
  std::size_t stream_watches_max = std::numeric_limits<std::size_t>::max();
  // Of all streams, the most that is kept.
  std::size_t watcher_bytes_max = std::numeric_limits<std::size_t>::max();
  // Beyond this, a stream with at least an even share of the watches gets no more than 16.
  std::size_t scarce_watcher_bytes = std::numeric_limits<std::size_t>::max();
  // Of all streams, the most that is kept of ranges with keys of a kilobyte and more.
  std::size_t long_range_bytes_max = std::size_t{64} << 20U;
  // Counts the history that streams have not taken. While it is short, little history is read. May
  // be null.
  std::shared_ptr<AnswerMemory> memory;
  std::shared_ptr<LimitHits> hits = std::make_shared<LimitHits>();

  // Between two progress notifications of an idle watcher; up to a tenth is added at random.
  absl::Duration progress_interval = absl::Minutes(10);
};

// The world around the hub. The functions must outlive it and are called by its thread, but for
// `wake`.
struct WatchSurroundings {
  // The newest state; not older than what was published.
  std::function<std::shared_ptr<const storage::ReadView>()> view;
  std::function<std::uint64_t()> raft_term;
  std::function<absl::Time()> now;
  std::function<double()> random;  // in [0, 1)
  // RunOnce has something to do. Called by any thread; must not call the hub.
  std::function<void()> wake;
};

class WatchHub : public Pump {
 public:
  WatchHub(const WatchOptions& options, WatchSurroundings surroundings);
  ~WatchHub() override;

  // All revisions after the last publication, ascending, and the view behind them. Called before
  // the writers are answered.
  void Publish(std::vector<storage::EventBatch> batches,
               std::shared_ptr<const storage::ReadView> view);
  // The store was replaced by a snapshot at `current_revision`; watchers go on from their cursors.
  void Reset(std::int64_t current_revision);

  // `require_leader`: the client sent the metadata `hasleader: true`.
  WatchStreamId OpenStream(std::shared_ptr<Call> call, bool require_leader);
  void Create(WatchStreamId stream, etcdserverpb::WatchCreateRequest request,
              Call::CallerPtr caller = nullptr);
  // Answers a request for a watch that must not begin.
  void RefuseCreate(WatchStreamId stream, const absl::Status& why);
  void Cancel(WatchStreamId stream, WatchId watch);
  // Clears `waits` (may be null) before it looks: whoever asks while it is set gets this answer.
  void RequestProgress(WatchStreamId stream, std::shared_ptr<std::atomic<bool>> waits = nullptr);
  // No more requests will come: the stream ends as soon as it has no watch.
  void EndWhenDone(WatchStreamId stream);
  // Ends all watches of the stream and finishes its call. Unknown streams are ignored, so closing
  // twice is harmless.
  void CloseStream(WatchStreamId stream, absl::Status status);
  // Streams that require a leader end, and are refused, while there is none. When a missing leader
  // has been missing for long enough is the caller's decision.
  // While `refusal` is an error, all streams end with it instead.
  void SetLeaderKnown(bool known, absl::Status refusal = {});
  // Users or roles have changed: watches of ranges that their callers may not read any more end.
  // Called before the events behind that change are published. Streams also end if their token
  // is of a user in `logged_out`, and older than the auth revision `revision`. "" is every user.
  void OnAuthChanged(std::vector<std::string> logged_out = {}, std::uint64_t revision = 0);
  // Ends every stream, also those opened later. For shutting down.
  void EndAllStreams(absl::Status status);

  void Ask(TableAsked question) { inbox_->Post(std::move(question)); }

  bool RunOnce() override;
  // Until the next progress notification, or the next look for a view that was too old.
  absl::Duration IdleTime() override;
  BriefWork brief_work() const override { return BriefWork::kReadsStore; }
  // Delivers a few live events to a few watchers.
  bool RunBriefly() override;

  const WatchCounters& counters() const { return counters_; }
  // See WatcherTable.
  void CheckInvariants() const { table_.CheckInvariants(); }

 private:
  using View = std::shared_ptr<const storage::ReadView>;

  void Handle(Publication& publication);
  void Handle(UnheardRevisions& unheard);
  void Handle(StoreReset& reset);
  void Handle(StreamOpened& opened);
  void Handle(CreateAsked& asked);
  void Handle(CancelAsked& asked);
  void Handle(ProgressAsked& asked);
  void Handle(StreamHalfClosed& closed);
  void Handle(StreamClosed& closed);
  void Handle(StreamDrained& drained);
  void Handle(LeaderKnown& leader);
  void Handle(AllStreamsEnded& ended);
  void Handle(AuthChanged& changed);
  void ArmExpiry(WatchStream* stream);
  void EndExpiredStreams();
  bool IsLoggedOut(const WatchStream& stream, const Call::CallerPtr& caller) const;
  void Handle(TableAsked& asked) { asked.read(table_, published_revision_); }

  bool HandleInputs();
  void JumpTo(std::int64_t current_revision);
  void RemoveWatcher(Watcher* watcher);
  void EndStream(WatchStream* stream, const absl::Status& status);
  void EndDoneStreams();
  void ArmProgress(WatchStream* stream, absl::Time now);
  bool TellProgress();
  void TellProgressAfterCompaction();
  bool HasReached(const Watcher& watcher) const;
  bool MayReadHistory();

  // `sent_before` is the count of sent events when the pass began.
  void ObserveEventPass(absl::Time began, std::int64_t sent_before);
  void FinishLiveEvents(std::int64_t revision);
  void OfferEvent(std::int64_t revision, EncodedEvent* event, const View& view);
  void AddPending(Watcher* watcher, std::int64_t revision, const Call::Bytes& wire);
  void FallBack(Watcher* watcher, const View& view);
  void KeepViewsFor(Watcher* watcher, const View& view);
  void WritePending(Watcher* watcher, std::int64_t covered_revision);
  bool CatchUp();
  bool FeedHistory(Watcher* watcher, HistoryPass* pass);
  bool WriteSlice(Watcher* watcher, const HistorySlice& slice, std::int64_t end);
  void CancelCompacted(Watcher* watcher, std::int64_t compact_revision);
  void CancelWithReason(Watcher* watcher, const absl::Status& reason);

  // Large revisions, in watch_hub_large.cc. The Feed functions return whether anything changed.
  void DeferToHistory(const storage::EventBatch& batch, const View& view);
  bool FeedLargeRevision(Watcher* watcher, HistoryPass* pass);
  bool FeedFragments(WatchStream* stream, HistoryPass* pass);
  void EndFragments(WatchStream* stream);
  bool FeedWholeRevision(HistoryPass* pass);
  void FinishWholeRevision(const absl::Status& status);
  void WriteChunks(Watcher* watcher, std::span<const LargeRevision::Chunk> chunks,
                   bool is_fragment);
  void MovePastLargeRevision(Watcher* watcher);

  // In watch_hub_pressure.cc.
  static constexpr absl::Duration kPressureInterval = absl::Milliseconds(100);
  void CountWritten(WatchStream* stream, std::size_t bytes);
  std::size_t QueueLimit(const WatchStream& stream) const;
  void MeasurePressure(absl::Time now);

  const Call::Bytes& HeaderOf(std::int64_t revision);
  bool HasRoom(WatchStream* stream);
  bool HasQueueRoom(WatchStream* stream);
  void WriteEvents(Watcher* watcher, const std::vector<Call::Bytes>& parts, std::size_t bytes);
  void WriteControl(WatchStream* stream, std::int64_t header_revision, const ControlAnswer& answer);

  const WatchOptions options_;
  const WatchSurroundings surroundings_;
  // The newest state of users and roles by which all watches were judged: on or off, and revision.
  std::pair<bool, std::uint64_t> judged_by_ = {false, 0};
  // By user, the auth revision that has ended the tokens before it.
  std::map<std::string, std::uint64_t> logged_out_at_;
  WatchCounters counters_;
  const std::shared_ptr<WatchInbox> inbox_;
  std::atomic<WatchStreamId> next_stream_{1};

  // Everything below belongs to the hub's thread.
  WatcherTable table_;
  std::vector<WatchInput> inputs_;  // taken from the inbox, handled up to next_input_
  std::size_t next_input_ = 0;
  // All synced watchers were handed everything up to here.
  std::int64_t published_revision_;
  std::int64_t compact_revision_ = -1;
  absl::Status refusal_;
  bool leader_known_ = true;
  absl::Status ended_;  // not ok after EndAllStreams
  absl::btree_set<std::pair<absl::Time, WatchStreamId>> progress_due_;
  absl::btree_set<std::pair<absl::Time, WatchStreamId>> expiries_;
  std::vector<WatchStreamId> done_;  // half closed, and without a watch
  // Nobody could be fed because the view was older than the cursors.
  bool view_was_stale_ = false;
  bool memory_was_short_ = false;
  absl::Time history_read_at_ = absl::InfinitePast();

  // Counts the responses of `large_response_bytes` until their clients have read them.
  const std::shared_ptr<AnswerMemory> large_memory_;
  std::unique_ptr<LargeRevision> whole_revision_;  // the one response being built, or null
  absl::Time whole_revision_read_at_;
  std::weak_ptr<KeptViews> kept_views_;

  RevisionAges revision_ages_;
  std::vector<WatchStreamId> measured_streams_;
  absl::Time pressure_measured_at_ = absl::InfinitePast();

  std::uint64_t pass_ = 0;  // tells whether a stream's queued_bytes is fresh
  Call::Bytes header_;      // for header_revision_ and header_term_
  std::int64_t header_revision_ = 0;
  std::uint64_t header_term_ = 0;

  // Of the publication in hand; kept to spare allocations.
  std::vector<const KeyRangeMap::Group*> groups_;
  std::vector<Watcher*> touched_;
  std::vector<Watcher*> lagging_;
};

}  // namespace stele::server
