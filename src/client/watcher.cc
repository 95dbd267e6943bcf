#include "src/client/watcher.h"

#include <grpcpp/alarm.h>

#include <optional>
#include <utility>

#include "absl/base/thread_annotations.h"
#include "absl/synchronization/mutex.h"
#include "proto/rpc.grpc.pb.h"
#include "src/client/connections.h"
#include "src/client/key_prefix.h"
#include "src/client/retry.h"
#include "src/client/watch_cursor.h"
#include "src/client/watch_monitor.h"
#include "src/client/watch_progress.h"

namespace stele::client {
namespace {

using etcdserverpb::Watch;
using etcdserverpb::WatchCreateRequest;
using etcdserverpb::WatchRequest;
using etcdserverpb::WatchResponse;

// gRPC repeats a stream by itself if the server closes the connection before it has seen it, and
// version 1.51 may then never report the stream's next step. So each step up to the first response
// has a limit, after which the watch is opened again.
constexpr absl::Duration kOpeningStepTime = absl::Seconds(5);

// One gRPC stream with at most one operation under way, besides those of its monitor.
struct OpenStream {
  Connection connection;
  grpc::ClientContext context;
  std::unique_ptr<grpc::ClientAsyncReaderWriter<WatchRequest, WatchResponse>> wire;
  WatchResponse incoming;
  grpc::Status ending;
  std::string token;
  std::optional<TimeLimit> opening_limit;  // until the first response
  std::optional<WatchMonitor> monitor;     // once the watch is confirmed
};

// The watcher's own outstanding operation.
enum class Operation { kNone, kOpen, kSend, kReceive, kFinish, kPause };

}  // namespace

class Watcher::Stream {
 public:
  Stream(const Client& client, WatchCreateRequest request)
      : connections_(client.connections()),
        key_prefix_(client.key_prefix()),
        request_(WithPrefix(key_prefix_, std::move(request))),
        cursor_(request_.start_revision()) {}

  Stream(const Stream&) = delete;
  Stream& operator=(const Stream&) = delete;

  ~Stream() {
    Cancel();
    if (monitor() != nullptr) monitor()->Cancel();
    pause_.Cancel();
    queue_.Shutdown();
    void* tag = nullptr;
    bool ok = false;
    while (queue_.Next(&tag, &ok)) {
    }
  }

  absl::Status WaitUntilCreated(const TimeLimit& limit) {
    while (!created_) {
      absl::Status step = Step(limit);
      if (!step.ok()) return step;
    }
    return absl::OkStatus();
  }

  absl::StatusOr<WatchResponse> Next(const TimeLimit& limit) {
    while (!ready_.has_value()) {
      if (ended_) return absl::FailedPreconditionError("the watch has ended");
      absl::Status step = Step(limit);
      if (!step.ok()) return step;
    }
    WatchResponse response = *std::exchange(ready_, std::nullopt);
    return response;
  }

  void Cancel() {
    absl::MutexLock lock(&mutex_);
    cancelled_ = true;
    if (open_ != nullptr) open_->context.TryCancel();
  }

  bool cancelled() const {
    absl::MutexLock lock(&mutex_);
    return cancelled_;
  }

  int64_t next_revision() const { return cursor_.next_revision(); }
  int64_t reopened_count() const { return reopened_count_; }

 private:
  // Does one thing: starts an operation or waits for the end of the one that is under way.
  absl::Status Step(const TimeLimit& limit) {
    if (!failure_.ok()) return failure_;
    if (operation_ == Operation::kNone) {
      absl::Status opened = Open(limit);
      if (!opened.ok()) return opened;
    }
    void* tag = nullptr;
    bool ok = false;
    const bool is_opening = open_ != nullptr && open_->opening_limit.has_value();
    absl::Duration wait = is_opening ? open_->opening_limit->Left() : absl::InfiniteDuration();
    if (monitor() != nullptr && operation_ == Operation::kReceive && !renewing_) {
      monitor()->Poll();
      wait = WatchMonitor::kPollInterval;
    }
    const bool wakes_early = wait < limit.Left();
    if (queue_.AsyncNext(&tag, &ok, ToDeadline(wakes_early ? TimeLimit(wait) : limit)) !=
        grpc::CompletionQueue::GOT_EVENT) {
      if (!wakes_early) return absl::DeadlineExceededError("no new events on the watch");
      if (is_opening) LeaveSilentMember();
      return absl::OkStatus();
    }
    if (tag != Tag()) {
      monitor()->OnCompleted(tag);
      if (monitor()->is_member_silent() && connections_->endpoint_count() > 1) LeaveSilentMember();
      return absl::OkStatus();
    }
    if (is_opening) open_->opening_limit.emplace(kOpeningStepTime);
    Completed(std::exchange(operation_, Operation::kNone), ok);
    return failure_;
  }

  void LeaveSilentMember() {
    connections_->MarkFailed(open_->connection, absl::DeadlineExceededError("no response"));
    open_->opening_limit.reset();
    renewing_ = true;
    open_->context.TryCancel();
  }

  WatchMonitor* monitor() {
    return open_ != nullptr && open_->monitor ? &*open_->monitor : nullptr;
  }

  // REQUIRES: the stream is broken or cancelled, and the watcher has no operation under way
  void DrainMonitor() {
    if (monitor() == nullptr) return;
    monitor()->Cancel();
    void* tag = nullptr;
    bool ok = false;
    while (monitor()->is_busy() && queue_.Next(&tag, &ok)) monitor()->OnCompleted(tag);
  }

  absl::Status Open(const TimeLimit& limit) {
    auto connection = connections_->Pick(limit);
    {
      absl::MutexLock lock(&mutex_);
      if (cancelled_) return failure_ = absl::CancelledError("the watch was cancelled");
    }
    if (!connection.ok()) {
      if (limit.IsOver()) {
        return absl::DeadlineExceededError(connection.status().message());
      }
      // Nobody answers at the moment. A watch that was never created says so; one that lives waits.
      if (!created_) return connection.status();
      StartPause();
      return absl::OkStatus();
    }
    auto open = std::make_unique<OpenStream>();
    open->connection = *connection;
    const bool requires_leader = connections_->options().watch_requires_leader;
    if (requires_leader) RequireLeader(&open->context);
    absl::Status logged_in = connections_->credentials().Sign(
        connection->channel, TimeLimit(connections_->options().call_timeout), requires_leader,
        &open->context, &open->token);
    if (!logged_in.ok()) {
      connections_->MarkFailed(*connection, logged_in);
      // Without a majority nobody can log in, which takes longer than we wait.
      const bool is_final = !MayReopenStream(logged_in) && !absl::IsDeadlineExceeded(logged_in) &&
                            !(IsRefusedByLearner(logged_in) && connections_->endpoint_count() > 1);
      if (is_final) return failure_ = At(logged_in, connection->endpoint);
      StartPause();
      return absl::OkStatus();
    }
    Watch::Stub stub(connection->channel);
    open->wire = stub.PrepareAsyncWatch(&open->context, &queue_);
    absl::MutexLock lock(&mutex_);
    open_ = std::move(open);
    if (cancelled_) open_->context.TryCancel();
    open_->opening_limit.emplace(kOpeningStepTime);
    operation_ = Operation::kOpen;
    open_->wire->StartCall(Tag());
    return absl::OkStatus();
  }

  void Completed(Operation operation, bool ok) {
    switch (operation) {
      case Operation::kNone:
      case Operation::kPause:
        return;  // the next step opens the watch again
      case Operation::kOpen:
        return ok ? SendCreate() : Finish();
      case Operation::kSend:
        return ok ? Receive() : Finish();
      case Operation::kReceive:
        return ok ? Received() : Finish();
      case Operation::kFinish:
        return Finished();
    }
  }

  void SendCreate() {
    WatchRequest request;
    *request.mutable_create_request() = request_;
    request.mutable_create_request()->set_start_revision(cursor_.next_revision());
    request.mutable_create_request()->set_watch_id(0);
    // Periodic notifications are in order also on servers that must not be asked for progress.
    request.mutable_create_request()->set_progress_notify(true);
    operation_ = Operation::kSend;
    open_->wire->Write(request, Tag());
  }

  void Receive() {
    operation_ = Operation::kReceive;
    open_->wire->Read(&open_->incoming, Tag());
  }

  void Received() {
    open_->opening_limit.reset();
    // Refused for the token alone, which lives for some minutes: a new one may do.
    if (open_->incoming.canceled() && renewals_ < kRenewalsMax &&
        connections_->credentials().Renews(open_->token, open_->incoming.cancel_reason())) {
      ++renewals_;
      renewing_ = true;
      open_->context.TryCancel();
      return Finish();
    }
    attempt_ = 0;
    if (!open_->incoming.canceled()) renewals_ = 0;
    if (open_->incoming.created()) created_ = true;
    if (open_->incoming.canceled()) ended_ = true;
    if (monitor() != nullptr) {
      monitor()->OnResponse();
    } else if (!ended_) {
      open_->monitor.emplace(open_->connection, open_->token, open_->incoming.header().member_id(),
                             open_->wire.get(), &queue_);
    }
    ready_ = cursor_.Take(std::exchange(open_->incoming, WatchResponse()));
    if (ready_.has_value() && IsInternalProgress(*ready_, request_.progress_notify()))
      ready_.reset();
    if (ready_.has_value() && !key_prefix_.empty()) StripPrefixFrom(key_prefix_, *ready_);
    // Events are read only when they are asked for, so that a slow user slows the server down. The
    // one response that is read ahead also notices the loss of the connection.
    if (ended_) {
      open_->context.TryCancel();
      Finish();
    } else {
      Receive();
    }
  }

  void Finish() {
    DrainMonitor();  // gRPC forbids Finish while a write is outstanding
    operation_ = Operation::kFinish;
    open_->wire->Finish(&open_->ending, Tag());
  }

  void Finished() {
    absl::Status status = ToStatus(open_->ending, open_->connection.endpoint);
    connections_->MarkFailed(open_->connection, status);
    cursor_.ForgetFragments();
    absl::MutexLock lock(&mutex_);
    open_.reset();
    if (ended_) return;
    if (cancelled_) {
      failure_ = absl::CancelledError("the watch was cancelled");
    } else if (std::exchange(renewing_, false) || status.ok() || MayReopenStream(status) ||
               (IsRefusedByLearner(status) && connections_->endpoint_count() > 1)) {
      // A member that shuts down in good order ends its streams without an error.
      ++reopened_count_;
      StartPause();
    } else {
      failure_ = status;
    }
  }

  void StartPause() {
    operation_ = Operation::kPause;
    pause_.Set(&queue_, ToDeadline(TimeLimit(RetryPause(++attempt_))), Tag());
  }

  void* Tag() { return this; }

  const std::shared_ptr<Connections> connections_;
  const std::string key_prefix_;
  const WatchCreateRequest request_;
  WatchCursor cursor_;
  grpc::CompletionQueue queue_;
  grpc::Alarm pause_;
  Operation operation_ = Operation::kNone;
  int attempt_ = 0;
  int renewals_ = 0;       // logins since the watch was last told anything
  bool renewing_ = false;  // the stream ends because of its token, or of its silence
  int64_t reopened_count_ = 0;
  bool created_ = false;
  bool ended_ = false;  // by the server's word
  std::optional<WatchResponse> ready_;
  absl::Status failure_;  // final once it is not OK

  mutable absl::Mutex mutex_;  // for Cancel by another thread
  bool cancelled_ ABSL_GUARDED_BY(mutex_) = false;
  std::unique_ptr<OpenStream> open_;  // replaced only under mutex_, read by the using thread
};

Watcher::Watcher(const Client& client, WatchCreateRequest request)
    : stream_(std::make_unique<Stream>(client, std::move(request))) {}

Watcher::~Watcher() = default;

absl::Status Watcher::WaitUntilCreated(absl::Time deadline) {
  return stream_->WaitUntilCreated(TimeLimit(deadline));
}

absl::StatusOr<WatchResponse> Watcher::Next(absl::Time deadline) {
  return stream_->Next(TimeLimit(deadline));
}

int64_t Watcher::next_revision() const { return stream_->next_revision(); }

int64_t Watcher::reopened_count() const { return stream_->reopened_count(); }

void Watcher::Cancel() { stream_->Cancel(); }

bool Watcher::cancelled() const { return stream_->cancelled(); }

}  // namespace stele::client
