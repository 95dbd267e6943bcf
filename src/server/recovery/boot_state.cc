#include "src/server/recovery/boot_state.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "fmt/format.h"
#include "spdlog/spdlog.h"
#include "src/base/status_macros.h"
#include "src/raft/check.h"
#include "src/server/runtime/mutation.h"
#include "src/storage/member/boot_record.h"

namespace stele::server {

absl::Status BootState::Open() {
  boot_.Clear();
  STELE_TRY_ASSIGN(std::optional<stelepb::BootRecord> boot,
                   ReadBootRecord(&file_system_, data_dir_.member()));
  if (boot.has_value()) {
    boot_ = *std::move(boot);
    if (NeedsSuccessor()) return absl::DataLossError(boot_.repair().cause());
    if (boot_.log_segment() != 0 && !data_dir_.HasLog()) {
      return absl::DataLossError(fmt::format("{}: the WAL is missing", data_dir_.wal()));
    }
  } else if (data_dir_.HasLog()) {
    return absl::DataLossError(
        fmt::format("{}/boot: is missing, but there is a WAL", data_dir_.member()));
  } else if (file_system_.Exists(data_dir_.store())) {
    return absl::DataLossError(fmt::format("{}: there is a store, but no log", data_dir_.member()));
  }
  return absl::OkStatus();
}

// Before the log is made: a crash must not leave a log that looks like one whose boot record is
// lost.
absl::Status BootState::Found(const PeerIdentity& identity, const Members& founders) {
  boot_.set_cluster_id(identity.cluster_id);
  boot_.set_member_id(identity.self.value);
  if (boot_.members().empty()) set_members(founders);
  boot_.mutable_founders()->Assign(founders.begin(), founders.end());
  return Write();
}

absl::Status BootState::Check(const PeerIdentity& identity, const storage::LogEnd& end) const {
  if (boot_.cluster_id() != identity.cluster_id || boot_.member_id() != identity.self.value) {
    return absl::DataLossError(fmt::format(
        "{}: is that of member {:x} of cluster {:x}, but the boot record that of member {:x} of "
        "cluster {:x}",
        data_dir_.wal(), identity.self.value, identity.cluster_id, boot_.member_id(),
        boot_.cluster_id()));
  }
  const storage::LogEnd known{boot_.log_segment(), boot_.log_offset()};
  if (end < known) {
    return absl::DataLossError(
        fmt::format("{}: ends in segment {} at byte {}, but it had reached segment {}, byte {}",
                    data_dir_.wal(), end.segment, end.offset, known.segment, known.offset));
  }
  return absl::OkStatus();
}

absl::Status BootState::CountStart(const storage::ReadView& view, const storage::LogEnd& end,
                                   bool force_new_cluster) {
  self_ = {boot_.member_id()};
  const Members members = view.Members();
  for (const stelepb::MemberRecord& member : members) {
    if (member.id() == self_.value && member.boot_epoch() > boot_.epoch()) {
      return absl::DataLossError(
          fmt::format("{}/boot: records start {}, but the store records start {}",
                      data_dir_.member(), boot_.epoch(), member.boot_epoch()));
    }
  }
  boot_.set_epoch(boot_.epoch() + 1);
  boot_.set_unadmitted_starts(boot_.unadmitted_starts() + 1);
  in_repair_ = boot_.has_repair();
  is_outdated_ = !boot_.outdated().empty();
  has_vote_floor_ = boot_.has_vote_floor();
  boot_.set_forced(boot_.forced() && force_new_cluster);
  origin_ = DataOrigin::Of(boot_);
  // A member that has not caught up knows less than what it was told when it joined.
  if (HasMember(members, self_)) SetMembers(members, view);
  return NoteLogEnd(end);
}

absl::Status BootState::NoteAdmission() {
  const std::lock_guard lock(boot_mutex_);
  boot_.clear_newly_restored();
  boot_.clear_unadmitted_starts();
  return Write();
}

absl::Status BootState::NoteOutdated(const std::string& cause) {
  const std::lock_guard lock(boot_mutex_);
  boot_.set_outdated(cause);
  is_outdated_ = true;
  return Write();
}

absl::Status BootState::NoteAdmissionAbove(const std::optional<VoteFloor>& floor,
                                           std::uint64_t known_epoch) {
  {
    const std::lock_guard lock(boot_mutex_);
    boot_.set_epoch(std::max(boot_.epoch(), known_epoch + 1));
    boot_.clear_outdated();
    is_outdated_ = false;
    if (floor) {
      boot_.mutable_vote_floor()->set_term(floor->term.value);
      boot_.mutable_vote_floor()->set_last_term(floor->last.term.value);
      boot_.mutable_vote_floor()->set_last_index(floor->last.index.value);
      has_vote_floor_ = true;
    }
  }
  return NoteAdmission();
}

std::optional<VoteFloor> BootState::vote_floor() const {
  if (!has_vote_floor_) return std::nullopt;
  const std::lock_guard lock(boot_mutex_);
  const stelepb::VoteFloor& floor = boot_.vote_floor();
  return VoteFloor{{floor.term()}, {{floor.last_index()}, {floor.last_term()}}};
}

void BootState::NoteMembers(const storage::ReadView& view, const storage::FlushFence& fence) {
  const Members members = view.Members();
  if (!lifecycle_.raft_runs() || !HasMember(members, self_)) return;
  STELE_CHECK(view.applied_index().value <= fence.synced() || Planted(Mutation::kEarlyBootRecord));
  const std::lock_guard lock(boot_mutex_);
  if (lifecycle_.starts_over()) return;  // with what the record says by now
  SetMembers(members, view);
  if (absl::Status status = Write(); !status.ok()) lifecycle_.FailStop(status);
}

void BootState::NoteStop(const storage::LogEnd& end) {
  const std::lock_guard lock(boot_mutex_);
  if (absl::Status status = NoteLogEnd(end); !status.ok()) {
    spdlog::error("the boot record could not be written: {}", std::string(status.message()));
  }
}

void BootState::set_members(const Members& members) {
  boot_.mutable_members()->Assign(members.begin(), members.end());
}

void BootState::Assume(raft::NodeId self, const Members& members) {
  boot_.set_member_id(self.value);
  set_members(members);
}

bool BootState::AddHelpers(const std::vector<PeerAddress>& helpers) {
  const std::lock_guard lock(boot_mutex_);
  if (quarantined_) return false;
  for (const PeerAddress& stranger : helpers) {
    stelepb::MemberRecord* const helper = boot_.add_members();
    helper->set_id(stranger.id.value);
    helper->mutable_peer_urls()->Assign(stranger.urls.begin(), stranger.urls.end());
  }
  return true;
}

absl::Status BootState::BeginRepair(const std::string& cause, std::uint64_t successor_id) {
  boot_.mutable_repair()->set_cause(cause);
  boot_.mutable_repair()->set_successor_id(successor_id);
  boot_.mutable_repair()->set_replaced(false);
  return Write();
}

void BootState::Quarantine(absl::FunctionRef<absl::Status()> note_damage) {
  const std::lock_guard lock(boot_mutex_);
  lifecycle_.WillStartOver();  // before anybody can fail because of it
  absl::Status status = quarantined_ ? absl::OkStatus() : note_damage();
  if (!status.ok()) lifecycle_.FailStop(status);
  quarantined_ = true;
}

absl::Status BootState::CancelRepair() {
  boot_.clear_repair();
  return Write();
}

absl::Status BootState::NoteCopy() {
  boot_.mutable_repair()->set_is_copy(true);
  return Write();
}

absl::Status BootState::BecomeSuccessor(const JoinPlan& plan, const storage::LogEnd& end) {
  boot_.mutable_repair()->set_keeps_damaged(true);
  boot_.mutable_repair()->set_replaced(true);
  boot_.set_cluster_id(plan.identity.cluster_id);
  Assume(plan.identity.self, plan.members);
  boot_.set_epoch(0);
  boot_.clear_unadmitted_starts();
  boot_.clear_outdated();
  boot_.clear_vote_floor();
  boot_.set_applied_index(0);
  boot_.clear_history();
  boot_.mutable_founders()->Assign(plan.founders.begin(), plan.founders.end());
  if (!plan.id_salt.empty()) boot_.set_id_salt(plan.id_salt);
  boot_.clear_newly_restored();
  return NoteLogEnd(end);
}

absl::Status BootState::ConcludeRepair() {
  const std::lock_guard lock(boot_mutex_);
  // A repair that the record speaks of by now has only just begun.
  if (lifecycle_.starts_over()) return absl::AbortedError("this member is about to restart");
  if (!boot_.has_repair() && !boot_.has_vote_floor()) return absl::OkStatus();
  if (boot_.has_repair()) spdlog::info("quarantine is over: this member has caught up");
  boot_.clear_repair();
  boot_.clear_vote_floor();
  in_repair_ = false;
  has_vote_floor_ = false;
  return Write();
}

void BootState::SetMembers(const Members& members, const storage::ReadView& view) {
  set_members(members);
  boot_.set_applied_index(view.applied_index().value);
  *boot_.mutable_history() = view.history();
}

absl::Status BootState::NoteLogEnd(const storage::LogEnd& end) {
  boot_.set_log_segment(end.segment);
  boot_.set_log_offset(end.offset);
  return Write();
}

absl::Status BootState::Write() {
  for (;;) {
    absl::Status status = WriteBootRecord(&file_system_, data_dir_.member(), boot_);
    if (!absl::IsResourceExhausted(status) || !lacks_file_ || !lacks_file_()) return status;
  }
}

void BootState::CheckInvariants() const {
  const std::lock_guard lock(boot_mutex_);
  STELE_CHECK(boot_.unadmitted_starts() <= boot_.epoch());
  STELE_CHECK_IMPLIES(quarantined_, lifecycle_.starts_over());
  STELE_CHECK_IMPLIES(has_vote_floor_, boot_.has_vote_floor());
}

}  // namespace stele::server
