// Checks and repairs the repository around one backup. restic does not upload again what its index
// lists, so one damaged file would otherwise spoil all later backups.
#pragma once

#include <filesystem>
#include <string>

#include "src/fleet/transfer/restic.h"

namespace stele::fleet {

// The caller holds the fleet's lock for backups.
class RepositoryCheck {
 public:
  RepositoryCheck(const TransferContext& context, const Restic& restic);

  // Before the upload: checks the structure, and reads the next share of the data if that is due.
  void Prepare(bool is_by_command);
  // The upload must then read all files, and not only the changed ones.
  bool found_damage() const { return found_damage_; }

  // Fails if a snapshot cannot be read back. In a large repository without damage, it reads none.
  absl::Status Prove(const Strings& snapshots);
  // Empty if the repair and the upload have made the repository whole.
  std::string RemainingDamage() const;

 private:
  void CheckAndRepair(const std::string& share);
  absl::Status RemoveDamagedPacks(const std::string& report) const;

  const TransferContext& context_;
  const Restic& restic_;
  const std::filesystem::path directory_;
  bool found_damage_ = false;
  bool reads_back_ = true;
  std::string share_;  // the one that was read
};

}  // namespace stele::fleet
