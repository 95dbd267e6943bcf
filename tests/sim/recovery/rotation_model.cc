#include "tests/sim/recovery/rotation_model.h"

#include <algorithm>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "src/base/pki/setting_names.h"
#include "src/features/pki/member_pki.h"
#include "src/features/pki/rotation.h"
#include "src/server/runtime/awaited.h"
#include "tests/sim/journal.h"

namespace stele::sim {
namespace {

using stelepb::Authorities;

stelepb::Command ChangeOf(const pki::Registry& registry, const Authorities& next) {
  stelepb::Command command = SettingCommand(pki::kAuthoritiesSetting, next.SerializeAsString());
  command.mutable_setting()->set_check_version(true);
  command.mutable_setting()->set_if_version(registry.version);
  return command;
}

bool Commits(Daemon* daemon, stelepb::Command command) {
  const server::Awaited<bool> done(&daemon->host());
  daemon->member().replica().proposals().Propose(
      &command, [done](const storage::CommandResult& result) { done.Set(result.status.ok()); });
  return done.WaitFor(absl::Seconds(10)).value_or(false);
}

}  // namespace

RotationModel::RotationModel(Site* site) : site_(*site) {
  stelepb::Enrolment first;
  *first.mutable_authorities()->mutable_current() = NewAuthority(&first);
  for (Machine* machine : site_.machines()) {
    files_[machine->number()] = first;
    machine->program().background = [this, machine](Daemon* daemon) {
      for (; daemon->is_ready(); daemon->host().Sleep(absl::Seconds(1))) Sync(machine, daemon);
    };
  }
}

absl::Status RotationModel::Request(Machine* at) {
  const auto registry =
      pki::Registry::Of(at->daemon()->member().replica().View()->Settings("pki/"));
  Authorities next =
      registry.version == 0 ? files_[at->number()].authorities() : registry.authorities;
  if (next.step() != Authorities::STABLE) return absl::OkStatus();
  if (registry.version != 0) next.set_step(Authorities::REQUESTED);
  return site_.Propose(at, ChangeOf(registry, next));
}

bool RotationModel::IsStable() const {
  return std::ranges::all_of(files_, [](const auto& each) {
    return each.second.authorities().step() == Authorities::STABLE;
  });
}

void RotationModel::Sync(Machine* machine, Daemon* daemon) {
  server::Replica& replica = daemon->member().replica();
  const server::Awaited<pki::Registry> read(&daemon->host());
  replica.reads().Linearizable([read](const absl::StatusOr<server::Reader::View>& view) {
    read.Set(view.ok() ? pki::Registry::Of((*view)->Settings("pki/")) : pki::Registry());
  });
  const pki::Registry registry = read.WaitFor(absl::Seconds(10)).value_or(pki::Registry());
  if (registry.version == 0) return;
  stelepb::Enrolment* const files = &files_[machine->number()];
  Authorities next = registry.authorities;
  const bool has_keys =
      FetchKeys(next.current(), files) && (!next.has_next() || FetchKeys(next.next(), files));
  if (has_keys) server::FollowAuthorities(next, files);
  CheckTrust();
  if (has_keys && !pki::HasConfirmed(registry, replica.member_id())) {
    stelepb::AuthoritiesConfirmation confirmation;
    confirmation.set_version(registry.version);
    Commits(daemon,
            SettingCommand(pki::MemberSetting(pki::kConfirmationsPrefix, replica.member_id()),
                           confirmation.SerializeAsString()));
  }
  if (!replica.facts().is_leader) return;
  switch (server::PlanRotation(registry, replica.View()->Members(), has_keys, absl::UnixEpoch())) {
    case server::RotationMove::kWait:
      return;
    case server::RotationMove::kMakeNextAuthority:
      next.set_step(Authorities::TRUST);
      *next.mutable_next() = NewAuthority(files);
      break;
    case server::RotationMove::kNextStep:
      next = pki::NextStep(std::move(next));
  }
  if (Commits(daemon, ChangeOf(registry, next)) && next.step() == Authorities::STABLE) ++finished_;
}

bool RotationModel::FetchKeys(const stelepb::Authority& authority, stelepb::Enrolment* files) {
  if (server::KeysOf(*files, authority) != nullptr) return true;
  for (const Machine* other : site_.machines()) {
    const stelepb::AuthorityKeys* const keys = server::KeysOf(files_[other->number()], authority);
    if (keys == nullptr || !other->is_ready()) continue;
    *files->add_keys() = *keys;
    return true;
  }
  return false;
}

stelepb::Authority RotationModel::NewAuthority(stelepb::Enrolment* files) {
  stelepb::Authority authority;
  authority.set_peer_certificate(absl::StrCat("<peer ", ++authorities_, ">"));
  authority.set_client_certificate(absl::StrCat("<client ", authorities_, ">"));
  files->add_keys()->set_authority_id(pki::IdOf(authority));
  return authority;
}

void RotationModel::CheckTrust() const {
  for (const auto& [signer, signs] : files_) {
    for (const auto& [other, trusts] : files_) {
      if (!absl::StrContains(pki::PeerBundle(trusts.authorities()),
                             pki::SignerOfMembers(signs.authorities()).peer_certificate()) ||
          !absl::StrContains(pki::ClientBundle(trusts.authorities()),
                             pki::SignerOfClients(signs.authorities()).client_certificate())) {
        throw Violation(absl::StrCat("distrust: m", other, " refuses what m", signer, " signs"));
      }
    }
  }
}

}  // namespace stele::sim
