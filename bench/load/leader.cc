#include "bench/load/leader.h"

#include <atomic>

#include "bench/load/blocking_client.h"
#include "bench/load/grpc_frame.h"
#include "fmt/format.h"
#include "proto/rpc.pb.h"

namespace stele::load {

absl::StatusOr<std::string> CallOnce(const Endpoint& endpoint, std::string_view path,
                                     std::string_view message, absl::Duration timeout) {
  const std::atomic<bool> never_stop = false;
  CollectingCall call;
  BlockingClient client(&endpoint, timeout, &never_stop);
  absl::Status status = client.Connect();
  if (status.ok()) status = client.Invoke(&call, path, FrameGrpcMessage(message));
  if (!status.ok()) return status;
  return absl::StatusOr<std::string>(call.Message());
}

absl::StatusOr<Endpoint> FindLeader(const std::vector<Endpoint>& endpoints,
                                    absl::Duration timeout) {
  std::string refusals;
  for (const Endpoint& endpoint : endpoints) {
    const absl::StatusOr<std::string> answer =
        CallOnce(endpoint, "/etcdserverpb.Maintenance/Status", "", timeout);
    etcdserverpb::StatusResponse status;
    if (!answer.ok()) {
      refusals +=
          fmt::format("; {}: {}", endpoint.authority, std::string(answer.status().message()));
    } else if (!status.ParseFromString(*answer)) {
      refusals += fmt::format("; {}: the answer cannot be parsed", endpoint.authority);
    } else if (status.leader() != 0 && status.leader() == status.header().member_id()) {
      return endpoint;
    } else {
      refusals += fmt::format("; {}: does not lead", endpoint.authority);
    }
  }
  return absl::UnavailableError("no endpoint leads" + refusals);
}

}  // namespace stele::load
