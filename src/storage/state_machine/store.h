// The StateMachine over an engine.
#pragma once

#include <memory>
#include <mutex>
#include <vector>

#include "src/storage/engine/engine.h"
#include "src/storage/mvcc/kept_bytes.h"
#include "src/storage/mvcc/key_total.h"
#include "src/storage/mvcc/pending_writes.h"
#include "src/storage/mvcc/read_memory.h"
#include "src/storage/mvcc/state_machine.h"
#include "src/storage/state_machine/apply_pass.h"
#include "src/storage/state_machine/response_reads.h"
#include "src/storage/state_machine/stored_state.h"
#include "src/storage/tables/lease_table.h"
#include "src/storage/tables/setting_table.h"

namespace stele::storage {

class Store : public StateMachine {
 public:
  Store(Engine* engine, const StateMachineOptions& options);
  absl::Status Load();

  absl::Status Bootstrap(const std::vector<stelepb::MemberRecord>& members) override;
  absl::Status Apply(const std::vector<raft::Entry>& entries, ApplyOutput* output) override;
  absl::Status ApplyPrefix(std::span<const raft::Entry> entries, ApplyOutput* output) override;
  absl::StatusOr<bool> CountKeysStep() override;
  KeptData kept_data() const override {
    return {kept_bytes_.value(), leases_.size(), kept_bytes_.is_complete()};
  }
  absl::StatusOr<bool> CompactStep() override;
  std::function<void()> ReadForCompaction() override;
  bool CompactionFinished(std::int64_t revision) const override;
  std::shared_ptr<const ReadView> View() const override;
  raft::Index applied_index() const override { return state_.applied.index; }
  raft::Term applied_term() const override { return state_.applied.term; }
  absl::StatusOr<raft::EntryId> DurableApplied() const override;

 private:
  // Stops after the entry with which the changes in `output` and the unpacked transactions exceed
  // `grown_bytes_max`. Both can be much larger than their entries.
  absl::Status ApplyEntries(std::span<const raft::Entry> entries, std::size_t grown_bytes_max,
                            ApplyOutput* output);
  // Parses and applies one entry; begins a new pass first if the command needs that.
  // Adds the size of a compressed transaction's plain form to `unpacked_bytes`.
  absl::Status ApplyEntry(const raft::Entry& entry, ApplyOutput* output,
                          std::size_t* unpacked_bytes);
  // A failure is the engine's.
  absl::Status ApplyCommandEntry(const raft::EntryId& id, stelepb::Command* command,
                                 ApplyOutput* output, int* answer_code);
  // A config change: always succeeds. `change` becomes the command that it carries.
  void ApplyConfEntry(const raft::Entry& entry, stelepb::Command* change, ApplyOutput* output);
  absl::Status ApplyCommand(const raft::EntryId& id, stelepb::Command* command, ApplyOutput* output,
                            CommandResult* result);
  // The answer goes into `result`. A failure is the engine's.
  absl::Status ApplyWithinQuotas(const raft::EntryId& id, stelepb::Command* command,
                                 ApplyOutput* output, CommandResult* result);
  absl::Status ApplySetting(const stelepb::SettingChange& change, raft::Index index,
                            ApplyOutput* output);
  ApplyPass MakePass(ApplyOutput* output);
  void BeginPass(ApplyOutput* output);
  absl::Status CommitPass();
  absl::Status WriteState(WriteBatch* batch);
  // Writes and clears the batch, with the state before the current entry marked as partial.
  absl::Status WritePartial();
  // Removes what the engine holds beyond the current revision. The state record stays marked.
  absl::Status RollBackPartialRevision();
  void Publish();

  Engine* const engine_;
  const StateMachineOptions options_;

  StoredState state_;
  LeaseTable leases_;
  MemberMap members_;
  std::uint64_t history_id_ = 0;
  stelepb::History terms_;  // with the last applied entry; its id and revision are not kept current
  AlarmTable alarms_;
  AuthTable auth_;
  SettingTable settings_;
  FollowTable follow_;
  KeyTotal key_total_;
  KeptBytes kept_bytes_;
  std::uint64_t compacted_versions_ = 0;
  CompactionWalk walk_{options_.compaction_batch, options_.meta_cache_bytes / 4};
  std::shared_ptr<const EngineSnapshot> snapshot_;  // the published one
  const std::shared_ptr<ReadMemory> memory_;        // the views' too
  QuotaTable quotas_{&memory_->written};
  std::string quota_counts_;  // that the current entry has changed, for the digest
  std::unique_ptr<WriteBatch> batch_;
  std::unique_ptr<PendingWrites> writes_;                   // null outside Apply
  std::vector<std::shared_ptr<ResponseReads>> pass_reads_;  // they get the view that ends the pass

  mutable std::mutex view_mutex_;
  std::shared_ptr<const ReadView> view_;  // guarded by view_mutex_
};

}  // namespace stele::storage
