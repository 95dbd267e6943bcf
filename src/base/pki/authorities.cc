#include "src/base/pki/authorities.h"

#include <algorithm>
#include <cstring>

#include "absl/strings/ascii.h"
#include "src/base/managed_authority.h"
#include "src/base/pki/certificate.h"
#include "src/base/pki/setting_names.h"

namespace stele::pki {

using stelepb::Authorities;

namespace {

constexpr std::size_t kAgentIdDigits = 12;

bool OutlivesExpiry(const stelepb::ClientRecord& record, const std::string& id) {
  return record.user().starts_with("agent-") &&
         record.user().ends_with("-" + id.substr(0, kAgentIdDigits));
}

absl::Status ExpiredError() {
  return absl::PermissionDeniedError(
      "this certificate has expired; an operator can admit its user again with `stele cert issue`");
}

}  // namespace

absl::Status NewAuthority(absl::Time now, stelepb::Authority* authority,
                          stelepb::AuthorityKeys* keys) {
  // Some TLS libraries try only the first CA that has the issuer's name.
  const std::string suffix = " " + RandomHex().substr(0, 8);
  const auto peer = NewSigner("Stele peer CA" + suffix, now, kAuthorityLifetime);
  const auto client = NewSigner(server::kClientAuthorityName + suffix, now, kAuthorityLifetime);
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

bool NamesAuthority(const Authorities& authorities, const std::string& authority_id) {
  return authority_id == IdOf(authorities.current()) ||
         (authorities.has_next() && authority_id == IdOf(authorities.next()));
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
    root_certificate_ids[name] = confirmation.root_certificate_id();
  } else if (name.starts_with(kClientsPrefix)) {
    if (!clients[name].ParseFromString(value)) clients.erase(name);
  } else if (name.starts_with(kInvitesPrefix)) {
    if (!invites[name].ParseFromString(value)) invites.erase(name);
  } else if (name.starts_with(kRevokedIdsPrefix)) {
    revoked.ids.insert(name.substr(std::strlen(kRevokedIdsPrefix)));
    stelepb::Revocation& revocation = revocations[name];
    // Release 0.3.0 of `stele cert issue` would register that key under an ID of its own.
    if (revocation.ParseFromString(value) && !revocation.key_id().empty()) {
      revoked.ids.insert(revocation.key_id());
    }
  } else if (name.starts_with(kRevokedUsersPrefix) && revocations[name].ParseFromString(value)) {
    const std::string user = name.substr(std::strlen(kRevokedUsersPrefix));
    generation_versions[user] = setting_version;
    revoked.generations[user] = revocations[name].generation();
  }
}

std::string IdOfClientSetting(const std::string& name) {
  return name.substr(std::strlen(kClientsPrefix));
}

bool IsOwnCertificate(const Authorities& authorities, const std::string& certificate) {
  return IsSignedBy(certificate, authorities.current().client_certificate()) ||
         IsSignedBy(certificate, authorities.next().client_certificate());
}

absl::Status RevokedError() {
  return absl::PermissionDeniedError(
      "this certificate was revoked; get a new one with `stele cert issue`, or a token for an "
      "agent with `stele member invite --agent`");
}

absl::StatusOr<std::string> FindClient(const Registry& registry, const std::string& key_id,
                                       const std::string& certificate, absl::Time now) {
  const absl::StatusOr<CertificateFacts> facts = Describe(certificate);
  const bool is_of_key = facts.ok() && facts->key_id == key_id;
  if (registry.revoked.ids.contains(key_id) ||
      (is_of_key && registry.revoked.Covers(facts->client))) {
    return RevokedError();
  }
  if (is_of_key && registry.clients.contains(kClientsPrefix + facts->client.id) &&
      IsOwnCertificate(registry.authorities, certificate)) {
    const std::string& id = facts->client.id;
    if (facts->expires > now || OutlivesExpiry(registry.clients.at(kClientsPrefix + id), id)) {
      return id;
    }
    return ExpiredError();
  }
  for (const auto& [name, record] : registry.clients) {
    std::string id = IdOfClientSetting(name);
    if ((record.key_id().empty() ? id : record.key_id()) != key_id) continue;
    if (registry.revoked.ids.contains(id)) return RevokedError();
    const bool has_expired =
        record.expires_ms() != 0 && absl::FromUnixMillis(record.expires_ms()) <= now;
    if (has_expired && !OutlivesExpiry(record, id)) return ExpiredError();
    return id;
  }
  return absl::NotFoundError(
      "the cluster does not know this key; get a certificate with `stele cert issue`, or a "
      "token for an agent with `stele member invite --agent`");
}

std::string AgentUser(const std::string& host, const std::string& id) {
  std::string name = host.substr(0, 40);
  std::ranges::replace_if(
      name, [](unsigned char c) { return !absl::ascii_isalnum(c) && c != '.'; }, '-');
  return absl::StrCat("agent-", name, "-", id.substr(0, kAgentIdDigits));
}

std::vector<std::string> RemovedKeyHolders(const Registry& registry) {
  std::vector<std::string> names;
  for (const auto& [setting, revocation] : registry.revocations) {
    if (!revocation.removed_member().empty() &&
        NamesAuthority(registry.authorities, revocation.authority_id())) {
      names.push_back(revocation.removed_member());
    }
  }
  return names;
}

absl::Duration PauseBeforeNextStep(const Registry& registry) {
  // A client that has just read its files needs this long to connect with them.
  constexpr absl::Duration kStepPause = absl::Seconds(2);
  const Authorities& authorities = registry.authorities;
  if (authorities.step() != Authorities::CLIENTS || authorities.skips_clients()) return kStepPause;
  // The first copy of a directory confirms for all of them, so the others need time to ask.
  const bool is_watched = std::ranges::any_of(
      registry.clients, [](const auto& client) { return client.second.is_watched(); });
  return std::max(is_watched ? 3 * kWatchInterval : kStepPause,
                  absl::Seconds(authorities.grace_s()));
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
  authorities.clear_grace_s();
  return authorities;
}

}  // namespace stele::pki
