#include "src/storage/state_machine/store.h"

#include <algorithm>
#include <limits>
#include <span>
#include <string>
#include <utility>

#include "src/raft/check.h"
#include "src/raft/conf_change.h"
#include "src/storage/deep_message.h"
#include "src/storage/mutation.h"
#include "src/storage/mvcc/meta_keys.h"
#include "src/storage/mvcc/revision_rollback.h"
#include "src/storage/state_machine/command_cost.h"
#include "src/storage/state_machine/history.h"
#include "src/storage/state_machine/packed_txn.h"
#include "src/storage/state_machine/refound.h"
#include "src/storage/state_machine/snapshot_view.h"
#include "src/storage/state_machine/state_digest.h"
#include "src/storage/state_machine/txn.h"
#include "src/storage/tables/member_table.h"

namespace stele::storage {
namespace {

std::string Digested(const MemberMap& members, ApplyRule rule) {
  std::string bytes;
  for (const auto& [id, member] : members) {
    if (member.boot_epoch() > 0 || rule < ApplyRule::kNamesAnnounced) {
      member.AppendToString(&bytes);
      continue;
    }
    stelepb::MemberRecord nameless = member;
    nameless.clear_name();
    nameless.AppendToString(&bytes);
  }
  return bytes;
}

ChangeStamp StampOf(const stelepb::Command& command, const StoredState& state) {
  if (command.time_ms() <= 0) return {};
  ChangeStamp stamp;
  stamp.time_ms = TimeToRecord(state.newest_time, state.compact_revision, command.time_ms());
  if (command.has_caller()) stamp.user = command.caller().user();
  if (static_cast<ApplyRule>(command.apply_rule()) >= ApplyRule::kSettings) {
    stamp.message = command.message();
  }
  if (command.has_lease_revoke()) {
    stamp.cause = command.lease_revoke().expired_in_term() == 0 ? ChangeCause::kLeaseRevoked
                                                                : ChangeCause::kLeaseExpired;
  }
  return stamp;
}

// The rule that the cluster is finalized for once this command has succeeded. Members propose a
// rule only from the finalization on. A new cluster has that of its first announcement.
ApplyRule FinalizedBy(const stelepb::Command& command, const StoredState& state,
                      const MemberMap& members) {
  const bool is_new_cluster =
      command.has_member_attributes() && state.current_revision == 1 && !state.needs_format_4 &&
      std::ranges::all_of(members, [](const auto& each) { return each.second.boot_epoch() == 0; });
  const std::uint32_t rule =
      is_new_cluster ? command.member_attributes().apply_rule() : command.apply_rule();
  return std::min(static_cast<ApplyRule>(rule), kNewestApplyRule);
}

std::size_t ChangeBytesOf(std::span<const EventBatch> batches) {
  std::size_t bytes = 0;
  for (const EventBatch& batch : batches) {
    for (const Event& event : batch.events) {
      bytes += ChangeBytes(event.kv->key(), event.kv->value());
    }
  }
  return bytes;
}

}  // namespace

absl::StatusOr<std::unique_ptr<StateMachine>> StateMachine::Open(
    Engine* engine, const StateMachineOptions& options) {
  auto store = std::make_unique<Store>(engine, options);
  absl::Status status = store->Load();
  if (!status.ok()) return status;
  return std::unique_ptr<StateMachine>(std::move(store));
}

Store::Store(Engine* engine, const StateMachineOptions& options)
    : engine_(engine),
      options_(options),
      memory_(std::make_shared<ReadMemory>(options.meta_cache_bytes, options.value_cache_bytes,
                                           options.written_value_bytes, options.key_counts,
                                           options.empty_spans, options.repeated_lists)),
      batch_(engine->NewBatch()) {}

absl::Status Store::Load() {
  std::shared_ptr<const EngineSnapshot> snapshot = engine_->Snapshot();
  absl::StatusOr<std::optional<std::string>> bytes = snapshot->Get(Family::kMeta, kStateKey);
  if (!bytes.ok()) return bytes.status();
  if (*bytes) {
    absl::StatusOr<StoredState> state = DecodeStoredState(**bytes);
    if (!state.ok()) return state.status();
    state_ = *state;
  }
  if (std::exchange(state_.has_partial_revision, false)) {
    absl::Status status = RollBackPartialRevision();
    batch_->Put(Family::kMeta, kStateKey, EncodeStoredState(state_));
    if (status.ok()) status = engine_->Write(batch_.get());
    if (!status.ok()) return status;
    snapshot = engine_->Snapshot();
  }
  key_total_.Start(snapshot, state_.current_revision);
  absl::Status opened = absl::OkStatus();
  if (!Planted(Mutation::kLeasesNotLoaded)) opened = leases_.Open(*snapshot);
  if (!opened.ok()) return opened;
  opened = alarms_.Open(*snapshot);
  if (!opened.ok()) return opened;
  opened = auth_.Open(*snapshot);
  if (opened.ok()) opened = settings_.Open(*snapshot);
  if (opened.ok()) opened = quotas_.Open(*snapshot);
  if (opened.ok()) opened = follow_.Open(*snapshot);
  if (opened.ok()) {
    opened = kept_bytes_.Open(*snapshot, state_.current_revision,
                              {state_.compact_revision, state_.compaction});
  }
  if (!opened.ok()) return opened;
  absl::StatusOr<std::vector<stelepb::MemberRecord>> members = ReadMembers(*snapshot);
  if (!members.ok()) return members.status();
  for (stelepb::MemberRecord& member : *members) {
    const std::uint64_t id = member.id();
    members_.emplace(id, std::move(member));
  }
  absl::StatusOr<stelepb::History> history = ReadHistory(*snapshot);
  if (!history.ok()) return history.status();
  history_id_ = history->id();
  terms_ = *std::move(history);
  memory_->metas.set_revision(state_.current_revision);
  memory_->counts.Record({}, state_.current_revision);
  memory_->empty_spans.Record({}, state_.current_revision);
  memory_->lists.Record({}, state_.current_revision);
  Publish();
  return absl::OkStatus();
}

absl::Status Store::Bootstrap(const std::vector<stelepb::MemberRecord>& members) {
  if (!members_.empty() || state_.applied.index.value != 0) return absl::OkStatus();
  batch_->Clear();
  for (const stelepb::MemberRecord& member : members) {
    const bool inserted = members_.emplace(member.id(), member).second;
    STELE_CHECK(inserted);
    WriteMember(member, batch_.get());
    WriteFounder(member, batch_.get());
  }
  absl::Status written = WriteState(batch_.get());
  if (written.ok()) Publish();
  return written;
}

absl::Status Store::Apply(const std::vector<raft::Entry>& entries, ApplyOutput* output) {
  return ApplyEntries(entries, std::numeric_limits<std::size_t>::max(), output);
}

absl::Status Store::ApplyPrefix(std::span<const raft::Entry> entries, ApplyOutput* output) {
  return ApplyEntries(entries, options_.spill_bytes, output);
}

absl::Status Store::ApplyEntries(std::span<const raft::Entry> entries, std::size_t grown_bytes_max,
                                 ApplyOutput* output) {
  STELE_CHECK(writes_ == nullptr);
  const std::uint32_t former_rule = state_.finalized_rule;
  BeginPass(output);
  std::size_t grown_bytes = 0;
  for (const raft::Entry& entry : entries) {
    if (grown_bytes > grown_bytes_max) break;
    if (writes_->has_spilled()) {
      if (absl::Status status = CommitPass(); !status.ok()) return status;
      BeginPass(output);
    }
    const std::size_t events_before = output->events.size();
    std::size_t unpacked_bytes = 0;
    absl::Status status = ApplyEntry(entry, output, &unpacked_bytes);
    if (!status.ok()) return status;
    grown_bytes +=
        std::max(unpacked_bytes, ChangeBytesOf(std::span(output->events).subspan(events_before)));
    if (writes_->has_spilled()) {
      output->spilled = true;
      grown_bytes += options_.spill_bytes + 1;  // its result need not wait for more entries
    }
  }
  absl::Status committed = CommitPass();
  if (!committed.ok()) return committed;
  // After a crash, only the format on disk keeps an older release from ignoring a new setting.
  if (state_.finalized_rule != former_rule) {
    if (absl::Status flushed = engine_->Flush(); !flushed.ok()) return flushed;
  }
  output->applied_index = state_.applied.index;
  output->current_revision = state_.current_revision;
  output->compact_revision = state_.compact_revision;
  return absl::OkStatus();
}

ApplyPass Store::MakePass(ApplyOutput* output) {
  return {state_,  *writes_, leases_,   members_,    history_id_, alarms_, auth_,
          quotas_, follow_,  settings_, kept_bytes_, *batch_,     *output};
}

void Store::BeginPass(ApplyOutput* output) {
  batch_->Clear();
  PendingWrites::Spilling spilling{
      options_.spill_bytes, [this]() -> absl::StatusOr<std::shared_ptr<const EngineSnapshot>> {
        if (absl::Status status = WritePartial(); !status.ok()) return status;
        return engine_->Snapshot();
      }};
  writes_ = std::make_unique<PendingWrites>(snapshot_, memory_.get(), state_.current_revision,
                                            &output->events, batch_.get(), std::move(spilling));
}

absl::Status Store::CommitPass() {
  STELE_CHECK(!writes_->HasDraft());
  writes_->RememberChanges();
  const std::span<const EventBatch> events = writes_->KeptEvents();
  const bool has_spilled = writes_->has_spilled();
  key_total_.Add(writes_->key_difference());
  kept_bytes_.Add(writes_->change_bytes());
  writes_.reset();
  if (Planted(Mutation::kStateApart) && engine_->Write(batch_.get()).ok()) batch_->Clear();
  absl::Status written = WriteState(batch_.get());
  if (!written.ok()) return written;
  engine_->LendCache(memory_->written.Record(events));
  if (has_spilled) {
    memory_->counts.Reset(state_.current_revision);
    memory_->empty_spans.Reset(state_.current_revision);
    memory_->lists.Reset(state_.current_revision);
  } else {
    memory_->counts.Record(events, state_.current_revision);
    memory_->empty_spans.Record(events, state_.current_revision);
    memory_->lists.Record(events, state_.current_revision);
  }
  Publish();
  for (const std::shared_ptr<ResponseReads>& reads : pass_reads_) reads->view = View();
  pass_reads_.clear();
  return absl::OkStatus();
}

absl::Status Store::ApplyEntry(const raft::Entry& entry, ApplyOutput* output,
                               std::size_t* unpacked_bytes) {
  STELE_CHECK(entry.id.index == state_.applied.index.Next());
  STELE_CHECK(entry.id.term >= state_.applied.term);
  const std::size_t events_before = output->events.size();
  const std::size_t lease_changes_before = output->lease_changes.size();
  const bool members_changed_before = std::exchange(output->members_changed, false);
  const bool alarms_changed_before = std::exchange(output->alarms_changed, false);
  EntryEffects effects;
  effects.id = entry.id;

  stelepb::Command command;
  if (entry.type == raft::EntryType::kConfChange) {
    ApplyConfEntry(entry, &command, output);
  } else if (!entry.data.empty()) {
    // What we cannot read was written by a newer program: guessing would make members differ.
    const std::string_view bytes = entry.data.view();
    const bool command_is_known = ParseDeepMessage(bytes, kCommandDepthMax, &command) &&
                                  command.operation_case() != stelepb::Command::OPERATION_NOT_SET;
    if (static_cast<ApplyRule>(command.apply_rule()) > kNewestApplyRule) {
      return absl::FailedPreconditionError(
          "the cluster was finalized for a newer release; upgrade this member");
    }
    STELE_CHECK(command_is_known);
    const std::optional<std::size_t> unpacked = UnpackTxn(&command);
    STELE_CHECK(unpacked.has_value());
    *unpacked_bytes += *unpacked;
    if (command.has_txn()) *unpacked_bytes += OperationCount(command.txn()) * kOperationBytes;
    absl::Status failure = ApplyCommandEntry(entry.id, &command, output, &effects.answer_code);
    if (!failure.ok()) return failure;
  }

  effects.current_revision = state_.current_revision;
  effects.events = std::span(output->events).subspan(events_before);
  const std::span lease_changes = std::span(output->lease_changes).subspan(lease_changes_before);
  for (LeaseChange& change : lease_changes) change.index = entry.id.index;
  effects.lease_changes = lease_changes;
  std::string members;
  if (output->members_changed) {
    members = Digested(members_, static_cast<ApplyRule>(command.apply_rule()));
    effects.members = members;
  }
  output->members_changed |= members_changed_before;
  const std::string alarms = output->alarms_changed ? alarms_.Serialised() : std::string();
  effects.alarms = alarms;
  const std::string auth = auth_.TakeWritten();
  effects.auth = auth;
  const std::string follow = follow_.TakeWritten();
  effects.follow = follow;
  output->follow_changed |= !follow.empty();
  if (command.has_setting()) effects.setting = &command.setting();
  output->alarms_changed |= alarms_changed_before;
  absl::Status visited;
  effects.visit_large_batch = [&](const auto& visit) {
    visited = writes_->VisitSpilledEvents(visit);
  };
  effects.quota_counts = quota_counts_;
  state_.digest = Extend(state_.digest, effects);
  quota_counts_.clear();
  if (!visited.ok()) return visited;
  state_.applied = entry.id;
  if (Advance(entry, &terms_)) WriteTerms(terms_, batch_.get());
  if (command.has_state_check()) output->state_checks.push_back({entry.id.index, state_.digest});
  return absl::OkStatus();
}

absl::Status Store::ApplyCommandEntry(const raft::EntryId& id, stelepb::Command* command,
                                      ApplyOutput* output, int* answer_code) {
  // History is read from the pass's snapshot, so that has to reach up to the current revision.
  if ((command->has_txn() && MeasuresRanges(static_cast<ApplyRule>(command->apply_rule())) &&
       !writes_->IsEmpty() && HasRangeAtRevision(command->txn())) ||
      (command->has_follow() && ReadsStoredState(command->follow())) ||
      (command->has_member_attributes() && history_id_ == 0)) {
    absl::Status committed = CommitPass();
    if (!committed.ok()) return committed;
    BeginPass(output);
  }
  const ApplyRule finalized = FinalizedBy(*command, state_, members_);
  const ChangeStamp stamp = StampOf(*command, state_);
  writes_->set_stamp(stamp);
  CommandResult result;
  result.request_id = command->request_id();
  result.index = id.index;
  result.status = RefusedByFollow(*follow_.state(), *command);
  if (result.status.ok()) result.status = RefusedByAlarm(alarms_, *command);
  if (result.status.ok()) {
    result.status = RefusedByAuth(MakePass(output), *command);
    if (IsEngineFailure(result.status)) return result.status;
  }
  if (result.status.ok()) {
    absl::Status failure = ApplyWithinQuotas(id, command, output, &result);
    if (!failure.ok()) return failure;
  }
  if (result.status.ok() || Planted(Mutation::kFailedTxnKept)) {
    writes_->Keep();
  } else {
    writes_->Drop();
    result.response = std::monostate();
    if (writes_->has_spilled()) {
      if (absl::Status status = RollBackPartialRevision(); !status.ok()) return status;
    }
  }
  if (result.status.ok() && finalized > ApplyRule::kSettings &&
      static_cast<std::uint32_t>(finalized) > state_.finalized_rule) {
    state_.finalized_rule = static_cast<std::uint32_t>(finalized);
    output->settings_changed = true;
  }
  if (!stamp.message.empty() && writes_->current_revision() != state_.current_revision) {
    state_.needs_format_4 = true;
  }
  if (stamp.time_ms != 0 && writes_->current_revision() != state_.current_revision) {
    state_.newest_time = {writes_->current_revision(), stamp.time_ms};
  }
  state_.current_revision = writes_->current_revision();
  result.revision = state_.current_revision;
  *answer_code = static_cast<int>(result.status.code());
  std::visit(
      [&](auto& response) {
        if constexpr (!std::is_same_v<std::decay_t<decltype(response)>, std::monostate>) {
          response.mutable_header()->set_revision(state_.current_revision);
        }
      },
      result.response);
  if (!result.status.ok()) result.reads = nullptr;
  if (result.reads != nullptr) pass_reads_.push_back(result.reads);
  if (result.request_id != 0) output->results.push_back(std::move(result));
  return absl::OkStatus();
}

absl::Status Store::ApplyWithinQuotas(const raft::EntryId& id, stelepb::Command* command,
                                      ApplyOutput* output, CommandResult* result) {
  std::vector<absl::Status> warnings;
  const bool is_grant = !quotas_.empty() && command->has_lease_grant();
  absl::Status& status = result->status;
  if (is_grant) status = quotas_.CheckGrant(command->caller().user(), &warnings);
  if (status.ok()) {
    status = ApplyCommand(id, command, output, result);
    if (IsEngineFailure(status)) return status;
  }
  if (quotas_.empty()) return absl::OkStatus();
  if (status.ok() && is_grant) {
    quotas_.NoteGrant(command->lease_grant().id(), command->caller().user(), batch_.get());
  }
  // What the followed cluster has accepted is counted, and never refused.
  if (status.ok() && !command->has_follow()) status = quotas_.CheckDraft(&warnings);
  if (!status.ok()) quotas_.Drop();
  quota_counts_ = quotas_.Keep();
  for (absl::Status& warning : warnings) {
    output->quota_warnings.emplace_back(result->request_id, std::move(warning));
  }
  return absl::OkStatus();
}

void Store::ApplyConfEntry(const raft::Entry& entry, stelepb::Command* change,
                           ApplyOutput* output) {
  const std::string_view bytes = entry.data.view();
  const std::optional<raft::ConfState> conf = raft::DecodeConfState(bytes);
  if (!conf) return;  // the core lets none pass
  const std::string_view context = *raft::DecodeConfContext(bytes);
  const bool is_known = change->ParseFromArray(context.data(), static_cast<int>(context.size()));
  if (!is_known) change->Clear();
  ApplyPass pass = MakePass(output);
  ApplyConf(pass, entry.id.index, *conf, *change);
  if (change->request_id() == 0) return;
  CommandResult result;
  result.request_id = change->request_id();
  result.revision = state_.current_revision;
  output->results.push_back(std::move(result));
}

absl::Status Store::ApplyCommand(const raft::EntryId& id, stelepb::Command* command,
                                 ApplyOutput* output, CommandResult* result) {
  ApplyPass pass = MakePass(output);
  pass.apply_rule = static_cast<ApplyRule>(command->apply_rule());
  pass.result = result;
  switch (command->operation_case()) {
    case stelepb::Command::kPut:
      return ApplyPut(pass, PutPlace::kAlone, command->mutable_put(),
                      &result->response.emplace<etcdserverpb::PutResponse>());
    case stelepb::Command::kDeleteRange:
      return ApplyDeleteRange(pass, command->delete_range(),
                              &result->response.emplace<etcdserverpb::DeleteRangeResponse>());
    case stelepb::Command::kTxn:
      return ApplyTxn(pass, command->mutable_txn(),
                      &result->response.emplace<etcdserverpb::TxnResponse>());
    case stelepb::Command::kCompact:
      result->response.emplace<etcdserverpb::CompactionResponse>();
      return ApplyCompact(pass, command->compact());
    case stelepb::Command::kLeaseGrant:
      return ApplyLeaseGrant(pass, command->lease_grant(),
                             &result->response.emplace<etcdserverpb::LeaseGrantResponse>());
    case stelepb::Command::kLeaseRevoke:
      result->response.emplace<etcdserverpb::LeaseRevokeResponse>();
      return ApplyLeaseRevoke(pass, id.term, command->lease_revoke());
    case stelepb::Command::kMemberAttributes: {
      const bool had_history = history_id_ != 0;
      absl::Status status = ApplyMemberAttributes(pass, command->member_attributes());
      if (had_history || history_id_ == 0) return status;
      return RaiseRestoredRevision(pass, *snapshot_, command->time_ms());
    }
    case stelepb::Command::kMemberUpdate:
      return ApplyMemberUpdate(pass, command->member_update());
    case stelepb::Command::kMemberAdd:
    case stelepb::Command::kMemberRemove:
    case stelepb::Command::kMemberPromote:
    case stelepb::Command::kMemberReplace:
      return absl::InvalidArgumentError("a membership change without its configuration");
    case stelepb::Command::kAlarm:
      ApplyAlarm(pass, command->alarm(), &result->response.emplace<etcdserverpb::AlarmResponse>());
      return absl::OkStatus();
    case stelepb::Command::kAuth:
      return ApplyAuth(pass, id.index, command->auth());
    case stelepb::Command::kSetting:
      return ApplySetting(command->setting(), id.index, output);
    case stelepb::Command::kFollow:
      return ApplyFollow(pass, id.index, command->mutable_follow());
    case stelepb::Command::kStateCheck:
      return absl::OkStatus();
    case stelepb::Command::kPackedTxn:
    case stelepb::Command::OPERATION_NOT_SET:
      break;
  }
  STELE_CHECK(false);
}

absl::Status Store::ApplySetting(const stelepb::SettingChange& change, raft::Index index,
                                 ApplyOutput* output) {
  absl::Status status = quotas_.CheckSetting(change);
  if (status.ok()) status = settings_.Apply(change, index, batch_.get());
  if (!status.ok()) return status;
  output->settings_changed = true;
  state_.needs_format_4 = true;
  return quotas_.OnSetting(change, *writes_, batch_.get());
}

absl::Status Store::WriteState(WriteBatch* batch) {
  quotas_.Write(batch);
  kept_bytes_.Save(state_.current_revision, {state_.compact_revision, state_.compaction}, batch);
  STELE_CHECK(state_.compact_revision <= state_.current_revision);
  batch->Put(Family::kMeta, kStateKey, EncodeStoredState(state_));
  return engine_->Write(batch);
}

absl::Status Store::WritePartial() {
  StoredState partial = state_;
  partial.has_partial_revision = true;
  quotas_.Write(batch_.get());
  batch_->Put(Family::kMeta, kStateKey, EncodeStoredState(partial));
  absl::Status written = engine_->Write(batch_.get());
  batch_->Clear();
  return written;
}

absl::Status Store::RollBackPartialRevision() {
  // A change takes about four times its bytes in a batch until it is flushed.
  return RollBackRevision(*engine_->Snapshot(), state_.current_revision + 1,
                          options_.spill_bytes / 4, batch_.get(),
                          [this] { return WritePartial(); });
}

void Store::Publish() {
  snapshot_ = engine_->Snapshot();
  std::shared_ptr<const ReadView> view =
      MakeSnapshotView(snapshot_, state_, {auth_.state(), follow_.state(), compacted_versions_},
                       memory_, key_total_.value());
  const std::lock_guard<std::mutex> lock(view_mutex_);
  view_.swap(view);  // the old view goes after the lock, if nobody reads it
}

absl::StatusOr<bool> Store::CountKeysStep() {
  STELE_CHECK(writes_ == nullptr);
  if (absl::Status status = kept_bytes_.Step(*snapshot_); !status.ok()) return status;
  if (key_total_.value()) return !kept_bytes_.is_complete();
  if (absl::Status status = key_total_.Step(&memory_->counts); !status.ok()) return status;
  if (!key_total_.value()) return true;
  Publish();
  return !kept_bytes_.is_complete();
}

absl::StatusOr<bool> Store::CompactStep() {
  STELE_CHECK(writes_ == nullptr);
  if (CompactionFinished(state_.compact_revision)) return false;
  while (const std::function<void()> read = ReadForCompaction()) read();
  const absl::StatusOr<CompactionStep> step = walk_.TakeStep(state_.compact_revision);
  if (!step.ok()) return step.status();
  for (const CompactionStep::Removal& removal : step->removals) {
    kept_bytes_.Remove(removal.version, removal.bytes);
    if (removal.bytes > 0) ++compacted_versions_;
  }
  state_.compaction = step->cursor;
  batch_->Clear();
  step->AddTo(batch_.get());
  if (absl::Status status = WriteState(batch_.get()); !status.ok()) return status;
  Publish();
  return !CompactionFinished(state_.compact_revision);
}

std::function<void()> Store::ReadForCompaction() {
  if (CompactionFinished(state_.compact_revision) || !walk_.needs_read()) return nullptr;
  walk_.PrepareRead(snapshot_, state_.compact_revision, state_.compaction);
  return [this] { walk_.Read(); };
}

bool Store::CompactionFinished(std::int64_t revision) const {
  return state_.compaction.finished >= revision;
}

std::shared_ptr<const ReadView> Store::View() const {
  const std::lock_guard<std::mutex> lock(view_mutex_);
  return view_;
}

absl::StatusOr<raft::EntryId> Store::DurableApplied() const {
  absl::StatusOr<std::optional<std::string>> bytes = engine_->DurableMeta(kStateKey);
  if (!bytes.ok()) return bytes.status();
  if (!*bytes) return raft::EntryId{};
  absl::StatusOr<StoredState> state = DecodeStoredState(**bytes);
  if (!state.ok()) return state.status();
  return state->applied;
}

}  // namespace stele::storage
