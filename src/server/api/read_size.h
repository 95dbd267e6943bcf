// Finds the reads that would exceed the member's memory before their responses are built. The store
// itself bounds only the values of a plain range.
#pragma once

#include <cstddef>

#include "absl/status/status.h"
#include "proto/rpc.pb.h"
#include "src/server/rpc/call.h"
#include "src/storage/mvcc/state_machine.h"

namespace stele::server {

// What a read of this call may use, if one over gRPC may use `bytes_max`.
std::size_t ReadBudget(const Call& call, std::size_t bytes_max);

// Both may read up to `bytes_max` from the store, in small pages.
bool FitsInMemory(const storage::ReadView& view, const etcdserverpb::RangeRequest& request,
                  std::size_t bytes_max);
bool FitsInMemory(const storage::ReadView& view, const etcdserverpb::TxnRequest& request,
                  std::size_t bytes_max);

absl::Status ReadTooLargeError(std::size_t bytes_max);

}  // namespace stele::server
