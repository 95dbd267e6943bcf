// The cluster's CAs: which one signs what in each step of a rotation, and what a step waits for.
// Pure, except for NewAuthority.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "proto/cluster.pb.h"
#include "src/base/pki/revocations.h"

namespace stele::pki {

// In every member's certificate, so that the join port can be verified under any address.
inline constexpr char kMemberHostName[] = "member.stele.invalid";
inline constexpr char kAgentRole[] = "fleet-agent";
inline constexpr absl::Duration kLifetimeMin = absl::Seconds(10);
inline constexpr absl::Duration kAuthorityLifetime = absl::Hours(10 * 365 * 24);
// `stele cert renew --watch` asks at least this often.
inline constexpr absl::Duration kWatchInterval = absl::Seconds(4);

absl::Status NewAuthority(absl::Time now, stelepb::Authority* authority,
                          stelepb::AuthorityKeys* keys);
absl::Status CheckLifetime(absl::Duration lifetime);

// What a token pins.
std::string IdOf(const stelepb::Authority& authority);
bool NamesAuthority(const stelepb::Authorities& authorities, const std::string& authority_id);

const stelepb::Authority& SignerOfClients(const stelepb::Authorities& authorities);
const stelepb::Authority& SignerOfMembers(const stelepb::Authorities& authorities);
// The certificates to trust, in PEM.
std::string ClientBundle(const stelepb::Authorities& authorities);
std::string PeerBundle(const stelepb::Authorities& authorities);

// What the settings under pki/ say.
struct Registry {
  stelepb::Authorities authorities;
  std::uint64_t version = 0;                                 // of `authorities`; 0: there are none
  std::map<std::string, std::uint64_t> confirmations;        // by the name of the setting
  std::map<std::string, stelepb::ClientRecord> clients;      // likewise
  std::map<std::string, stelepb::Invite> invites;            // likewise
  std::map<std::string, std::string> root_certificate_ids;   // by the name of the confirmation
  std::map<std::string, stelepb::Revocation> revocations;    // by the name of the setting
  std::map<std::string, std::uint64_t> generation_versions;  // of the settings, by user
  Revocations revoked;

  // Ignores names and values that it does not know.
  void Add(const std::string& name, const std::string& value, std::uint64_t setting_version);

  template <class Settings>
  static Registry Of(const Settings& settings) {
    Registry registry;
    for (const auto& each : settings) registry.Add(each.name(), each.value(), each.version());
    return registry;
  }
};

// `name` begins with kClientsPrefix.
std::string IdOfClientSetting(const std::string& name);
// Whether one of the client CAs has signed it. Ignores times.
bool IsOwnCertificate(const stelepb::Authorities& authorities, const std::string& certificate);

// The ID under which the holder of this key gets certificates. It must have a certificate from a
// trusted CA, or else the newest key of the ID. NotFound: it has neither. PermissionDenied:
// revoked, or expired at `now`. An agent's certificate belongs to its host, which may have been
// switched off, so its expiry does not count.
absl::StatusOr<std::string> FindClient(const Registry& registry, const std::string& key_id,
                                       const std::string& certificate,
                                       absl::Time now = absl::InfinitePast());
absl::Status RevokedError();

// The ID is part of the name, so that a host cannot choose to be an existing user.
std::string AgentUser(const std::string& host, const std::string& id);

// The names of the removed members that had the keys of a CA which is still trusted.
std::vector<std::string> RemovedKeyHolders(const Registry& registry);

// How long a rotation stays at its step once it waits for nobody.
absl::Duration PauseBeforeNextStep(const Registry& registry);

bool HasConfirmed(const Registry& registry, std::uint64_t member_id);
// Whether the present step of a rotation waits for this client to renew its certificate.
bool AwaitsRenewal(const stelepb::Authorities& authorities, const stelepb::ClientRecord& client,
                   absl::Time now);
// Whether it is in the last tenth of its life, or expired.
bool IsExpiring(const stelepb::ClientRecord& client, absl::Time now);

// The step after TRUST, CLIENTS or MEMBERS.
stelepb::Authorities NextStep(stelepb::Authorities authorities);

}  // namespace stele::pki
