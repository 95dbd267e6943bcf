// One call of one method with its repetitions. Internal to src/client; shows gRPC.
#pragma once

#include <grpcpp/grpcpp.h>

#include <algorithm>
#include <map>
#include <string>
#include <thread>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "src/client/boot_time.h"
#include "src/client/client.h"
#include "src/client/connections.h"
#include "src/client/retry.h"

namespace stele::client {

template <typename Stub, typename Request, typename Response>
using Method = grpc::Status (Stub::*)(grpc::ClientContext*, const Request&, Response*);

// When a call that starts now has to end.
inline TimeLimit LimitOf(const Connections& connections, const CallOptions& options) {
  return TimeLimit(options.timeout > absl::ZeroDuration() ? options.timeout
                                                          : connections.options().call_timeout);
}

// Waits between two tries, but not past the limit.
inline void PauseBeforeRetry(int attempt, const TimeLimit& limit) {
  std::this_thread::sleep_for(
      absl::ToChronoNanoseconds(std::min(limit.Left(), RetryPause(attempt))));
}

// Calls Service's `method`, repeated as far as that is safe for its kind.
template <typename Service, typename Request, typename Response>
absl::StatusOr<Response> Call(Connections& connections, CallKind kind,
                              Method<typename Service::Stub, Request, Response> method,
                              const Request& request, const CallOptions& options,
                              const std::map<std::string, std::string>& metadata = {}) {
  const TimeLimit limit = LimitOf(connections, options);
  int renewals = 0;
  for (int attempt = 1;; ++attempt) {
    auto connection = connections.Pick(limit);
    if (!connection.ok()) return connection.status();
    grpc::ClientContext context;
    context.set_deadline(ToDeadline(limit));
    for (const auto& [name, value] : metadata) context.AddMetadata(name, value);
    typename Service::Stub stub(connection->channel);
    Response response;
    std::string token;
    absl::Status status =
        connections.credentials().Sign(connection->channel, limit, &context, &token);
    const bool sent = status.ok();
    if (sent) {
      const grpc::Status answer = (stub.*method)(&context, request, &response);
      if (answer.ok()) return response;
      status = ToStatus(answer, connection->endpoint);
      const bool again = connections.credentials().Renews(token, status);
      if (again && ++renewals <= kRenewalsMax) continue;
    } else {
      status = At(status, connection->endpoint);
    }
    connections.MarkFailed(*connection, status);
    const bool may_retry = MayRetry(sent ? kind : CallKind::kRead, status) ||
                           MayPassLearner(status, attempt, connections.endpoint_count());
    if (!may_retry || limit.IsOver()) return status;
    PauseBeforeRetry(attempt, limit);
  }
}

}  // namespace stele::client
