#include "src/client/endpoint_probe.h"

#include <grpcpp/generic/generic_stub.h>

#include <algorithm>
#include <deque>
#include <memory>

#include "src/client/retry.h"

namespace stele::client {
namespace {

constexpr absl::Duration kHeadStartMax = absl::Milliseconds(200);

struct Probe {
  size_t index = 0;
  grpc::ClientContext context;
  std::unique_ptr<grpc::GenericClientAsyncResponseReader> call;
  grpc::ByteBuffer response;
  grpc::Status status;
};

// The call is untyped because a program may link its own copy of the health messages.
void StartProbe(const Connection& connection, grpc::CompletionQueue* queue, Probe* probe) {
  RequireLeader(&probe->context);
  const grpc::Slice empty;
  probe->call = grpc::GenericStub(connection.channel)
                    .PrepareUnaryCall(&probe->context, "/grpc.health.v1.Health/Check",
                                      grpc::ByteBuffer(&empty, 1), queue);
  probe->call->StartCall();
  probe->call->Finish(&probe->response, &probe->status, probe);
}

}  // namespace

std::optional<size_t> ProbeEndpoints(const std::vector<Connection>& candidates,
                                     const TimeLimit& limit) {
  const absl::Duration head_start =
      std::min(kHeadStartMax, limit.Left() / static_cast<int64_t>(candidates.size()));
  grpc::CompletionQueue queue;
  std::deque<Probe> probes;
  std::optional<size_t> best;
  void* tag = nullptr;
  bool ok = false;
  for (size_t finished = 0; finished < candidates.size() && !limit.IsOver();) {
    if (const size_t next = probes.size(); next < candidates.size()) {
      probes.emplace_back().index = next;
      StartProbe(candidates[next], &queue, &probes.back());
    }
    const TimeLimit wait(std::min(head_start, limit.Left()));
    if (queue.AsyncNext(&tag, &ok, ToDeadline(wait)) != grpc::CompletionQueue::GOT_EVENT) continue;
    ++finished;
    const Probe& probe = *static_cast<Probe*>(tag);
    const absl::Status status = ToStatus(probe.status);
    if (!IsEndpointFailure(status)) {
      best = probe.index;
      break;
    }
    if (!best && IsRefusedOutOfService(status)) best = probe.index;
  }
  for (Probe& probe : probes) probe.context.TryCancel();
  queue.Shutdown();
  while (queue.Next(&tag, &ok)) {
  }
  return best;
}

}  // namespace stele::client
