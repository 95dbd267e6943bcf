// The request that makes one revision of this store in etcd, with its changes in the same order.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "absl/status/statusor.h"
#include "proto/rpc.pb.h"
#include "src/features/follow/source_leases.h"
#include "src/storage/mvcc/state_machine.h"

namespace stele::server {

struct RevisionTxn {
  // The transaction's compare fails once etcd has the revision, so it can be sent again.
  etcdserverpb::TxnRequest txn;
  // If not 0, the revision is made by revoking this lease instead.
  std::int64_t revoked_lease = 0;
  LeaseIds leases;  // that its puts need
  // A compare that holds only once the revision is made, if it has a put.
  std::optional<etcdserverpb::Compare> is_made;
};

// Returns the request that makes the revision of `batch`. `batch` is from view.ReadEvents.
// OutOfRange if etcd's default limits allow no such request.
absl::StatusOr<RevisionTxn> TxnOfRevision(const storage::ReadView& view,
                                          const storage::EventBatch& batch);

}  // namespace stele::server
