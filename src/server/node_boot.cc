// The node begins with what its data directory holds, and keeps the boot record: what it remembers
// of itself and of the others.
#include <algorithm>
#include <optional>
#include <utility>

#include "fmt/format.h"
#include "spdlog/spdlog.h"
#include "src/base/prefix.h"
#include "src/member/boot_record.h"
#include "src/member/replay_log.h"
#include "src/server/node.h"

namespace stele::server {

// The log and the store as they were left. kDataLoss: something is damaged.
absl::Status Node::Recover() {
  log_.reset();
  store_.reset();
  absl::Status status = OpenBoot();
  if (status.ok()) status = data_dir_->HasLog() ? OpenLog() : Bootstrap();
  if (status.ok()) status = CheckBoot();
  if (status.ok()) status = OpenStore();
  if (status.ok()) status = ReplayKnown();
  if (status.ok()) status = CheckCluster();
  if (status.ok()) status = CheckNotRemoved();
  if (status.ok()) status = WriteBoot();
  return status;
}

absl::Status Node::OpenBoot() {
  boot_.Clear();
  absl::StatusOr<std::optional<stelepb::BootRecord>> boot =
      ReadBootRecord(&file_system_, data_dir_->member());
  if (!boot.ok()) return boot.status();
  if (boot->has_value()) {
    boot_ = **std::move(boot);
    if (boot_.has_repair() && !boot_.repair().replaced()) {
      return absl::DataLossError(boot_.repair().cause());
    }
    if (boot_.log_segment() != 0 && !data_dir_->HasLog()) {
      return absl::DataLossError(fmt::format("{}: the log is gone", data_dir_->wal()));
    }
  } else if (data_dir_->HasLog()) {
    return absl::DataLossError(
        fmt::format("{}/boot: is gone, but there is a log", data_dir_->member()));
  } else if (file_system_.Exists(data_dir_->store())) {
    return absl::DataLossError(
        fmt::format("{}: there is a store, but no log", data_dir_->member()));
  }
  return absl::OkStatus();
}

// Before the log is made: a crash must not leave a log that looks like one whose boot record is
// lost.
absl::Status Node::FoundBoot() {
  boot_.set_cluster_id(identity_.cluster_id);
  boot_.set_member_id(identity_.self.value);
  if (boot_.members().empty()) {
    boot_.mutable_members()->Assign(bootstrap_members_.begin(), bootstrap_members_.end());
  }
  boot_.mutable_founders()->Assign(bootstrap_members_.begin(), bootstrap_members_.end());
  return WriteBootRecord(&file_system_, data_dir_->member(), boot_);
}

// The log fits what the boot record says of it.
absl::Status Node::CheckBoot() const {
  if (boot_.cluster_id() != identity_.cluster_id || boot_.member_id() != identity_.self.value) {
    return absl::DataLossError(fmt::format(
        "{}: is that of member {:x} of cluster {:x}, but the boot record that of member {:x} of "
        "cluster {:x}",
        data_dir_->wal(), identity_.self.value, identity_.cluster_id, boot_.member_id(),
        boot_.cluster_id()));
  }
  const storage::LogEnd known{boot_.log_segment(), boot_.log_offset()};
  if (log_->end() < known) {
    return absl::DataLossError(fmt::format(
        "{}: ends in segment {} at byte {}, but it had reached segment {}, byte {}",
        data_dir_->wal(), log_->end().segment, log_->end().offset, known.segment, known.offset));
  }
  return absl::OkStatus();
}

// A crash takes what the store had not flushed. Members, their URLs and their starts must be known
// before anybody asks for them, or is asked: the vote of one who forgot could cost what it
// acknowledged.
absl::Status Node::ReplayKnown() {
  const raft::Index known{std::max(log_->hard_state().commit.value, boot_.applied_index())};
  absl::Status status = ReplayLog(*log_, known, &store_->state_machine());
  return status.ok() ? status : Prefix(data_dir_->wal() + ": ", status);
}

// This start counts from here on.
absl::Status Node::WriteBoot() {
  const std::vector<stelepb::MemberRecord> members = store_->View()->Members();
  for (const stelepb::MemberRecord& member : members) {
    if (member.id() == identity_.self.value && member.boot_epoch() > boot_.epoch()) {
      return absl::DataLossError(fmt::format("{}/boot: knows of start {}, the store of start {}",
                                             data_dir_->member(), boot_.epoch(),
                                             member.boot_epoch()));
    }
  }
  boot_.set_epoch(boot_.epoch() + 1);
  in_repair_ = boot_.has_repair();
  boot_.set_forced(boot_.forced() && options_.force_new_cluster);
  // A member that has not caught up knows less than what it was told when it joined.
  if (HasMember(members, identity_.self)) SetMembers(members);
  return NoteLogEnd(log_->end());
}

void Node::SetMembers(const std::vector<stelepb::MemberRecord>& members) {
  boot_.mutable_members()->Assign(members.begin(), members.end());
  boot_.set_applied_index(store_->state_machine().applied_index().value);
  *boot_.mutable_history() = store_->View()->history();
}

absl::Status Node::NoteLogEnd(const storage::LogEnd& end) {
  boot_.set_log_segment(end.segment);
  boot_.set_log_offset(end.offset);
  return WriteBootRecord(&file_system_, data_dir_->member(), boot_);
}

// After a clean stop the log ends exactly there.
void Node::NoteStop(const storage::LogEnd& end) {
  const std::lock_guard lock(boot_mutex_);
  if (absl::Status status = NoteLogEnd(end); !status.ok()) {
    spdlog::error("the boot record could not be written: {}", std::string(status.message()));
  }
}

// Keeps the way to the others up to date. On the apply thread, or before it runs.
void Node::NoteMembers(const std::vector<stelepb::MemberRecord>& members) {
  if (!raft_runs_ || !HasMember(members, identity_.self)) return;
  const std::lock_guard lock(boot_mutex_);
  if (starts_over_) return;  // with what the record says by now
  SetMembers(members);
  absl::Status status = WriteBootRecord(&file_system_, data_dir_->member(), boot_);
  if (!status.ok()) FailStop(status);
}

// A member that has not caught up finds the others by what it was told.
void Node::AnnounceOthers() {
  if (HasMember(store_->View()->Members(), identity_.self)) return;
  for (PeerAddress& other :
       OthersOf({boot_.members().begin(), boot_.members().end()}, identity_.self)) {
    transport_->Announce(std::move(other));
  }
}

}  // namespace stele::server
