#include "src/client/watch_monitor.h"

#include <utility>

#include "src/client/retry.h"
#include "src/client/watch_progress.h"

namespace stele::client {
namespace {

constexpr absl::Duration kProgressInterval = absl::Seconds(5);
constexpr absl::Duration kStatusTimeout = absl::Seconds(2);

}  // namespace

WatchMonitor::WatchMonitor(Connection connection, std::string token, uint64_t member_id,
                           Stream* stream, grpc::CompletionQueue* queue)
    : connection_(std::move(connection)),
      token_(std::move(token)),
      member_id_(member_id),
      stream_(stream),
      queue_(queue),
      progress_due_(BootTime() + kProgressInterval),
      failures_seen_(connection_.record->failures()) {
  // The token may have expired by the time that the watch is first quiet.
  AskStatus();
}

void WatchMonitor::Poll() {
  if (status_call_ != nullptr) return;
  if (const int64_t failures = connection_.record->failures(); failures != failures_seen_) {
    failures_seen_ = failures;
    is_member_suspect_ = true;
    AskStatus();
    return;
  }
  if (BootTime() < progress_due_) return;
  progress_due_ = BootTime() + kProgressInterval;
  if (!may_request_progress_.has_value()) {
    AskStatus();
  } else if (*may_request_progress_ && !is_writing_) {
    etcdserverpb::WatchRequest request;
    request.mutable_progress_request();
    is_writing_ = true;
    stream_->Write(request, this);
  }
}

void WatchMonitor::OnResponse() {
  progress_due_ = BootTime() + kProgressInterval;
  is_member_suspect_ = false;
  is_member_silent_ = false;
}

void WatchMonitor::OnCompleted(const void* tag) {
  if (tag == this) {
    is_writing_ = false;
    return;
  }
  const std::unique_ptr<StatusCall> call = std::move(status_call_);
  const absl::Status status = ToStatus(call->status);
  is_member_silent_ = std::exchange(is_member_suspect_, false) && absl::IsDeadlineExceeded(status);
  // A load balancer may have passed the call to a member of another version.
  const bool is_conclusive = status.ok()
                                 ? call->response.header().member_id() == member_id_
                                 : !IsEndpointFailure(status) && !absl::IsResourceExhausted(status);
  if (is_conclusive && !may_request_progress_.has_value()) {
    may_request_progress_ = OrdersRequestedProgress(status, call->response.version());
  }
}

void WatchMonitor::Cancel() {
  if (status_call_ != nullptr) status_call_->context.TryCancel();
}

void WatchMonitor::AskStatus() {
  status_call_ = std::make_unique<StatusCall>();
  StatusCall& call = *status_call_;
  call.context.set_deadline(ToDeadline(TimeLimit(kStatusTimeout)));
  if (!token_.empty()) call.context.AddMetadata("token", token_);
  call.reader =
      etcdserverpb::Maintenance::Stub(connection_.channel).AsyncStatus(&call.context, {}, queue_);
  call.reader->Finish(&call.response, &call.status, &call);
}

}  // namespace stele::client
