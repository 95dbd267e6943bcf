// Attends to a watch stream while it is quiet: asks for progress, and checks that the member still
// responds after another call has failed there. Internal to src/client.
//
// It works in the watcher's thread, and its operations complete on the watcher's queue.
#pragma once

#include <grpcpp/grpcpp.h>

#include <cstdint>
#include <memory>
#include <optional>
#include <string>

#include "proto/rpc.grpc.pb.h"
#include "src/client/connections.h"

namespace stele::client {

class WatchMonitor {
 public:
  using Stream =
      grpc::ClientAsyncReaderWriter<etcdserverpb::WatchRequest, etcdserverpb::WatchResponse>;

  // How often Poll is to be called.
  static constexpr absl::Duration kPollInterval = absl::Seconds(1);

  // For a stream on which member `member_id` has just confirmed the watch. The monitor, the stream
  // and the queue must live as long as is_busy().
  WatchMonitor(Connection connection, std::string token, uint64_t member_id, Stream* stream,
               grpc::CompletionQueue* queue);

  // Starts the operations that are due.
  void Poll();
  // The stream has delivered a response.
  void OnResponse();
  // Takes a tag from the queue that is not the watcher's own.
  void OnCompleted(const void* tag);
  // Makes the pending operations complete soon, provided that the stream has ended.
  void Cancel();

  bool is_busy() const { return is_writing_ || status_call_ != nullptr; }
  bool is_member_silent() const { return is_member_silent_; }

 private:
  struct StatusCall {
    grpc::ClientContext context;
    std::unique_ptr<grpc::ClientAsyncResponseReader<etcdserverpb::StatusResponse>> reader;
    etcdserverpb::StatusResponse response;
    grpc::Status status;
  };

  void AskStatus();

  const Connection connection_;
  const std::string token_;
  const uint64_t member_id_;
  Stream* const stream_;
  grpc::CompletionQueue* const queue_;
  std::unique_ptr<StatusCall> status_call_;
  std::optional<bool> may_request_progress_;  // unknown until the member has told its version
  absl::Duration progress_due_;               // by BootTime
  int64_t failures_seen_;
  bool is_writing_ = false;
  bool is_member_suspect_ = false;
  bool is_member_silent_ = false;
};

}  // namespace stele::client
