// Promised revisions minus restorable ones, and what the operator has accepted of that. Pure.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "proto/archive.pb.h"
#include "src/features/backup/archive/lineage.h"

namespace stele::archive {

using Loss = stelepb::ArchiveLoss;

Loss MakeLoss(const std::string& archive_id, std::int64_t first, std::int64_t last);

// The parts of `losses` that none of `others` covers.
std::vector<Loss> Without(std::vector<Loss> losses, const std::vector<Loss>& others);

// The object which says that an archive no longer promises these revisions.
std::string AcceptanceName(const Loss& loss);
std::vector<Loss> AcceptedLosses(const Lineage& lineage);

// Such as "revisions 3 to 7 of archive 0123456789abcdef".
std::string Describe(const std::vector<Loss>& losses);

// Names the losses that the operator has not accepted. Empty if there are none.
std::string LossProblem(const stelepb::BackupConfig& config, const stelepb::ArchiveProof& proof);

}  // namespace stele::archive
