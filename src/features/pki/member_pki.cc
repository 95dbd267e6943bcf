#include "src/features/pki/member_pki.h"

#include <algorithm>
#include <filesystem>
#include <system_error>
#include <utility>

#include "absl/time/clock.h"
#include "fmt/format.h"
#include "src/base/pki/authorities.h"
#include "src/base/pki/client_files.h"
#include "src/base/pki/join_client.h"
#include "src/base/pki/key_pair.h"
#include "src/base/pki/private_file.h"
#include "src/base/prefix.h"
#include "src/base/status_macros.h"
#include "src/base/text/time_text.h"

namespace stele::server {
namespace {

constexpr std::uint32_t kEnrolmentFormat = 1;

// From half to three quarters of its life, so that members do not all renew at once.
double RenewalShareOf(const std::string& certificate) {
  constexpr double kValues = 256;
  return 0.5 + 0.25 * std::stoi(pki::DigestOf(certificate).substr(0, 2), nullptr, 16) / kValues;
}

}  // namespace

absl::StatusOr<stelepb::Enrolment> ReadEnrolment(const std::string& directory) {
  const std::string path = directory + "/state";
  STELE_TRY_ASSIGN(const std::string bytes, pki::ReadPrivateFile(path));
  stelepb::Enrolment state;
  const bool is_parsed = state.ParseFromString(bytes);
  if (is_parsed && state.format() > kEnrolmentFormat) {
    return absl::FailedPreconditionError(path + ": was written by a newer release of Stele");
  }
  if (!is_parsed || state.format() == 0 ||
      (!state.is_erased() && KeysOf(state, state.authorities().current()) == nullptr)) {
    return absl::FailedPreconditionError(
        path + ": is damaged. Move it away, and start with --join and a new token");
  }
  return state;
}

const stelepb::AuthorityKeys* KeysOf(const stelepb::Enrolment& state,
                                     const stelepb::Authority& authority) {
  const auto found =
      std::ranges::find(state.keys(), pki::IdOf(authority), &stelepb::AuthorityKeys::authority_id);
  return found == state.keys().end() ? nullptr : &*found;
}

MemberPki::MemberPki(std::string directory, pki::Address address,
                     std::vector<std::string> more_hosts)
    : directory_(std::move(directory)),
      address_(std::move(address)),
      more_hosts_(std::move(more_hosts)) {}

absl::StatusOr<std::unique_ptr<MemberPki>> MemberPki::Open(Host* host, std::string directory,
                                                           stelepb::Enrolment state,
                                                           std::vector<std::string> more_hosts) {
  STELE_TRY_ASSIGN(const pki::Address address, pki::ParseAddress(state.address()));
  std::unique_ptr<MemberPki> member(
      new MemberPki(std::move(directory), address, std::move(more_hosts)));
  state.set_format(kEnrolmentFormat);
  const absl::Status status = member->Update([&state](stelepb::Enrolment* own) { *own = state; });
  if (!status.ok()) return status;
  member->renewal_ = std::make_unique<RepeatingTask>(
      host, "cannot renew this member's certificates",
      pki::RenewalInterval(absl::Seconds(state.authorities().lifetime_s())), [self = member.get()] {
        const std::lock_guard lock(self->mutex_);
        return self->WriteFiles();
      });
  return member;
}

stelepb::Enrolment MemberPki::state() const {
  const std::lock_guard lock(mutex_);
  return state_;
}

absl::Status MemberPki::Update(absl::FunctionRef<void(stelepb::Enrolment*)> change) {
  const std::lock_guard lock(mutex_);
  if (state_.is_erased()) return absl::CancelledError("the member was removed");
  stelepb::Enrolment next = state_;
  change(&next);
  STELE_TRY(pki::WritePrivateFile(directory_ + "/state", next.SerializeAsString()));
  state_ = std::move(next);
  return WriteFiles();
}

absl::StatusOr<std::string> MemberPki::FollowRevocations(pki::Revocations revoked) {
  const std::lock_guard lock(mutex_);
  revoked_ = std::move(revoked);
  STELE_TRY(WriteFiles());
  const pki::ClientFiles root{directory_ + "/root"};
  const auto facts = pki::Describe(pki::ReadPrivateFile(root.certificate()).value_or(""));
  if (!facts.ok()) return Prefix(root.certificate() + ": ", facts.status());
  return facts->client.id;
}

absl::Status MemberPki::Erase() {
  renewal_.reset();
  const std::lock_guard lock(mutex_);
  state_.Clear();
  state_.set_format(kEnrolmentFormat);
  state_.set_is_erased(true);
  // The file stays, so that the next start neither makes new CAs nor serves without TLS.
  absl::Status status = pki::WritePrivateFile(directory_ + "/state", state_.SerializeAsString());
  std::error_code error;
  for (const auto& entry : std::filesystem::directory_iterator(directory_, error)) {
    if (!error && entry.path().filename() != "state") std::filesystem::remove_all(entry, error);
  }
  if (error) status.Update(absl::UnknownError(directory_ + ": " + error.message()));
  return status;
}

absl::Status MemberPki::WriteFiles() const {
  const stelepb::Authorities& authorities = state_.authorities();
  const pki::ClientFiles root{directory_ + "/root"};
  std::vector<std::string> hosts = more_hosts_;
  hosts.insert(hosts.end(), {address_.host, "localhost", "127.0.0.1", pki::kMemberHostName});
  std::ranges::sort(hosts);
  hosts.erase(std::unique(hosts.begin(), hosts.end()), hosts.end());
  std::vector<std::string> peer_hosts = {address_.host};
  if (authorities.is_adopted()) peer_hosts.emplace_back(pki::kMemberHostName);
  std::vector<std::string> endpoints = {address_.ClientUrl()};
  endpoints.insert(endpoints.end(), state_.client_urls().begin(), state_.client_urls().end());

  absl::Status status =
      pki::WritePrivateFile(directory_ + "/peer-ca.crt", pki::PeerBundle(authorities));
  status.Update(pki::WritePrivateFile(directory_ + "/ca.crt", pki::ClientBundle(authorities)));
  status.Update(pki::WritePrivateFile(root.ca(), pki::ClientBundle(authorities)));
  if (!status.ok()) return status;
  const stelepb::Authority& signer = pki::SignerOfMembers(authorities);
  status.Update(Renew("peer", signer, {"stele peer", "", pki::Usage::kPeer, peer_hosts}));
  status.Update(Renew("server", signer, {"stele member", "", pki::Usage::kServer, hosts}));
  status.Update(Renew("root/client", pki::SignerOfClients(authorities), {"root", ""}));
  status.Update(root.WriteEndpoints(endpoints));
  return status;
}

absl::Status MemberPki::Renew(const std::string& stem, const stelepb::Authority& authority,
                              pki::Subject subject) const {
  const std::string path = fmt::format("{}/{}.crt", directory_, stem);
  STELE_TRY_ASSIGN(const pki::KeyPair pair, pki::ReadKeyPair(directory_ + "/" + stem));
  const stelepb::AuthorityKeys* const keys = KeysOf(state_, authority);
  if (keys == nullptr) return absl::FailedPreconditionError(path + ": the CA's key is missing");
  const pki::Signer signer = subject.usage == pki::Usage::kPeer
                                 ? pki::Signer{authority.peer_certificate(), keys->peer_key()}
                                 : pki::Signer{authority.client_certificate(), keys->client_key()};
  const std::string& old = pair.certificate;
  const absl::StatusOr<pki::CertificateFacts> facts = pki::Describe(old);
  const absl::Time now = absl::Now();
  const auto is_covered = [&old](const std::string& host) {
    return pki::IsValidForHost(old, host);
  };
  const bool is_in_force =
      facts.ok() && (subject.usage != pki::Usage::kClient || !revoked_.Covers(facts->client));
  if (is_in_force && !pki::IsDue(*facts, now, RenewalShareOf(old)) &&
      facts->key_id == pki::IdOfKey(pair.key) && pki::IsSignedBy(old, signer.certificate) &&
      std::ranges::all_of(subject.hosts, is_covered)) {
    return absl::OkStatus();
  }
  const absl::StatusOr<std::string> key = pki::NewKey();
  STELE_TRY_ASSIGN(subject.signing_request, key.ok() ? pki::MakeSigningRequest(*key) : key);
  // Revoking root's ID must also shut out earlier copies of the directory.
  if (is_in_force) subject.id = facts->client.id;
  subject.generation = is_in_force ? facts->client.generation : revoked_.GenerationOf(subject.name);
  const absl::Duration lifetime = absl::Seconds(state_.authorities().lifetime_s());
  const absl::StatusOr<std::string> certificate = pki::Sign(signer, subject, now, lifetime);
  if (!certificate.ok()) return Prefix(path + ": ", certificate.status());
  absl::Status status = pki::WriteKeyPair(directory_ + "/" + stem, {*certificate, *key});
  if (status.ok() && facts.ok()) {
    spdlog::info("renewed {} until {}", path, text::TimeText(now + lifetime));
  }
  return status;
}

}  // namespace stele::server
