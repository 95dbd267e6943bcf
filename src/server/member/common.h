// What all parts of a member read or count in. It outlives them.
#pragma once

#include <memory>

#include "src/server/flags/cgroup.h"
#include "src/server/flags/memory_budget.h"
#include "src/server/flags/options.h"
#include "src/server/flags/resource_limits.h"
#include "src/server/metrics/limit_hits.h"
#include "src/server/rpc/answer_memory.h"
#include "src/server/runtime/host.h"
#include "src/server/runtime/open_files.h"
#include "src/server/tls/peer_certificates.h"
#include "src/storage/state_machine/apply_rules.h"

namespace stele::server {

struct Common {
  const Options& options;
  Host& host;
  const Clock& clock = host;
  const MemoryBudget memory_budget = PlanMemory(options.cache_bytes, options.large_response_bytes,
                                                CgroupMemoryLimit(), MachineMemory());
  const ResourceLimits resource_limits =
      PlanResourceLimits(options, UsableMemory(), OpenFileLimit());
  const std::shared_ptr<LimitHits> limit_hits = std::make_shared<LimitHits>();
  const std::shared_ptr<AnswerMemory> answer_memory =
      std::make_shared<AnswerMemory>(resource_limits.memory_bytes);
  const std::shared_ptr<PeerCertificates> peer_certificates = std::make_shared<PeerCertificates>();
  // What the member announces. The simulator lowers it to stand in for an earlier release.
  const storage::ApplyRule apply_rule = storage::kNewestApplyRule;
};

}  // namespace stele::server
