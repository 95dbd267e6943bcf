// Client::Snapshot.
#include "proto/rpc.grpc.pb.h"
#include "src/base/snapshot_format.h"
#include "src/client/client.h"
#include "src/client/unary_call.h"

namespace stele::client {

absl::Status Client::Snapshot(
    absl::FunctionRef<absl::Status(const etcdserverpb::SnapshotResponse&)> take,
    SnapshotFormat format) {
  const TimeLimit limit = LimitOf(*connections_, {});  // until it begins
  CallAttempts attempts(*connections_, CallKind::kSnapshot, limit);
  absl::Status status;
  do {
    grpc::ClientContext context;
    status = attempts.Begin(&context);
    if (!status.ok()) continue;
    if (format == SnapshotFormat::kStele) {
      context.AddMetadata(kSnapshotFormatMetadata, kOwnSnapshotFormat);
    }
    etcdserverpb::Maintenance::Stub stub(attempts.connection().channel);
    const auto stream = stub.Snapshot(&context, etcdserverpb::SnapshotRequest());
    etcdserverpb::SnapshotResponse piece;
    absl::Status taken;
    while (taken.ok() && stream->Read(&piece)) {
      attempts.MarkDelivered();
      taken = take(piece);
    }
    if (!taken.ok()) context.TryCancel();
    const grpc::Status answer = stream->Finish();
    if (!taken.ok()) return taken;
    if (answer.ok()) return absl::OkStatus();
    status = ToStatus(answer, attempts.connection().endpoint);
  } while (attempts.Retry(&status));
  return status;
}

}  // namespace stele::client
