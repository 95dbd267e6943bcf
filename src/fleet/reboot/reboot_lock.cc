#include "src/fleet/reboot/reboot_lock.h"

#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "src/base/status_macros.h"
#include "src/command/records/client_calls.h"
#include "src/fleet/model/text.h"
#include "src/fleet/reboot/window.h"

namespace stele::fleet::reboot {
namespace {

// An attempt is lost only when another caller makes progress.
constexpr int kMaxAttempts = 50;
constexpr int kMaxLeaderMoves = 3;

}  // namespace

absl::StatusOr<std::optional<Refusal>> RebootLock::TryLock(const std::string& group,
                                                           const Claim& claim) const {
  absl::Status valid = ValidateGroupName(group);
  valid.Update(ValidateHolderId(claim.id));
  if (!valid.ok()) return valid;
  absl::StatusOr<std::optional<Refusal>> result = AttemptLock(group, claim);
  for (int i = 1; i < kMaxAttempts && absl::IsAborted(result.status()); ++i) {
    result = AttemptLock(group, claim);
  }
  if (result.ok() && !result->has_value()) KeepLeaderOffHolders(claim);
  return result;
}

absl::StatusOr<std::optional<Refusal>> RebootLock::AttemptLock(const std::string& name,
                                                               const Claim& claim) const {
  // The record is read before the members are probed. A host that takes or releases the lock in
  // between changes the record, and so fails the transaction.
  STELE_TRY_ASSIGN(Stored stored, Load());
  const Group* group = stored.state.Find(name);
  if (group == nullptr) return UnknownGroup(name);
  if (group->IsHeldBy(claim.id)) {
    // An unlock that has timed out may still be under way. This write makes its guard fail.
    STELE_TRY(Save(stored));
    return std::nullopt;
  }
  if (auto refusal = CheckGroup(*group, absl::Now()); !refusal.ok() || *refusal) return refusal;

  STELE_TRY_ASSIGN(Voters voters, ListVoters(client_));
  Holder holder = {claim, {}, absl::FromUnixSeconds(absl::ToUnixSeconds(absl::Now()))};
  for (const Voter& voter : VotersOn(claim, voters)) holder.members.push_back(voter.name);
  if (holder.members.empty() && !claim.member.empty() && claim.member != kNoMember) {
    return absl::InvalidArgumentError(absl::StrCat(
        "the store has no voting member ", Quoted(claim.member), "; see `stele member list`"));
  }
  if (!holder.members.empty()) {
    ProbeVoters(connect_, voters);
    if (std::optional<Refusal> refusal = CheckQuorum(stored.state, claim, voters)) return refusal;
  }
  stored.state.FindOrAdd(name).holders.push_back(std::move(holder));
  STELE_TRY(Save(stored));
  return std::nullopt;
}

// Looks again after each move, because its target may have become a holder meanwhile. Gives up
// after a few, as for a user without the root role: a stopping leader hands over by itself.
void RebootLock::KeepLeaderOffHolders(const Claim& claim) const {
  for (int i = 0; i < kMaxLeaderMoves; ++i) {
    absl::StatusOr<Voters> voters = ListVoters(client_);
    if (!voters.ok() || VotersOn(claim, *voters).empty()) return;
    ProbeVoters(connect_, *voters);
    const absl::StatusOr<LockState> state = Read();
    const auto move = state.ok() ? PlanLeaderMove(*state, claim, *voters) : std::nullopt;
    if (!move) return;
    MoveLeader(connect_, *move).IgnoreError();
  }
}

absl::StatusOr<bool> RebootLock::Unlock(const std::string& group, const std::string& id) const {
  bool held = false;
  absl::Status status = ValidateGroupName(group);
  status.Update(ValidateHolderId(id));
  if (!status.ok()) return status;
  status = Update([&](LockState& state) {
    if (state.Find(group) == nullptr) return UnknownGroup(group);
    held = std::erase_if(state.FindOrAdd(group).holders,
                         [&id](const Holder& holder) { return holder.claim.id == id; }) > 0;
    return absl::OkStatus();
  });
  if (!status.ok()) return status;
  return held;
}

absl::Status RebootLock::SetMax(const std::string& group, int64_t max) const {
  STELE_TRY(ValidateGroupName(group));
  if (max < 0) return absl::InvalidArgumentError("the number of holders must be 0 or more");
  return Update([&](LockState& state) {
    state.FindOrAdd(group).max = max;
    return absl::OkStatus();
  });
}

absl::Status RebootLock::SetWindows(const std::string& group, const Strings& windows,
                                    const std::string& time_zone) const {
  absl::Status valid = ValidateGroupName(group);
  valid.Update(Schedule::Parse(windows, time_zone).status());
  if (!valid.ok()) return valid;
  return Update([&](LockState& state) {
    Group& changed = state.FindOrAdd(group);
    changed.windows = windows;
    changed.time_zone = time_zone;
    return absl::OkStatus();
  });
}

absl::StatusOr<LockState> RebootLock::Read() const {
  STELE_TRY_ASSIGN(Stored stored, Load());
  return std::move(stored.state);
}

absl::StatusOr<RebootLock::Stored> RebootLock::Load() const {
  STELE_TRY_ASSIGN(const Entry entry, ReadEntry(client_, kLockKey));
  STELE_TRY_ASSIGN(LockState state, entry.value ? DecodeLockState(*entry.value) : LockState());
  state.FindOrAdd(kDefaultGroup);
  return Stored{std::move(state), entry.mod_revision};
}

absl::Status RebootLock::Save(const Stored& stored) const {
  const absl::StatusOr<Outcome> outcome =
      CommitTransaction(client_, {{{kLockKey, Guard::Field::kModRevision, stored.revision}},
                                  {{kLockKey, EncodeLockState(stored.state)}}});
  if (!outcome.ok() || outcome->succeeded) return outcome.status();
  return absl::AbortedError("other hosts keep changing the reboot lock; try again");
}

absl::Status RebootLock::Update(const std::function<absl::Status(LockState&)>& change) const {
  absl::Status status;
  for (int i = 0; i < kMaxAttempts; ++i) {
    STELE_TRY_ASSIGN(Stored stored, Load());
    const LockState before = stored.state;
    status = change(stored.state);
    if (status.ok() && stored.state != before) status = Save(stored);
    if (!absl::IsAborted(status)) break;
  }
  return status;
}

}  // namespace stele::fleet::reboot
