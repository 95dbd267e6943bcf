// The attempts of one call: where each goes, its login, and whether another follows. Internal to
// src/client. One thread at a time.
#pragma once

#include <grpcpp/grpcpp.h>

#include <set>
#include <string>
#include <utility>

#include "absl/status/status.h"
#include "src/client/boot_time.h"
#include "src/client/connections.h"
#include "src/client/retry.h"

namespace stele::client {

class CallAttempts {
 public:
  // `connections` must outlive this object.
  CallAttempts(Connections& connections, CallKind kind, TimeLimit limit)
      : connections_(connections), kind_(kind), limit_(std::move(limit)) {}

  // Picks an endpoint, logs in if needed, and adds the metadata to a new context. It sets no
  // deadline. After OK, the caller sends its request on connection().
  absl::Status Begin(grpc::ClientContext* context);
  // Replaces Begin for an attempt on a stream that is already open.
  void Resume(Connection connection, std::string token);
  // A part of the response has reached the caller, so no other attempt may follow.
  void MarkDelivered() { stage_ = Stage::kResponse; }

  // Takes the error of Begin, or else the outcome of the request. Returns true, perhaps after a
  // pause, if another attempt is to follow. Otherwise `*status` is the result of the call.
  bool Retry(absl::Status* status);

  const Connection& connection() const { return connection_; }
  const std::string& token() const { return token_; }

 private:
  enum class Stage { kConnect, kLogin, kRequest, kResponse };

  bool RetryAfterRefusal(absl::Status* status);
  void Pause(absl::Duration pause) const;

  Connections& connections_;
  const CallKind kind_;
  const TimeLimit limit_;
  Stage stage_ = Stage::kConnect;
  Connection connection_;
  std::string token_;
  int pauses_ = 0;
  int logins_ = 0;
  int learner_refusals_ = 0;
  std::set<std::string> refused_by_;  // endpoints that were out of service during this call
};

}  // namespace stele::client
