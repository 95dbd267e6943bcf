#include "src/features/pki/rotation.h"

#include <algorithm>

#include "src/base/pki/certificate.h"
#include "src/features/pki/member_pki.h"
#include "src/raft/check.h"
#include "src/server/runtime/mutation.h"

namespace stele::server {
namespace {

bool IsDueForRotation(const stelepb::Authority& authority, absl::Time now) {
  constexpr double kShareOfLifetime = 0.9;
  const auto facts = pki::Describe(authority.client_certificate());
  return facts.ok() && now > facts->issued + kShareOfLifetime * facts->lifetime();
}

}  // namespace

RotationMove PlanRotation(const pki::Registry& registry,
                          const std::vector<stelepb::MemberRecord>& members, bool has_keys,
                          absl::Time now) {
  const stelepb::Authorities& authorities = registry.authorities;
  const auto begin_if = [](bool is_due) {
    return is_due ? RotationMove::kMakeNextAuthority : RotationMove::kWait;
  };
  // The only member with the new keys may be gone. In this step nothing depends on them yet.
  if (!has_keys) return begin_if(authorities.step() == stelepb::Authorities::TRUST);
  if (authorities.step() == stelepb::Authorities::STABLE) {
    return begin_if(IsDueForRotation(authorities.current(), now));
  }
  if (authorities.step() == stelepb::Authorities::REQUESTED) return begin_if(true);
  const auto missing = std::ranges::count_if(members, [&](const stelepb::MemberRecord& member) {
    return !pki::HasConfirmed(registry, member.id());
  });
  const auto missing_max = Planted(Mutation::kRotationByMajority) ? std::ssize(members) / 2 : 0;
  const bool awaits_client = std::ranges::any_of(registry.clients, [&](const auto& client) {
    return pki::AwaitsRenewal(authorities, client.second, now);
  });
  return missing > missing_max || awaits_client ? RotationMove::kWait : RotationMove::kNextStep;
}

void FollowAuthorities(const stelepb::Authorities& authorities, stelepb::Enrolment* state) {
  *state->mutable_authorities() = authorities;
  auto& keys = *state->mutable_keys();
  const auto is_unused = [&authorities](const stelepb::AuthorityKeys& each) {
    return !pki::NamesAuthority(authorities, each.authority_id());
  };
  keys.erase(std::remove_if(keys.begin(), keys.end(), is_unused), keys.end());
  STELE_CHECK(KeysOf(*state, authorities.current()) != nullptr);
  STELE_CHECK(!authorities.has_next() || KeysOf(*state, authorities.next()) != nullptr);
}

}  // namespace stele::server
