// The CAs of managed TLS in an encrypted archive. A restore takes the newest ones whatever its
// point, because clients have the newest certificates, and a revoked one must stay revoked.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "proto/cluster.pb.h"
#include "src/features/backup/archive/inventory.h"

namespace stele::archive {

// The content of the object.
std::string PackAuthorities(const stelepb::Enrolment& state, const storage::ReadView& view);

struct SealedAuthorities {
  std::uint64_t index = 0;
  stelepb::Enrolment state;
  std::vector<stelepb::Setting> revocations;
};

// For a restore of archive `id`: those of its successor if it has one. None if the archive has
// none.
absl::StatusOr<std::optional<SealedAuthorities>> ReadAuthorities(const Inventory& inventory,
                                                                 const std::string& id);

// What the restored store needs to go with these CAs. Fails if it knows newer ones.
absl::StatusOr<std::vector<stelepb::SettingChange>> SettingsFor(const SealedAuthorities& sealed,
                                                                const storage::ReadView& restored);

}  // namespace stele::archive
