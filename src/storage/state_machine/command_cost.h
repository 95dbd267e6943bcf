// What a command may add to the store, in etcd's coin: bytes of keys and values and a fixed charge
// for what surrounds them. Pure.
#pragma once

#include <cstddef>
#include <cstdint>

#include "proto/command.pb.h"
#include "proto/rpc.pb.h"

namespace stele::storage {

inline constexpr std::int64_t kLeaseCost = 64;

std::int64_t CostOf(const etcdserverpb::PutRequest& request);
// The more expensive branch, nested transactions included.
std::int64_t CostOf(const etcdserverpb::TxnRequest& request);
// 0: it makes nothing larger.
std::int64_t CostOf(const stelepb::Command& command);

// The length of the longest key that it may put, in any branch.
std::size_t LongestKeyPut(const stelepb::Command& command);

// The compares and operations of all branches, nested ones included.
std::size_t OperationCount(const etcdserverpb::TxnRequest& request);
// About the memory that one of those takes with its response, whatever its size on the wire.
inline constexpr std::size_t kOperationBytes = 512;

// Whether it changes keys, leases or history.
inline bool ChangesData(const stelepb::Command& command) {
  return command.has_put() || command.has_delete_range() || command.has_txn() ||
         command.has_compact() || command.has_lease_grant() || command.has_lease_revoke();
}

inline bool ChangesUsers(const stelepb::Command& command) {
  return command.has_auth() && !command.auth().has_token_grant();
}

}  // namespace stele::storage
