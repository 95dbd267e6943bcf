// Applies entries of etcd's Raft log to a store that was imported from etcd's database.
#pragma once

#include <cstdint>

#include "absl/status/status.h"
#include "proto/etcd_files.pb.h"
#include "src/storage/mvcc/state_machine.h"

namespace stele::storage {

// Has the effect on keys, leases and alarms that the entry has in etcd; membership is the subject
// of etcd_members.h. A request that etcd rejects changes nothing, and is no error. A lease gets at
// least `lease_ttl_seconds_min`. The store's applied index is not the entry's afterwards.
//
// kFailedPrecondition: what etcd does with the entry is not certain, because it depends on etcd's
// release or on which member received the request. The store is then unusable.
absl::Status ReplayEtcdEntry(const etcdfilespb::Entry& entry, std::int64_t lease_ttl_seconds_min,
                             StateMachine* store);

}  // namespace stele::storage
