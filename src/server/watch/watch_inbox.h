// What other threads tell the WatchHub, in one order. Because a publication enters before its
// writers are answered, a watch created after an answered write finds itself behind that write.
//
// Thread-safe. Held by shared_ptr: callbacks given to transports may outlive the hub.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "absl/status/status.h"
#include "proto/rpc.pb.h"
#include "src/server/rpc/call.h"
#include "src/server/watch/watcher.h"
#include "src/storage/mvcc/state_machine.h"

namespace stele::server {

class WatcherTable;

// Everything up to the view's revision is applied. `batches` are all revisions since the last
// publication, or nothing after an overflow: watchers then read the missing ones from history.
struct Publication {
  std::vector<storage::EventBatch> batches;
  std::shared_ptr<const storage::ReadView> view;
};
// Publications while nobody listened: only what the last of them said is left.
struct UnheardRevisions {
  std::int64_t current_revision = 0;
  std::int64_t compact_revision = 0;
};
// The store was replaced by a snapshot.
struct StoreReset {
  std::int64_t current_revision = 0;
};
struct StreamOpened {
  WatchStreamId stream;
  std::shared_ptr<Call> call;
  bool require_leader;
};
struct CreateAsked {
  WatchStreamId stream;
  etcdserverpb::WatchCreateRequest request;
  Call::CallerPtr caller = nullptr;  // who watches; null: nobody had to say
  std::string refusal = {};          // not empty: the watch must not begin
};
// Users or roles are not what they were.
struct AuthChanged {
  std::vector<std::string> logged_out;  // see WatchHub::OnAuthChanged
  std::uint64_t revision = 0;
};
struct CancelAsked {
  WatchStreamId stream;
  WatchId watch;
};
struct ProgressAsked {
  WatchStreamId stream;
  std::shared_ptr<std::atomic<bool>> waits;  // cleared when this is handled; may be null
};
// No more requests will come.
struct StreamHalfClosed {
  WatchStreamId stream;
};
struct StreamClosed {
  WatchStreamId stream;
  absl::Status status;
};
// The transport took what was queued.
struct StreamDrained {
  WatchStreamId stream;
};
struct LeaderKnown {
  bool known;
  absl::Status refusal = {};
};
// Runs on the hub's thread.
struct TableAsked {
  std::function<void(const WatcherTable& table, std::int64_t published_revision)> read;
};
// Every stream ends with this status, now and from now on.
struct AllStreamsEnded {
  absl::Status status;
};

using WatchInput =
    std::variant<Publication, UnheardRevisions, StoreReset, StreamOpened, CreateAsked, CancelAsked,
                 ProgressAsked, StreamClosed, StreamDrained, LeaderKnown, AllStreamsEnded,
                 AuthChanged, StreamHalfClosed, TableAsked>;

class WatchInbox {
 public:
  // `wake` is called, by any thread, when the inbox turns from empty to not empty. It must return
  // quickly and must not call the inbox or the hub. Events of more than `event_bytes_max` waiting
  // make later publications arrive without their batches. `pending_events` (until Close) grows with
  // every event that is posted; whoever handles it takes it off again.
  WatchInbox(std::function<void()> wake, std::size_t event_bytes_max,
             std::atomic<std::int64_t>* pending_events);

  void Post(WatchInput input);
  // Post of a publication, with the bound on waiting events. While nobody listens it neither wakes
  // the hub nor keeps the events.
  void PostPublication(Publication publication);
  // The hub has no stream. Somebody listens again as soon as a stream that opens is posted.
  void NobodyListens();

  // Moves everything that waits into `inputs`, which must be empty.
  void TakeAll(std::vector<WatchInput>* inputs);
  bool Empty() const;
  // Later posts are dropped; `wake` is not called any more once this returned.
  void Close();

 private:
  void PostLocked(WatchInput input);

  const std::size_t event_bytes_max_;
  std::atomic<std::int64_t>* const pending_events_;
  mutable std::mutex mutex_;
  std::function<void()> wake_;               // guarded by mutex_
  std::vector<WatchInput> inputs_;           // guarded by mutex_
  std::size_t event_bytes_ = 0;              // guarded by mutex_
  bool listened_ = true;                     // guarded by mutex_
  std::optional<UnheardRevisions> unheard_;  // behind inputs_; guarded by mutex_
  bool closed_ = false;                      // guarded by mutex_
};

}  // namespace stele::server
