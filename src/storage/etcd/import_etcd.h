// What an etcd server kept becomes a store: every version of every key at its revision, leases,
// alarms, users and roles. Who its members were does not count. A snapshot that Stele has served
// also has the rest of its store (own_records.h).
#pragma once

#include <atomic>
#include <cstdint>

#include "absl/functional/function_ref.h"
#include "absl/status/statusor.h"
#include "src/storage/engine/engine.h"
#include "src/storage/etcd/bolt_file.h"
#include "src/storage/etcd/etcd_records.h"

namespace stele::storage {

// Fills `engine`, which is empty, and answers the current revision. Equal files make equal stores.
// Holds the keys in memory, as etcd does, without their values. Nothing is flushed. kDataLoss:
// the file is damaged. kOutOfRange: it is of a newer etcd than Stele knows. `moved` hears of the
// bytes that were taken over. kCancelled once `*stop` is set.
absl::StatusOr<std::int64_t> ImportEtcd(const BoltFile& file, Engine* engine,
                                        absl::FunctionRef<void(std::uint64_t)> moved,
                                        const std::atomic<bool>* stop = nullptr);

}  // namespace stele::storage
