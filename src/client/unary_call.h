// One call of one method with its repetitions. Internal to src/client; shows gRPC.
#pragma once

#include <grpcpp/grpcpp.h>

#include <map>
#include <string>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "src/client/boot_time.h"
#include "src/client/call_attempts.h"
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

// Calls Service's `method`, repeated as far as that is safe for its kind.
template <typename Service, typename Request, typename Response>
absl::StatusOr<Response> Call(Connections& connections, CallKind kind,
                              Method<typename Service::Stub, Request, Response> method,
                              const Request& request, const CallOptions& options,
                              const std::map<std::string, std::string>& metadata = {}) {
  const TimeLimit limit = LimitOf(connections, options);
  CallAttempts attempts(connections, kind, limit);
  while (true) {
    grpc::ClientContext context;
    context.set_deadline(ToDeadline(limit));
    for (const auto& [name, value] : metadata) context.AddMetadata(name, value);
    Response response;
    absl::Status status = attempts.Begin(&context);
    if (status.ok()) {
      typename Service::Stub stub(attempts.connection().channel);
      status =
          ToStatus((stub.*method)(&context, request, &response), attempts.connection().endpoint);
    }
    if (attempts.Retry(&status)) continue;
    if (!status.ok()) return status;
    return response;
  }
}

}  // namespace stele::client
