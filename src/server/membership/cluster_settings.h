// The settings under cluster/, and what they make of a request to add a member.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "proto/cluster.pb.h"
#include "proto/command.pb.h"
#include "src/storage/mvcc/state_machine.h"

namespace stele::server {

struct ClusterSettings {
  stelepb::ClusterPolicy policy;
  std::map<std::uint64_t, stelepb::MemberPlacement> placements;  // by member ID
  // The members that a spare has replaced or is about to, with the version of their mark.
  std::map<std::uint64_t, std::uint64_t> replaced;

  static ClusterSettings Read(const storage::ReadView& view);
  const stelepb::MemberPlacement& PlacementOf(std::uint64_t member_id) const;
};

// A replaced member that asks for a successor is added anew, and a member beyond the number of
// voters becomes a spare. Fails for a pod beyond the size of its StatefulSet.
absl::Status ApplyPolicy(const ClusterSettings& settings,
                         const std::vector<stelepb::MemberRecord>& members,
                         stelepb::Command* change);

// The names of the members whose hosts hold the fleet's reboot lock.
std::set<std::string> RebootingMembers(const storage::ReadView& view);

}  // namespace stele::server
