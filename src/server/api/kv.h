// The KV service: validate, translate to a command or a read, translate back.
#pragma once

#include <cstdint>
#include <memory>

#include "src/server/api/method_rows.h"
#include "src/server/api/quota.h"
#include "src/server/rpc/ports.h"

namespace stele::server {

struct KvLimits {
  int txn_ops_max = 128;
  // The most keys that the range deletes of one request may cover; 0 for no limit.
  std::uint64_t delete_keys_max = 0;
  // Of a transaction with all that are nested in it. etcd limits only each list.
  std::size_t txn_total_ops_max = SIZE_MAX;
};

// Adds the rows of etcdserverpb.KV but RangeStream, and Stele.Commit.
void AddKvMethods(const KvLimits& limits, const ClientPorts& ports,
                  std::shared_ptr<const Quota> quota, MethodRows* rows);

}  // namespace stele::server
