#include "src/server/lease/checkpoint_writer.h"

#include "src/raft/check.h"
#include "src/server/replication/entry_effects.h"
#include "src/server/rpc/setting_port.h"

namespace stele::server {

template <typename Result, typename Method>
auto CheckpointWriter::OnOwnThread(Method method) {
  return [weak = weak_from_this(), post = with_.post, method](const Result& result) {
    post([weak, method, result] {
      if (const auto self = weak.lock()) std::invoke(method, *self, result);
    });
  };
}

void CheckpointWriter::Poll() {
  if (is_busy_ || with_.clock->Now() < due_at_) return;
  is_busy_ = true;
  with_.reader->Linearizable(OnOwnThread<absl::StatusOr<Reader::View>>(&CheckpointWriter::OnRead));
}

void CheckpointWriter::OnRead(const absl::StatusOr<Reader::View>& view) {
  const absl::Duration now = with_.clock->Now();
  is_busy_ = false;
  due_at_ = now + (view.ok() ? interval_ : interval_ / 30);
  if (!view.ok()) return;
  stelepb::Setting stored;
  for (const stelepb::Setting& setting : (*view)->Settings(kLeaseCheckpointSetting)) {
    if (setting.name() == kLeaseCheckpointSetting) stored = setting;
  }
  const std::uint64_t history_id = (*view)->history_id();
  const std::optional<LeaseCheckpoint> former = DecodeLeaseCheckpoint(stored.value());
  // A restore begins another history, and has lost the renewals since its backup.
  if (!std::exchange(has_read_, true) && former && former->history_id == history_id) {
    with_.inherit(*former);
  }
  const LeaseCheckpoint checkpoint = {history_id, term_, with_.known_index(),
                                      IdleLeases(*with_.deadlines, now, interval_)};
  if (checkpoint.entries.empty() && listed_.empty()) return;
  for (const LeaseCheckpoint::Entry& entry : checkpoint.entries) proposed_.insert(entry.id);
  is_busy_ = true;
  // The version keeps a write that has timed out from overtaking this one.
  ProposeSetting(
      with_.proposer,
      SettingPut(kLeaseCheckpointSetting, EncodeLeaseCheckpoint(checkpoint), stored.version()),
      OnOwnThread<absl::StatusOr<std::uint64_t>>(&CheckpointWriter::OnWritten));
}

void CheckpointWriter::OnWritten(const absl::StatusOr<std::uint64_t>& version) {
  is_busy_ = false;
  if (version.ok()) listed_.clear();
  // A cluster that cannot store the setting at all must still renew its leases.
  if (!absl::IsFailedPrecondition(version.status())) listed_.merge(proposed_);
  proposed_.clear();
}

void CheckpointWriter::CheckInvariants() const {
  STELE_CHECK_IMPLIES(!proposed_.empty(), is_busy_);
  STELE_CHECK_IMPLIES(!listed_.empty() || !proposed_.empty(), has_read_);
}

}  // namespace stele::server
