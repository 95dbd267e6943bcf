// Blocking calls of the Docker API, in a version that the engine serves. Thread-safe.
#pragma once

#include <atomic>
#include <string>
#include <utility>

#include "src/command/checks/http_call.h"
#include "src/fleet/engine/docker_json.h"

namespace stele::fleet {

// Puts `what` before the message, unless the engine did not answer.
absl::Status Explained(const absl::Status& status, const std::string& what);

class DockerApi {
 public:
  static constexpr absl::Duration kCallTimeout = absl::Minutes(1);

  explicit DockerApi(std::string socket) : socket_(std::move(socket)) {}

  const std::string& socket() const { return socket_; }

  // `call.url` is a path of the API. A 404 is NotFound, and no answer is Unavailable.
  absl::StatusOr<Json> Call(HttpCall call) const;

 private:
  absl::StatusOr<HttpResponse> PerformInServedVersion(HttpCall call) const;

  const std::string socket_;
  mutable std::atomic<int> api_version_ = kPreferredApiVersion;
};

}  // namespace stele::fleet
