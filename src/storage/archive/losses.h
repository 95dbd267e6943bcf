// The parts of the retained history that cannot be restored. Pure.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "proto/archive.pb.h"
#include "src/storage/archive/catalog.h"

namespace stele::archive {

// The revisions of `wanted` that `restorable` lacks, except those from before `since_ms`.
std::vector<stelepb::ArchiveLoss> FindLosses(const Interval& wanted,
                                             const std::vector<Interval>& restorable,
                                             std::int64_t since_ms);

// Names the losses that the operator has not accepted. Empty if there are none.
std::string LossProblem(const stelepb::BackupConfig& config, const stelepb::ArchiveProof& proof);

}  // namespace stele::archive
