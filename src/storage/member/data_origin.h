// Where a cluster's data comes from. The boot record and the peer protocol encode that in a string,
// the salt, which every release passes on to new members. Only this module interprets it.
#pragma once

#include <cstdint>
#include <string>

#include "proto/boot.pb.h"

namespace stele::server {

struct DataOrigin {
  enum class Kind : std::uint8_t { kFounded, kImported, kRestored, kForced };

  // Of another member, which tells only the first two fields.
  static DataOrigin OfSalt(const std::string& salt);
  static DataOrigin Of(const stelepb::BootRecord& boot);

  // The cluster had data before its first start, and its IDs do not follow from its flags.
  bool IsDerived() const { return kind != Kind::kFounded; }
  // An operator made it to take the place of another cluster.
  bool IsRecovery() const { return kind == Kind::kRestored || kind == Kind::kForced; }
  bool IsChildOf(std::uint64_t history_id) const {
    return history_id != 0 && history_id == parent_history_id;
  }
  bool IsNewlyRestored() const { return kind == Kind::kRestored && !is_confirmed; }
  bool IsNewlyRestoredAlone() const { return IsNewlyRestored() && began_alone; }

  Kind kind = Kind::kFounded;
  // Of the cluster that was restored or forced. 0 if unknown, as before release 0.5.0.
  std::uint64_t parent_history_id = 0;
  // The last entry of the member that was forced. 0 if unknown, as before release 0.6.0.
  std::uint64_t forced_index = 0;
  // False from a restore or --force-new-cluster until the member's first admission.
  bool is_confirmed = true;
  bool began_alone = false;
  // This member was forced, and has had the flag at every start since.
  bool keeps_force_flag = false;
};

// `distinction` tells the new cluster from all others.
std::string SaltOfRestore(const std::string& distinction);
std::string SaltOfForce(const std::string& distinction, std::uint64_t last_index);
// Add this after the IDs are computed, so that all releases restore a backup to the same cluster.
std::string WithParent(const std::string& salt, std::uint64_t history_id);

}  // namespace stele::server
