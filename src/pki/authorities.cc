#include "src/pki/authorities.h"

#include "src/pki/certificate.h"
#include "src/pki/setting_names.h"

namespace stele::pki {

using stelepb::Authorities;

absl::Status NewAuthority(absl::Time now, stelepb::Authority* authority,
                          stelepb::AuthorityKeys* keys) {
  // Some TLS libraries try only the first CA that has the issuer's name.
  const std::string suffix = " " + RandomHex().substr(0, 8);
  const auto peer = NewSigner("Stele peer CA" + suffix, now, kAuthorityLifetime);
  const auto client = NewSigner(kClientAuthorityName + suffix, now, kAuthorityLifetime);
  if (!peer.ok()) return peer.status();
  if (!client.ok()) return client.status();
  authority->set_peer_certificate(peer->certificate);
  authority->set_client_certificate(client->certificate);
  keys->set_authority_id(IdOf(*authority));
  keys->set_peer_key(peer->key);
  keys->set_client_key(client->key);
  return absl::OkStatus();
}

absl::Status CheckLifetime(absl::Duration lifetime) {
  if (lifetime >= kLifetimeMin && lifetime <= kAuthorityLifetime) return absl::OkStatus();
  return absl::InvalidArgumentError("must be from 10 seconds to 10 years");
}

std::string IdOf(const stelepb::Authority& authority) {
  return DigestOf(authority.client_certificate());
}

const stelepb::Authority& SignerOfClients(const Authorities& authorities) {
  return authorities.step() >= Authorities::CLIENTS ? authorities.next() : authorities.current();
}

const stelepb::Authority& SignerOfMembers(const Authorities& authorities) {
  return authorities.step() >= Authorities::MEMBERS ? authorities.next() : authorities.current();
}

std::string ClientBundle(const Authorities& authorities) {
  return authorities.current().client_certificate() + authorities.next().client_certificate();
}

std::string PeerBundle(const Authorities& authorities) {
  return authorities.current().peer_certificate() + authorities.next().peer_certificate();
}

void Registry::Add(const std::string& name, const std::string& value,
                   std::uint64_t setting_version) {
  if (name == kAuthoritiesSetting) {
    if (authorities.ParseFromString(value)) version = setting_version;
  } else if (name.starts_with(kConfirmationsPrefix)) {
    stelepb::AuthoritiesConfirmation confirmation;
    if (confirmation.ParseFromString(value)) confirmations[name] = confirmation.version();
  } else if (name.starts_with(kClientsPrefix)) {
    if (!clients[name].ParseFromString(value)) clients.erase(name);
  } else if (name.starts_with(kInvitesPrefix)) {
    if (!invites[name].ParseFromString(value)) invites.erase(name);
  }
}

bool HasConfirmed(const Registry& registry, std::uint64_t member_id) {
  const auto found = registry.confirmations.find(MemberSetting(kConfirmationsPrefix, member_id));
  return found != registry.confirmations.end() && found->second == registry.version;
}

bool AwaitsRenewal(const Authorities& authorities, const stelepb::ClientRecord& client,
                   absl::Time now) {
  return authorities.step() == Authorities::CLIENTS && !authorities.skips_clients() &&
         client.authority_id() != IdOf(authorities.next()) &&
         absl::FromUnixMillis(client.expires_ms()) > now;
}

bool IsExpiring(const stelepb::ClientRecord& client, absl::Time now) {
  return client.expires_ms() != 0 &&
         absl::FromUnixMillis(client.expires_ms()) - now < absl::Seconds(client.lifetime_s()) / 10;
}

Authorities NextStep(Authorities authorities) {
  if (authorities.step() != Authorities::MEMBERS) {
    authorities.set_step(authorities.step() == Authorities::TRUST ? Authorities::CLIENTS
                                                                  : Authorities::MEMBERS);
    return authorities;
  }
  *authorities.mutable_current() = authorities.next();
  authorities.clear_next();
  authorities.clear_step();
  authorities.clear_skips_clients();
  return authorities;
}

}  // namespace stele::pki
