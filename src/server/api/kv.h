// The KV service: validate, translate to a command or a read, translate back.
#pragma once

#include <memory>

#include "src/server/api/delete_limit.h"
#include "src/server/api/method_rows.h"
#include "src/server/api/quota.h"
#include "src/server/rpc/ports.h"

namespace stele::server {

struct KvLimits {
  int txn_ops_max = 128;
  // The most keys that the range deletes of one request may cover.
  std::uint64_t delete_keys_max = DeleteLimit::kNone;
};

// Adds the rows of etcdserverpb.KV but RangeStream, and Stele.Commit.
void AddKvMethods(const KvLimits& limits, const ClientPorts& ports,
                  std::shared_ptr<const Quota> quota, MethodRows* rows);

}  // namespace stele::server
