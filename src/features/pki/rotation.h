// The decisions of a CA rotation (docs/internals/joining.md). Pure.
#pragma once

#include <cstdint>
#include <vector>

#include "absl/time/time.h"
#include "proto/command.pb.h"
#include "src/base/pki/authorities.h"

namespace stele::server {

enum class RotationMove : std::uint8_t { kWait, kMakeNextAuthority, kNextStep };

// What the leader does next. `has_keys`: it has those of all CAs in the registry.
RotationMove PlanRotation(const pki::Registry& registry,
                          const std::vector<stelepb::MemberRecord>& members, bool has_keys,
                          absl::Time now);

// Makes a member's state follow the cluster's CAs, and drops the keys of all others.
// REQUIRES: the state has their keys.
void FollowAuthorities(const stelepb::Authorities& authorities, stelepb::Enrolment* state);

}  // namespace stele::server
