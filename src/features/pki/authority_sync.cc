#include "src/features/pki/authority_sync.h"

#include <algorithm>
#include <ranges>
#include <set>
#include <utility>

#include "absl/time/clock.h"
#include "spdlog/spdlog.h"
#include "src/base/monotonic_time.h"
#include "src/base/pki/revocation_changes.h"
#include "src/base/pki/setting_names.h"
#include "src/base/status_macros.h"
#include "src/features/pki/rotation.h"
#include "src/server/recovery/join_plan.h"
#include "src/storage/member/identity.h"

namespace stele::server {
namespace {

using stelepb::Authorities;

constexpr char kFetchKeysPath[] = "/stelepb.PeerKeys/FetchKeys";
constexpr absl::Duration kFetchKeysTimeout = absl::Seconds(1);
constexpr absl::Duration kCleanupInterval = absl::Hours(1);
constexpr absl::Duration kKeepExpiredInvites = absl::Hours(24);
constexpr absl::Duration kKeepExpiredClients = absl::Hours(365 * 24);
// Beyond this number, revocations of certificates from dropped CAs make room for other settings.
constexpr std::size_t kKeptRevocations = 2000;

}  // namespace

void AddFetchKeysMethod(const MemberPki* member, MethodRows* rows) {
  Method row;
  row.path = kFetchKeysPath;
  row.on_request = [member](const std::shared_ptr<Call>& call, std::string_view /*request*/) {
    if (call->certificate_name().empty()) {
      return call->Finish(absl::PermissionDeniedError("this needs a peer certificate"));
    }
    stelepb::JoinResponse response;
    *response.mutable_keys() = member->state().keys();
    call->Reply(response.SerializeAsString());
  };
  rows->Add(std::move(row));
}

bool AuthoritySync::IsLeader() const {
  return replica_.facts->Status().leader_id == replica_.facts->member_id();
}

absl::Status AuthoritySync::Run() {
  const Reader::View local = replica_.reader->Serializable();
  STELE_TRY(FollowRevocations(*local));
  STELE_TRY(FollowMembers(*local));
  const pki::Registry known = pki::Registry::Of(local->Settings(pki::kAuthoritiesSetting));
  const bool leader_has_work =
      known.authorities.step() != Authorities::STABLE || MonotonicNow() >= next_cleanup_;
  if (known.version != 0 && known.version == confirmed_version_ &&
      !(leader_has_work && IsLeader())) {
    return absl::OkStatus();
  }
  // A member that replays old entries must not return to old CAs.
  STELE_TRY_ASSIGN(const Reader::View view, replica_.Read());
  const pki::Registry registry = pki::Registry::Of(view->Settings("pki/"));
  if (registry.authorities.cluster_id() != replica_.facts->cluster_id()) return Publish(registry);
  absl::Status status = Adopt(registry);
  if (!IsLeader()) return status;
  if (status.ok() || absl::IsNotFound(status)) {
    const RotationMove move = PlanRotation(registry, view->Members(), status.ok(), absl::Now());
    if (move == RotationMove::kMakeNextAuthority) return MakeNextAuthority(registry);
    if (move == RotationMove::kWait) step_ready_since_ = absl::InfiniteFuture();
    if (move == RotationMove::kNextStep) status = TakeNextStep(registry);
  }
  if (status.ok() && MonotonicNow() >= next_cleanup_) {
    status = RemoveStale(registry, *view);
    if (status.ok()) next_cleanup_ = MonotonicNow() + kCleanupInterval;
  }
  return status;
}

absl::Status AuthoritySync::FollowMembers(const storage::ReadView& view) {
  const std::vector<stelepb::MemberRecord> members = view.Members();
  const std::uint64_t self = replica_.facts->member_id();
  const auto own = std::ranges::find(members, self, &stelepb::MemberRecord::id);
  if (own == members.end()) return absl::OkStatus();
  const MemberUrls others = UrlsOfMembers(members, self);
  const stelepb::Enrolment state = member_.state();
  absl::Status status;
  if (!std::ranges::equal(state.peer_urls(), others.peers) ||
      !std::ranges::equal(state.client_urls(), others.clients)) {
    status = member_.Update([&others](stelepb::Enrolment* next) {
      next->mutable_peer_urls()->Assign(others.peers.begin(), others.peers.end());
      next->mutable_client_urls()->Assign(others.clients.begin(), others.clients.end());
    });
  }
  // After a restore, or a start with another --advertise.
  const std::string url = member_.address().PeerUrl();
  if (!status.ok() || IsAdopting(state) || HasPeerUrls(*own, {url})) return status;
  stelepb::Command change;
  change.mutable_member_update()->set_member_id(self);
  change.mutable_member_update()->add_peer_urls(url);
  return replica_.ChangeMembers(std::move(change));
}

absl::Status AuthoritySync::FollowRevocations(const storage::ReadView& view) {
  // A removed member must not replace the pki/root that its removal has revoked.
  if (!HasMember(view.Members(), {replica_.facts->member_id()})) return absl::OkStatus();
  pki::Registry registry = pki::Registry::Of(view.Settings(pki::kRevocationsPrefix));
  if (registry.revoked == revoked_ && !root_certificate_id_.empty()) return absl::OkStatus();
  STELE_TRY_ASSIGN(const std::string former_id, member_.FollowRevocations(revoked_));
  // The disk of a member that a spare had replaced is in the cluster again, with its keys.
  const auto own = registry.revocations.find(pki::kRevokedIdsPrefix + former_id);
  if (own != registry.revocations.end() && !own->second.removed_member().empty()) {
    own->second.clear_removed_member();
    STELE_TRY(replica_.Put(own->first, own->second.SerializeAsString()));
  }
  STELE_TRY_ASSIGN(const std::string id, member_.FollowRevocations(registry.revoked));
  revoked_ = std::move(registry.revoked);
  if (std::exchange(root_certificate_id_, id) != id) confirmed_version_ = 0;
  return absl::OkStatus();
}

// A forced cluster finds the confirmation of this disk, and has removed the other members. After a
// restore, the operator has kept the CAs, and so declared that the former disks are safe.
absl::Status AuthoritySync::RevokeLeftBehind(const pki::Registry& registry) const {
  const auto& ids = registry.root_certificate_ids;
  const bool is_forced = std::ranges::contains(std::views::values(ids), root_certificate_id_);
  const auto name = is_forced ? std::optional<std::string>("") : std::nullopt;
  for (const auto& [confirmation, id] : ids) {
    if (id == root_certificate_id_) continue;
    for (stelepb::SettingChange& change : pki::RevocationOfMember(registry, confirmation, name)) {
      stelepb::Command command;
      *command.mutable_setting() = std::move(change);
      const absl::Status status = replica_.Propose(std::move(command));
      // A store from before release 0.4.0 takes no revocations until it is finalized.
      if (!status.ok() && !absl::IsFailedPrecondition(status)) return status;
    }
  }
  return absl::OkStatus();
}

// The cluster is new, restored or forced. The CAs are those whose keys this member has.
absl::Status AuthoritySync::Publish(const pki::Registry& registry) {
  STELE_TRY(RevokeLeftBehind(registry));
  Authorities own = member_.state().authorities();
  own.set_cluster_id(replica_.facts->cluster_id());
  absl::Status status;
  // The archived CAs may be a step of a rotation behind the store.
  if (!pki::NamesAuthority(registry.authorities, pki::IdOf(own.current())) &&
      !pki::NamesAuthority(own, pki::IdOf(registry.authorities.current()))) {
    for (const auto& [name, client] : registry.clients) {
      if (status.ok()) status = replica_.Remove(name);
    }
  }
  if (status.ok()) {
    status = replica_.Put(pki::kAuthoritiesSetting, own.SerializeAsString(), registry.version);
  }
  if (!status.ok()) return status;
  status =
      member_.Update([&own](stelepb::Enrolment* state) { *state->mutable_authorities() = own; });
  if (!status.ok()) return status;
  // The confirmation has the ID of pki/root, which the first `stele cert status` should list.
  const absl::StatusOr<Reader::View> view = replica_.Read();
  return view.ok() ? Adopt(pki::Registry::Of((*view)->Settings("pki/"))) : view.status();
}

// NotFound: no member has given it the keys.
absl::Status AuthoritySync::Adopt(const pki::Registry& registry) {
  const Authorities& authorities = registry.authorities;
  if (!FetchKeys(authorities.current()) ||
      (authorities.has_next() && !FetchKeys(authorities.next()))) {
    return absl::NotFoundError("no reachable member has the keys of the new CAs");
  }
  absl::Status status = member_.Update(
      [&authorities](stelepb::Enrolment* state) { FollowAuthorities(authorities, state); });
  const std::uint64_t self = replica_.facts->member_id();
  const std::string name = pki::MemberSetting(pki::kConfirmationsPrefix, self);
  if (status.ok() && (!pki::HasConfirmed(registry, self) ||
                      registry.root_certificate_ids.at(name) != root_certificate_id_)) {
    stelepb::AuthoritiesConfirmation confirmation;
    confirmation.set_version(registry.version);
    confirmation.set_root_certificate_id(root_certificate_id_);
    status = replica_.Put(name, confirmation.SerializeAsString());
  }
  if (status.ok()) confirmed_version_ = registry.version;
  return status;
}

// Whether the member has them afterwards.
bool AuthoritySync::FetchKeys(const stelepb::Authority& authority) {
  const stelepb::Enrolment state = member_.state();
  if (KeysOf(state, authority) != nullptr) return true;
  for (const std::string& url : state.peer_urls()) {
    stelepb::JoinResponse response;
    const auto bytes = network_.CallOnce(url, kFetchKeysPath, "", kFetchKeysTimeout);
    if (!bytes.ok() || !response.ParseFromString(*bytes)) continue;
    for (const stelepb::AuthorityKeys& keys : response.keys()) {
      if (keys.authority_id() != pki::IdOf(authority)) continue;
      return member_.Update([&keys](stelepb::Enrolment* next) { *next->add_keys() = keys; }).ok();
    }
  }
  return false;
}

absl::Status AuthoritySync::TakeNextStep(const pki::Registry& registry) {
  step_ready_since_ = std::min(step_ready_since_, MonotonicNow());
  if (MonotonicNow() < step_ready_since_ + pki::PauseBeforeNextStep(registry)) {
    return absl::OkStatus();
  }
  step_ready_since_ = absl::InfiniteFuture();
  const Authorities next = pki::NextStep(registry.authorities);
  absl::Status status =
      replica_.Put(pki::kAuthoritiesSetting, next.SerializeAsString(), registry.version);
  if (status.ok() && next.step() == Authorities::STABLE) {
    spdlog::info("CA rotation: finished; the CA is now {}", pki::IdOf(next.current()));
  }
  return status;
}

// The keys are on this member's disk before the cluster hears of them.
absl::Status AuthoritySync::MakeNextAuthority(const pki::Registry& registry) {
  Authorities next = registry.authorities;
  next.set_step(Authorities::TRUST);
  stelepb::AuthorityKeys keys;
  absl::Status status = pki::NewAuthority(absl::Now(), next.mutable_next(), &keys);
  if (status.ok()) {
    status = member_.Update([&keys](stelepb::Enrolment* state) { *state->add_keys() = keys; });
  }
  if (status.ok()) {
    status = replica_.Put(pki::kAuthoritiesSetting, next.SerializeAsString(), registry.version);
  }
  if (status.ok()) spdlog::info("CA rotation: started; the next CA is {}", keys.authority_id());
  return status;
}

absl::Status AuthoritySync::RemoveStale(const pki::Registry& registry,
                                        const storage::ReadView& view) const {
  std::set<std::string> stale;
  for (const auto& [name, version] : registry.confirmations) stale.insert(name);
  for (const stelepb::MemberRecord& member : view.Members()) {
    stale.erase(pki::MemberSetting(pki::kConfirmationsPrefix, member.id()));
  }
  const absl::Time now = absl::Now();
  for (const auto& [name, invite] : registry.invites) {
    if (absl::FromUnixMillis(invite.expires_ms()) + kKeepExpiredInvites < now) stale.insert(name);
  }
  for (const auto& [name, client] : registry.clients) {
    const absl::Time expires = absl::FromUnixMillis(client.expires_ms());
    if (client.expires_ms() != 0 && expires + kKeepExpiredClients < now) stale.insert(name);
  }
  for (const std::string& id : registry.revoked.ids) {
    if (registry.clients.contains(pki::kClientsPrefix + id)) stale.insert(pki::kClientsPrefix + id);
  }
  for (const auto& [name, revocation] : registry.revocations) {
    if (registry.revocations.size() > kKeptRevocations &&
        !pki::NamesAuthority(registry.authorities, revocation.authority_id())) {
      stale.insert(name);
    }
  }
  for (const std::string& name : stale) STELE_TRY(replica_.Remove(name));
  return absl::OkStatus();
}

}  // namespace stele::server
