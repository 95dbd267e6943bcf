// The requests of one watch stream on their way to the hub: in order, although the guard may take
// its time over whether somebody may watch.
//
// Thread-safe. Kept alive by a guard that has not answered yet.
#pragma once

#include <atomic>
#include <deque>
#include <functional>
#include <memory>
#include <mutex>

#include "proto/rpc.pb.h"
#include "src/server/rpc/call.h"
#include "src/server/rpc/guard.h"
#include "src/server/watch/watch_hub.h"

namespace stele::server {

class WatchRequests : public std::enable_shared_from_this<WatchRequests> {
 public:
  // Hears of every watch that is asked for, and whether it may be. Any thread.
  using Note = std::function<void(const Call&, const etcdserverpb::WatchCreateRequest&,
                                  const absl::Status& outcome)>;

  // Returns the caller that the watch keeps, or why there may be no more watches.
  using Count = std::function<absl::StatusOr<Call::CallerPtr>(const Call::CallerPtr&)>;

  // The hub and the guard outlive this; without a guard everybody may watch. `note` may be empty.
  WatchRequests(WatchHub* hub, CallGuard* guard, Note note, std::shared_ptr<Call> call,
                WatchStreamId stream, Count count = nullptr);

  void Take(std::unique_ptr<etcdserverpb::WatchRequest> request);
  // No more will come.
  void TakeEnd();

 private:
  using RequestPtr = std::shared_ptr<etcdserverpb::WatchRequest>;

  // Handles what waits, until the guard has to think.
  void Work();
  // False: Work goes on when the guard has answered.
  bool Handle(const RequestPtr& request);
  bool Create(const RequestPtr& request);
  void Conclude(const RequestPtr& request, const absl::Status& refused);

  WatchHub* const hub_;
  CallGuard* const guard_;
  const Note note_;
  const std::shared_ptr<Call> call_;
  const WatchStreamId stream_;
  const Count count_;

  // Belongs to whoever is in Work.
  std::shared_ptr<std::atomic<bool>> progress_waits_;

  std::mutex mutex_;                // guards what follows
  std::deque<RequestPtr> waiting_;  // in the order of arrival; null: the end
  std::size_t waiting_bytes_ = 0;
  bool working_ = false;  // somebody is in Work, or the guard will call it
};

}  // namespace stele::server
