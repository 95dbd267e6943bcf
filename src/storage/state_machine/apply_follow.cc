// The commands of a cluster that follows another, and what following forbids.
#include <algorithm>
#include <optional>
#include <utility>

#include "src/base/quota_names.h"
#include "src/base/status_macros.h"
#include "src/storage/auth/auth_changes.h"
#include "src/storage/mvcc/errors.h"
#include "src/storage/state_machine/apply_pass.h"
#include "src/storage/tables/follow_rules.h"
#include "src/storage/tables/piece_loader.h"

namespace stele::storage {
namespace {

using stelepb::FollowCommand;
using stelepb::FollowPlan;
using stelepb::FollowState;
using CopiedLeases = google::protobuf::RepeatedPtrField<stelepb::CopiedLease>;

void GrantCopied(ApplyPass& pass, const CopiedLeases& leases) {
  for (const stelepb::CopiedLease& lease : leases) {
    if (lease.id() == 0) continue;
    const std::int64_t ttl_seconds = std::max<std::int64_t>(lease.ttl_seconds(), 1);
    if (pass.leases.Contains(lease.id())) {
      pass.leases.Revoke(lease.id(), &pass.batch);
      pass.output.lease_changes.push_back({LeaseChange::Kind::kRevoked, lease.id(), 0});
    }
    pass.leases.Grant(lease.id(), ttl_seconds, &pass.batch);
    pass.output.lease_changes.push_back({LeaseChange::Kind::kGranted, lease.id(), ttl_seconds});
  }
}

absl::Status ChangePlan(ApplyPass& pass, raft::Index index, const FollowCommand::PlanChange& change,
                        FollowState state) {
  const std::int64_t revision = pass.writes.current_revision();
  const bool begins =
      state.plan().phase() == FollowPlan::ALONE && change.plan().phase() == FollowPlan::FOLLOWING;
  if (change.if_version() != state.version() ||
      (change.if_revision() != 0 && change.if_revision() != revision) ||
      (begins && revision != 1) || (ServesAlone(change.plan()) && !HasReadableKeys(state))) {
    return FollowStateChangedError();
  }
  if (begins) state.mutable_copy()->set_is_missing(true);
  if (ServesAlone(change.plan())) DiscardStaged(state.mutable_copy(), &pass.batch);
  if (change.jump() > 0) SkipTo(pass, revision + change.jump(), revision + change.jump());
  pass.output.serving_changed |= ServesAlone(state.plan()) != ServesAlone(change.plan());
  *state.mutable_plan() = change.plan();
  state.set_version(index.value);
  pass.follow.Save(std::move(state), &pass.batch);
  return absl::OkStatus();
}

// Clears *may_be_expiry unless the event deletes a key that has a lease.
absl::Status CopyEvent(ApplyPass& pass, mvccpb::Event* event, bool* may_be_expiry) {
  mvccpb::KeyValue& kv = *event->mutable_kv();
  STELE_TRY_ASSIGN(const std::optional<KeyMeta> found, pass.writes.Find(kv.key()));
  const std::optional<KeyMeta>& before = found;
  if (event->type() == mvccpb::Event::DELETE) {
    if (!before) return RevisionDoesNotFitError();
    ++pass.output.counts.deletes;
    *may_be_expiry &= before->lease != 0;
    STELE_TRY(pass.quotas.NoteChange(pass.writes, kv.key(), before, std::nullopt));
    return pass.writes.Delete(kv.key(), *before);
  }
  const std::int64_t created = before ? before->create_revision : kv.mod_revision();
  if (kv.key().empty() || kv.create_revision() != created ||
      kv.version() != (before ? before->version : 0) + 1) {
    return RevisionDoesNotFitError();
  }
  ++pass.output.counts.puts;
  pass.output.counts.put_bytes += kv.key().size() + kv.value().size();
  *may_be_expiry = false;
  absl::Status noted = pass.quotas.NoteChange(pass.writes, kv.key(), before, kv.value().size());
  if (noted.ok()) pass.writes.Put(kv.key(), std::move(*kv.mutable_value()), kv.lease(), before);
  return noted;
}

absl::Status CopyRevision(ApplyPass& pass, FollowCommand::Revision* copied) {
  const stelepb::CopyState& copy = pass.follow.state()->copy();
  const bool is_staged = copied->pieces() > 0;
  if (copied->revision() != pass.writes.current_revision() + 1 ||
      (is_staged &&
       (copied->stage_id() != copy.stage_id() || copied->pieces() != copy.staged_pieces()))) {
    return FollowStateChangedError();
  }
  bool may_be_expiry = true;
  for (std::uint32_t number = 0; number <= copied->pieces(); ++number) {
    absl::StatusOr<stelepb::CopiedChanges> staged = stelepb::CopiedChanges();
    if (number < copied->pieces()) staged = ReadStagedPiece(pass.writes.base(), number);
    if (!staged.ok()) return staged.status();
    auto* const changes = number < copied->pieces() ? &*staged : copied->mutable_changes();
    for (mvccpb::Event& event : *changes->mutable_events()) {
      STELE_TRY(CopyEvent(pass, &event, &may_be_expiry));
    }
  }
  if (!pass.writes.HasDraft()) return RevisionDoesNotFitError();
  // After the keys: a spill writes the batch, and a rollback restores only keys.
  GrantCopied(pass, copied->changes().leases());
  if (!may_be_expiry) pass.output.copied_writes.push_back(copied->revision());
  if (!is_staged) return absl::OkStatus();
  FollowState state = *pass.follow.state();
  DiscardStaged(state.mutable_copy(), &pass.batch);
  pass.follow.Save(std::move(state), &pass.batch);
  return absl::OkStatus();
}

absl::Status StagePiece(ApplyPass& pass, const FollowCommand::Stage& piece, FollowState state) {
  stelepb::CopyState& copy = *state.mutable_copy();
  if (piece.number() == 0) {
    DiscardStaged(&copy, &pass.batch);
    copy.set_stage_id(piece.stage_id());
  }
  if (piece.stage_id() != copy.stage_id() || piece.number() != copy.staged_pieces()) {
    return FollowStateChangedError();
  }
  pass.batch.Put(Family::kMeta, StagedPieceKey(piece.number()), piece.changes());
  copy.set_staged_pieces(piece.number() + 1);
  pass.follow.Save(std::move(state), &pass.batch);
  return absl::OkStatus();
}

absl::Status BeginLoad(ApplyPass& pass, const stelepb::CopyLoad& load, FollowState state) {
  if (load.stage_id() != state.copy().stage_id() || load.pieces() == 0 ||
      load.pieces() != state.copy().staged_pieces() ||
      load.from_revision() != pass.writes.current_revision() ||
      load.revision() < std::max(load.from_revision(), load.compact_revision())) {
    return FollowStateChangedError();
  }
  *state.mutable_copy()->mutable_load() = load;
  pass.follow.Save(std::move(state), &pass.batch);
  return absl::OkStatus();
}

absl::Status DrainPiece(ApplyPass& pass, const FollowCommand::Drain& drain, FollowState state) {
  stelepb::CopyState& copy = *state.mutable_copy();
  if (!copy.has_load() || drain.stage_id() != copy.stage_id() ||
      drain.number() != copy.drained_pieces()) {
    return FollowStateChangedError();
  }
  STELE_TRY_ASSIGN(const auto piece, ReadStagedPiece(pass.writes.base(), drain.number()));
  STELE_TRY_ASSIGN(const auto difference,
                   LoadPiece(piece, pass.writes.base(), &pass.quotas, &pass.batch));
  pass.writes.NoteLoadedKeys(difference);
  GrantCopied(pass, piece.leases());
  pass.batch.Delete(Family::kMeta, StagedPieceKey(drain.number()));
  copy.set_drained_pieces(drain.number() + 1);
  if (copy.drained_pieces() == copy.staged_pieces()) {
    const stelepb::CopyLoad load = copy.load();
    SkipTo(pass, load.revision(), load.compact_revision());
    copy.Clear();
    copy.set_history_from(load.compact_revision());
  }
  pass.follow.Save(std::move(state), &pass.batch);
  return absl::OkStatus();
}

absl::Status CopyLeases(ApplyPass& pass, const FollowCommand::Leases& leases) {
  GrantCopied(pass, leases.granted());
  for (const std::int64_t id : leases.gone()) {
    if (!pass.leases.Contains(id)) continue;
    STELE_TRY_ASSIGN(const KeyPage page, pass.writes.LeaseKeyPage(id, ""));
    if (!page.keys.empty() || page.next) continue;
    pass.leases.Revoke(id, &pass.batch);
    pass.quotas.NoteRevoke(id, &pass.batch);
    pass.output.lease_changes.push_back({LeaseChange::Kind::kRevoked, id, 0});
  }
  return absl::OkStatus();
}

absl::Status CopyUsers(ApplyPass& pass, raft::Index index, const stelepb::CopiedUsers& users) {
  const std::shared_ptr<const AuthState> before = pass.auth.state();
  if (users.if_revision() != before->revision()) return FollowStateChangedError();
  pass.auth.Replace(users, &pass.batch);
  pass.output.auth_changed = true;
  RevokeFormerUsers(pass, index, *before);
  // Tokens are not in the store or the digest, so members of other releases may differ in this.
  const bool lacks_hashes = pass.follow.state()->plan().awaits_users();
  const bool keeps_tokens =
      users.enabled() && !(lacks_hashes && UnseenChanges(*before, *pass.auth.state()) > 0);
  for (const auto& [name, user] : before->users()) {
    const authpb::User* const now = pass.auth.state()->FindUser(name);
    if (keeps_tokens && now != nullptr && now->password() == user->password()) continue;
    pass.output.token_changes.push_back({TokenChange::Kind::kUserChanged, name, "", index});
  }
  return absl::OkStatus();
}

bool IsAllowed(const FollowState& state, const FollowCommand& command, ApplyRule rule) {
  if (command.has_plan() || command.has_drain() || command.has_forwarded()) return true;
  // A source that is kept current gets each change of users first, so it has the newest.
  if (command.has_users() && state.plan().keeps_source() && rule >= ApplyRule::kSafeDefaults) {
    return true;
  }
  if (!TakesCopies(state.plan()) || state.copy().has_load()) return false;
  return !state.copy().is_missing() || !(command.has_revision() || command.has_leases());
}

}  // namespace

void SkipTo(ApplyPass& pass, std::int64_t revision, std::int64_t compact_revision) {
  pass.writes.SkipTo(revision);
  pass.kept_bytes.Recount(revision);
  pass.output.revisions_skipped = true;
  if (compact_revision <= pass.state.compact_revision) return;
  RetargetCompaction(pass.state.compact_revision, &pass.state.compaction);
  pass.state.compact_revision = compact_revision;
}

bool ReadsStoredState(const FollowCommand& command) {
  return command.has_drain() || command.revision().pieces() > 0 || command.plan().jump() > 0;
}

absl::Status RefusedByFollow(const FollowState& state, const stelepb::Command& command) {
  if (command.is_copied()) {
    const bool is_taken = TakesCopies(state.plan()) && HasReadableKeys(state);
    return is_taken ? absl::OkStatus() : FollowStateChangedError();
  }
  if (ServesAlone(state.plan())) return absl::OkStatus();
  if (ChangesData(command) || ChangesUsers(command)) return NotServingError();
  // A change of a quota counts keys.
  const bool is_quota = command.has_setting() && ParseQuotaSetting(command.setting().name());
  return is_quota && state.copy().has_load() ? IncompleteCopyError() : absl::OkStatus();
}

absl::Status ApplyFollow(ApplyPass& pass, raft::Index index, FollowCommand* command) {
  const std::shared_ptr<const FollowState> state = pass.follow.state();
  if (!IsAllowed(*state, *command, pass.apply_rule)) return FollowStateChangedError();
  switch (command->change_case()) {
    case FollowCommand::kPlan:
      return ChangePlan(pass, index, command->plan(), *state);
    case FollowCommand::kRevision:
      return CopyRevision(pass, command->mutable_revision());
    case FollowCommand::kStage:
      return StagePiece(pass, command->stage(), *state);
    case FollowCommand::kLoad:
      return BeginLoad(pass, command->load(), *state);
    case FollowCommand::kDrain:
      return DrainPiece(pass, command->drain(), *state);
    case FollowCommand::kLeases:
      return CopyLeases(pass, command->leases());
    case FollowCommand::kUsers:
      return CopyUsers(pass, index, command->users());
    case FollowCommand::kForwarded:
      for (const std::int64_t revision : command->forwarded().revisions()) {
        pass.output.forwarded_writes.push_back(revision);
      }
      for (const std::int64_t lease : command->forwarded().leases()) {
        pass.output.forwarded_leases.push_back(lease);
      }
      if (const auto id = command->forwarded().question()) {
        pass.output.follow_questions.push_back(id);
      }
      if (const auto id = command->forwarded().answer()) pass.output.follow_answers.push_back(id);
      if (command->forwarded().reached_by() != 0) {
        pass.output.source_reached_by = command->forwarded().reached_by();
      }
      return absl::OkStatus();
    case FollowCommand::CHANGE_NOT_SET:
      break;
  }
  return FollowStateChangedError();
}

}  // namespace stele::storage
