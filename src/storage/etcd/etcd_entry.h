// The data of an entry in etcd's Raft log. Pure.
#pragma once

#include <optional>

#include "absl/status/statusor.h"
#include "proto/etcd_files.pb.h"

namespace stele::storage {

// etcd keeps its members in its v2 store. False only if the entry certainly changes neither them
// nor v2 keys. Reads a few bytes of the data.
bool MayChangeV2Store(const etcdfilespb::Entry& entry);

// At most one is set. None is for the empty entry with which a leader begins its term.
struct EtcdEntryData {
  std::optional<etcdfilespb::ConfChange> conf_change;
  std::optional<etcdfilespb::V2Request> v2;
  std::optional<etcdfilespb::Request> request;  // has an operation, which is not `v2`
};

// kFailedPrecondition: the entry is of an unknown kind.
absl::StatusOr<EtcdEntryData> ParseEtcdEntry(const etcdfilespb::Entry& entry);

}  // namespace stele::storage
