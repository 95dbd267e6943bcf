#include "src/server/watch/watch_requests.h"

#include <atomic>
#include <utility>

namespace stele::server {
namespace {

constexpr char kPath[] = "/etcdserverpb.Watch/Watch";
// Thousands of watches may begin at once while the guard looks their user up.
constexpr std::size_t kWaitingBytesMax = std::size_t{8} << 20U;

}  // namespace

WatchRequests::WatchRequests(WatchHub* hub, CallGuard* guard, Note note, std::shared_ptr<Call> call,
                             WatchStreamId stream, Count count)
    : hub_(hub),
      guard_(guard),
      note_(std::move(note)),
      call_(std::move(call)),
      stream_(stream),
      count_(std::move(count)) {}

void WatchRequests::Take(std::unique_ptr<etcdserverpb::WatchRequest> request) {
  {
    const std::lock_guard lock(mutex_);
    waiting_bytes_ += request->SpaceUsedLong();
    if (waiting_bytes_ > kWaitingBytesMax) {
      return call_->Finish(absl::ResourceExhaustedError("too many pending watch requests"));
    }
    waiting_.push_back(std::move(request));
    if (std::exchange(working_, true)) return;
  }
  Work();
}

void WatchRequests::TakeEnd() {
  {
    const std::lock_guard lock(mutex_);
    waiting_.push_back(nullptr);
    if (std::exchange(working_, true)) return;
  }
  Work();
}

void WatchRequests::Work() {
  while (true) {
    RequestPtr request;
    {
      const std::lock_guard lock(mutex_);
      if (waiting_.empty()) {
        working_ = false;
        return;
      }
      request = std::move(waiting_.front());
      waiting_.pop_front();
      if (request != nullptr) waiting_bytes_ -= request->SpaceUsedLong();
    }
    if (request == nullptr) {
      hub_->EndWhenDone(stream_);
    } else if (!Handle(request)) {
      return;
    }
  }
}

bool WatchRequests::Handle(const RequestPtr& request) {
  // A question that waits answers all that follow it, up to the next change of the watches.
  if (!request->has_progress_request()) progress_waits_ = nullptr;
  switch (request->request_union_case()) {
    case etcdserverpb::WatchRequest::kCreateRequest:
      return Create(request);
    case etcdserverpb::WatchRequest::kCancelRequest:
      hub_->Cancel(stream_, request->cancel_request().watch_id());
      return true;
    case etcdserverpb::WatchRequest::kProgressRequest:
      if (progress_waits_ == nullptr) progress_waits_ = std::make_shared<std::atomic<bool>>(false);
      if (!progress_waits_->exchange(true)) hub_->RequestProgress(stream_, progress_waits_);
      return true;
    case etcdserverpb::WatchRequest::REQUEST_UNION_NOT_SET:
      return true;  // of a later version of the API, or empty: there is nothing to answer
  }
  return true;
}

bool WatchRequests::Create(const RequestPtr& request) {
  if (guard_ == nullptr || guard_->open()) {
    // Authentication may be enabled later, and who has the right shall watch on.
    if (guard_ != nullptr && call_->says_who_calls() && call_->caller() == nullptr) {
      guard_->Renew(*call_);
    }
    Conclude(request, absl::OkStatus());
    return true;
  }
  // Whoever comes second, this or the guard's answer, sees to it that work goes on.
  auto first = std::make_shared<std::atomic<bool>>(true);
  guard_->Check(kPath, call_, request->create_request(),
                [self = shared_from_this(), request, first](const absl::Status& refused) {
                  self->Conclude(request, refused);
                  if (!first->exchange(false)) self->Work();
                });
  return !first->exchange(false);
}

void WatchRequests::Conclude(const RequestPtr& request, const absl::Status& refused) {
  absl::StatusOr<Call::CallerPtr> caller = call_->caller();
  if (!refused.ok()) caller = refused;
  if (caller.ok() && count_) caller = count_(*caller);
  if (note_) note_(*call_, request->create_request(), caller.status());
  if (!caller.ok()) return hub_->RefuseCreate(stream_, caller.status());
  hub_->Create(stream_, std::move(*request->mutable_create_request()), *std::move(caller));
}

}  // namespace stele::server
