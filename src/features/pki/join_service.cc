#include "src/features/pki/join_service.h"

#include <utility>

#include "absl/time/clock.h"
#include "fmt/format.h"
#include "spdlog/spdlog.h"
#include "src/base/pki/authorities.h"
#include "src/base/pki/setting_names.h"
#include "src/base/pki/token.h"
#include "src/base/status_macros.h"
#include "src/base/text/time_text.h"
#include "src/features/pki/initial_auth.h"
#include "src/storage/state_machine/apply_rules.h"

namespace stele::server {
namespace {

using stelepb::JoinRequest;

constexpr double kClientRenewalShare = 0.5;

absl::Status TokenRefused(const std::string& why) {
  return absl::PermissionDeniedError(why + "; get a new one with `stele member invite`");
}

// Errors that another attempt or another member may not have.
absl::Status Transient(const absl::Status& status) {
  return status.ok() ? status : absl::UnavailableError(status.message());
}

}  // namespace

absl::Status CheckInvite(const stelepb::Invite& invite, const stelepb::Authorities& authorities,
                         bool for_agent, const std::string& key_id, absl::Time now) {
  if (authorities.step() != stelepb::Authorities::STABLE ||
      invite.authority_id() != pki::IdOf(authorities.current())) {
    return TokenRefused("the token is older than a CA rotation");
  }
  if (invite.for_agent() != for_agent) {
    return absl::PermissionDeniedError(
        for_agent ? "the token is for a member; an agent needs `stele member invite --agent`"
                  : "the token is for an agent; a member needs `stele member invite`");
  }
  if (invite.used_by() == key_id) return absl::OkStatus();
  if (!invite.used_by().empty()) return TokenRefused("the token was already used");
  const absl::Time expires = absl::FromUnixMillis(invite.expires_ms());
  if (now < expires) return absl::OkStatus();
  return TokenRefused(fmt::format("the token expired at {}, and the member's clock shows {}",
                                  text::TimeText(expires), text::TimeText(now)));
}

struct JoinService::Caller {
  const JoinRequest& request;
  std::string key_id;
  Reader::View view;
  stelepb::Authorities authorities;
};

JoinService::JoinService(const MemberPki* member, const BlockingReplica& replica)
    : member_(*member), replica_(replica) {
  Method row;
  row.path = kJoinPath;
  row.on_request = [this](std::shared_ptr<Call> call, std::string_view bytes) {
    JoinRequest request;
    if (absl::Status fault = ParseRequest(bytes, &request); !fault.ok()) return call->Finish(fault);
    requests_.Post([this, call = std::move(call), request = std::move(request)] {
      if (call->ended()) return;
      const absl::StatusOr<stelepb::JoinResponse> response = Answer(request);
      if (!response.ok()) return call->Finish(response.status());
      if (request.kind() == JoinRequest::ENROL_MEMBER ||
          request.kind() == JoinRequest::ENROL_AGENT) {
        spdlog::info("{} has joined with a token as {}", call->peer(),
                     request.kind() == JoinRequest::ENROL_AGENT ? "an agent" : "a member");
      }
      call->Reply(response->SerializeAsString());
    });
  };
  methods_.Add(std::move(row));
  requests_.set_wake([this] { thread_.Wake(); });
  thread_.Start();
}

absl::StatusOr<stelepb::JoinResponse> JoinService::Answer(const JoinRequest& request) const {
  const stelepb::Enrolment state = member_.state();
  stelepb::JoinResponse response;
  response.set_time_ms(absl::ToUnixMillis(absl::Now()));
  if (request.kind() == JoinRequest::GREET) {
    *response.mutable_authorities() = state.authorities();
    return response;
  }
  STELE_TRY_ASSIGN(const std::string key_id, pki::KeyIdOfRequest(request.signing_request()));
  const absl::StatusOr<Reader::View> view = replica_.Read();
  if (!view.ok()) return Transient(view.status());
  const Caller caller{request, key_id, *view,
                      pki::Registry::Of((*view)->Settings(pki::kAuthoritiesSetting)).authorities};
  const stelepb::AuthorityKeys* const keys = KeysOf(state, caller.authorities.current());
  if (keys == nullptr) return absl::UnavailableError("this member lacks the CA's keys");
  const MemberUrls urls = UrlsOfMembers((*view)->Members());
  absl::Status status = absl::InvalidArgumentError("unknown kind of request");
  if (request.kind() == JoinRequest::ENROL_MEMBER) {
    status = UseToken(caller, caller.key_id);
    *response.add_keys() = *keys;
    response.mutable_peer_urls()->Assign(urls.peers.begin(), urls.peers.end());
  } else if (request.kind() == JoinRequest::ENROL_AGENT) {
    status = EnrolAgent(caller);
  } else if (request.kind() == JoinRequest::RENEW) {
    const absl::StatusOr<std::string> certificate = Renew(caller);
    status = certificate.status();
    response.set_certificate(certificate.value_or(""));
  }
  if (!status.ok()) return status;
  *response.mutable_authorities() = caller.authorities;
  response.mutable_client_urls()->Assign(urls.clients.begin(), urls.clients.end());
  return response;
}

absl::Status JoinService::UseToken(const Caller& caller, const std::string& id) const {
  const auto setting = FindSetting(*caller.view, pki::InviteSetting(caller.request.secret()));
  stelepb::Invite invite;
  if (!setting || !invite.ParseFromString(setting->value())) {
    return TokenRefused(
        "the cluster does not know the token, which is mistyped, long expired, or older than a "
        "revocation or a member's removal");
  }
  absl::Status status =
      CheckInvite(invite, caller.authorities, caller.request.kind() == JoinRequest::ENROL_AGENT, id,
                  absl::Now());
  if (!status.ok() || !invite.used_by().empty()) return status;
  invite.set_used_by(id);
  return Transient(replica_.Put(setting->name(), invite.SerializeAsString(), setting->version()));
}

absl::Status JoinService::EnrolAgent(const Caller& caller) const {
  const pki::Registry registry = pki::Registry::Of(caller.view->Settings("pki/"));
  const auto id = pki::FindClient(registry, caller.key_id, caller.request.certificate());
  if (absl::IsPermissionDenied(id.status())) return id.status();
  // An agent that joins again keeps its ID and its user, whichever key it has by now.
  const std::string own_id = id.value_or(caller.key_id);
  STELE_TRY(UseToken(caller, own_id));
  stelepb::ClientRecord record;
  if (own_id != caller.key_id) record.set_key_id(caller.key_id);
  record.set_user(pki::AgentUser(caller.request.name(), own_id));
  record.set_lifetime_s(caller.authorities.lifetime_s());
  absl::Status status = AddUserWithRole(replica_, record.user(), "", pki::kAgentRole);
  if (status.ok()) {
    status = replica_.Put(pki::kClientsPrefix + own_id, record.SerializeAsString());
  }
  return Transient(status);
}

absl::Status JoinService::NoteInUse(const Caller& caller, const std::string& id,
                                    const pki::CertificateFacts& facts) const {
  const auto setting = FindSetting(*caller.view, pki::kClientsPrefix + id);
  stelepb::ClientRecord record;
  if (caller.request.is_unconfirmed() || !setting || !record.ParseFromString(setting->value())) {
    return absl::OkStatus();
  }
  const std::string authority_id = pki::IdOf(pki::SignerOfClients(caller.authorities));
  const absl::Time noted = absl::FromUnixMillis(record.expires_ms());
  const bool is_from_wrong_clock =
      noted > absl::Now() + absl::Seconds(record.lifetime_s()) + pki::kBackdating;
  // Copies of a directory report different certificates, of which the newest counts.
  if (record.authority_id() != authority_id || facts.expires > noted || is_from_wrong_clock) {
    record.set_authority_id(authority_id);
    record.set_expires_ms(absl::ToUnixMillis(facts.expires));
    record.set_key_id(facts.key_id == id ? "" : facts.key_id);
  }
  if (caller.request.watches()) record.set_is_watched(true);
  const std::string value = record.SerializeAsString();
  if (value == setting->value()) return absl::OkStatus();
  return Transient(replica_.Put(setting->name(), value, setting->version()));
}

absl::StatusOr<std::string> JoinService::Renew(const Caller& caller) const {
  const pki::Registry registry = pki::Registry::Of(caller.view->Settings("pki/"));
  const absl::Time now = absl::Now();
  const auto id = pki::FindClient(registry, caller.key_id, caller.request.certificate(), now);
  if (!id.ok()) return absl::PermissionDeniedError(id.status().message());
  const stelepb::ClientRecord& record = registry.clients.at(pki::kClientsPrefix + *id);
  const stelepb::Authority& signer = pki::SignerOfClients(caller.authorities);
  const std::string& in_use = caller.request.certificate();
  const absl::StatusOr<pki::CertificateFacts> facts = pki::Describe(in_use);
  if (facts.ok() && facts->key_id == caller.key_id && facts->name == record.user() &&
      pki::IsSignedBy(in_use, signer.client_certificate()) &&
      !pki::IsDue(*facts, now, kClientRenewalShare)) {
    STELE_TRY(NoteInUse(caller, *id, *facts));
    return absl::StatusOr<std::string>("");
  }
  const stelepb::Enrolment state = member_.state();
  const stelepb::AuthorityKeys* const keys = KeysOf(state, signer);
  if (keys == nullptr) return absl::UnavailableError("this member lacks the CA's keys");
  pki::Subject subject = {.name = record.user(),
                          .signing_request = caller.request.signing_request(),
                          .id = *id,
                          .generation = registry.revoked.GenerationOf(record.user())};
  // Members of release 0.3.0 know a client only by its first key.
  const std::string& next = caller.request.next_signing_request();
  if (!next.empty() && storage::IsFinalizedFor(storage::ApplyRule::kRevocations, *caller.view)) {
    if (!pki::NamesSuccessor(subject.signing_request, next)) {
      return absl::InvalidArgumentError("the present key has not signed for the next one");
    }
    subject.signing_request = next;
  }
  return pki::Sign({signer.client_certificate(), keys->client_key()}, subject, now,
                   absl::Seconds(record.lifetime_s()));
}

}  // namespace stele::server
