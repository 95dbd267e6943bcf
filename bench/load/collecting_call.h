// A call that keeps its whole response.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "bench/load/connection.h"
#include "bench/load/grpc_frame.h"

namespace stele::load {

class CollectingCall final : public Call {
 public:
  void OnData(std::string_view bytes) override {
    if (framed_.empty() && bytes.size() >= kGrpcPrefixBytes) {
      framed_.reserve(kGrpcPrefixBytes + DeclaredLength(bytes));
    }
    framed_.append(bytes);
  }
  void OnEnd(const CallEnd& end) override {
    ended_ = true;
    if (end.ok()) return;
    status_ = end.grpc_status < 0 ? absl::UnavailableError(std::string(end.transport))
                                  : absl::Status(static_cast<absl::StatusCode>(end.grpc_status),
                                                 std::string(end.grpc_message));
  }

  // Prepares for another call, whose response is appended to framed().
  void Reuse() {
    ended_ = false;
    status_ = absl::OkStatus();
  }
  // Drops the responses, and maps memory for `bytes` so that receiving them causes no page faults.
  void Clear(std::size_t bytes = 0) {
    if (framed_.capacity() < bytes) framed_.assign(bytes, '\0');
    framed_.clear();
  }

  bool ended() const { return ended_; }
  const absl::Status& status() const { return status_; }
  // All messages, with their gRPC prefixes.
  std::string_view framed() const { return framed_; }
  absl::StatusOr<std::string_view> Message() const {
    if (!status_.ok()) return status_;
    const std::optional<std::string_view> message = UnframeGrpcMessage(framed_);
    if (!message.has_value()) return absl::DataLossError("the answer is not one gRPC message");
    return *message;
  }

 private:
  bool ended_ = false;
  std::string framed_;
  absl::Status status_;
};

}  // namespace stele::load
