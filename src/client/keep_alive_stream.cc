#include "src/client/keep_alive_stream.h"

#include <utility>

#include "proto/rpc.grpc.pb.h"
#include "src/client/boot_time.h"
#include "src/client/call_attempts.h"
#include "src/client/connections.h"
#include "src/client/retry.h"

namespace stele::client {
namespace {

using etcdserverpb::Lease;
using etcdserverpb::LeaseKeepAliveRequest;
using etcdserverpb::LeaseKeepAliveResponse;

}  // namespace

// An open stream with its own completion queue; operations are done one after the other.
struct KeepAliveStream::Stream {
  Stream() = default;
  Stream(const Stream&) = delete;
  Stream& operator=(const Stream&) = delete;

  ~Stream() {
    context.TryCancel();
    queue.Shutdown();
    void* tag = nullptr;
    bool ok = false;
    while (queue.Next(&tag, &ok)) {
    }
  }

  // The context has all it needs.
  void Prepare() {
    Lease::Stub stub(connection.channel);
    wire = stub.PrepareAsyncLeaseKeepAlive(&context, &queue);
  }

  // Waits for the operation under way; true when it succeeded, false when the stream is broken or
  // the time is over.
  bool Await(const TimeLimit& limit) {
    void* tag = nullptr;
    bool ok = false;
    const auto next = queue.AsyncNext(&tag, &ok, ToDeadline(limit));
    timed_out = next == grpc::CompletionQueue::TIMEOUT;
    return next == grpc::CompletionQueue::GOT_EVENT && ok;
  }

  // Why an operation failed.
  absl::Status Failure(const TimeLimit& limit) {
    if (timed_out) return absl::DeadlineExceededError("context deadline exceeded");
    wire->Finish(&ending, this);
    Await(limit);
    absl::Status status = ToStatus(ending, connection.endpoint);
    return status.ok() ? absl::UnavailableError("the server ended the stream") : status;
  }

  Connection connection;
  grpc::CompletionQueue queue;
  grpc::ClientContext context;
  std::unique_ptr<grpc::ClientAsyncReaderWriter<LeaseKeepAliveRequest, LeaseKeepAliveResponse>>
      wire;
  LeaseKeepAliveResponse incoming;
  grpc::Status ending;
  std::string token;
  bool timed_out = false;
};

KeepAliveStream::KeepAliveStream(const Client& client) : connections_(client.connections()) {}

KeepAliveStream::~KeepAliveStream() = default;

absl::Status KeepAliveStream::Open(CallAttempts& attempts, const TimeLimit& limit) {
  stream_ = std::make_unique<Stream>();
  if (absl::Status begun = attempts.Begin(&stream_->context); !begun.ok()) return begun;
  stream_->connection = attempts.connection();
  stream_->token = attempts.token();
  stream_->Prepare();
  stream_->wire->StartCall(stream_.get());
  if (stream_->Await(limit)) return absl::OkStatus();
  return stream_->Failure(limit);
}

absl::StatusOr<LeaseKeepAliveResponse> KeepAliveStream::Exchange(CallAttempts& attempts, int64_t id,
                                                                 const TimeLimit& limit) {
  if (stream_ == nullptr) {
    absl::Status opened = Open(attempts, limit);
    if (!opened.ok()) return opened;
  } else {
    attempts.Resume(stream_->connection, stream_->token);
  }
  LeaseKeepAliveRequest request;
  request.set_id(id);
  stream_->wire->Write(request, stream_.get());
  if (!stream_->Await(limit)) return stream_->Failure(limit);
  stream_->wire->Read(&stream_->incoming, stream_.get());
  if (!stream_->Await(limit)) return stream_->Failure(limit);
  return stream_->incoming;
}

absl::StatusOr<LeaseKeepAliveResponse> KeepAliveStream::Renew(int64_t id, const TimeLimit& limit) {
  CallAttempts attempts(*connections_, CallKind::kRenewal, limit);
  while (true) {
    auto response = Exchange(attempts, id, limit);
    absl::Status status = response.status();
    if (!status.ok()) stream_.reset();
    if (attempts.Retry(&status)) continue;
    if (!status.ok()) return status;
    // The server reports a lease that is gone by a TTL of zero.
    if (response->ttl() > 0) return response;
    return absl::NotFoundError("etcdserver: requested lease not found");
  }
}

}  // namespace stele::client
