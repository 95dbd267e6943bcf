// Who may enter a cluster. A restore of an earlier point takes that from the newest state. Pure.
#pragma once

#include <string>
#include <vector>

#include "proto/follow.pb.h"
#include "src/storage/mvcc/state_machine.h"

namespace stele::archive {

struct AccessState {
  static AccessState Of(const storage::ReadView& view);

  stelepb::CopiedUsers users;
  std::vector<stelepb::Setting> certificates;  // the CAs, clients' records, and revocations
};

// The newest users and roles, except that a restore never turns authentication off, and that
// deleted roles return, which no user has.
stelepb::CopiedUsers UsersAfterRestore(const stelepb::CopiedUsers& point,
                                       stelepb::CopiedUsers newest);

// One line for each thing that happened between the two.
std::vector<std::string> DescribeChanges(const stelepb::CopiedUsers& before,
                                         const stelepb::CopiedUsers& after);

// Gives the store of `point` the newest `certificates`.
std::vector<stelepb::SettingChange> CertificateChanges(const AccessState& point,
                                                       const AccessState& newest);

}  // namespace stele::archive
