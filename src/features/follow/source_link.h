// A connection to one member of the followed cluster, which logs in and learns whose it is.
//
// Belongs to the loop's thread. It may be destroyed once the loop has stopped.
#pragma once

#include <cstdint>
#include <functional>
#include <list>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "src/features/follow/source.h"
#include "src/server/front/grpc_client_connection.h"
#include "src/server/runtime/backoff.h"

namespace stele::server {

class SourceLink final : private ConnectionOwner {
 public:
  struct Options {
    GrpcClientOptions connection;
    std::string user;  // empty: no login
    // Asked at each login, so that the password can change.
    std::function<absl::StatusOr<std::string>()> password;
    // The cluster that may be called; 0 for any.
    std::function<std::uint64_t()> cluster_id;
    std::uint64_t own_cluster_id = 0;
  };
  struct Listener {
    std::function<void(std::string_view)> on_message;
    std::function<void(const absl::Status&)> on_end;
  };

  // `on_change` is called when an attempt to connect has ended, or the connection is lost.
  SourceLink(EventLoop* loop, Options options, std::function<void()> on_change);
  ~SourceLink() override;
  SourceLink(const SourceLink&) = delete;
  SourceLink& operator=(const SourceLink&) = delete;

  // Does nothing while connected, or during the pause after a failure.
  void Connect();
  bool is_connecting() const { return is_connecting_; }
  // Returns why calls cannot be made, or OK.
  absl::Status Usable() const;

  // Makes a unary call, and logs in again if the token has expired.
  void Call(const std::shared_ptr<const SourceCall>& call, Source::Done done, int attempts = 8);
  // Opens a stream. `is_last` means that no request follows the first.
  void Open(const SourceCall& call, bool is_last, Listener listener);

 private:
  class OpenCall;

  void OnConnected() override;
  void OnConnectionLost(const absl::Status& reason) override;
  void CallOnce(const SourceCall& call, Source::Done done);
  void LogIn(std::function<void(const absl::Status&)> then);
  void OnLoggedIn(const absl::Status& status);
  void Identify();
  void Conclude(const absl::Status& status);

  EventLoop* const loop_;
  const Options options_;
  const std::function<void()> on_change_;
  bool is_connecting_ = false;
  bool is_closing_ = false;
  absl::Status error_ = absl::UnavailableError("not connected");
  std::int64_t retry_at_ns_ = 0;
  Backoff after_loss_{absl::Milliseconds(250), absl::Seconds(1)};
  Backoff after_refusal_{absl::Milliseconds(250), absl::Seconds(8)};
  // The source hashes each password that it gets. A new one is tried without this pause.
  Backoff after_wrong_password_{absl::Seconds(1), absl::Seconds(30)};
  struct FailedLogin {
    std::string password;
    absl::Status status;
    std::int64_t retry_at_ns = 0;
  } failed_login_;
  std::uint64_t cluster_id_ = 0;
  std::string token_;
  std::vector<std::function<void(const absl::Status&)>> awaiting_login_;
  std::list<std::unique_ptr<OpenCall>> calls_;
  GrpcClientConnection connection_;
};

}  // namespace stele::server
