#include "src/storage/etcd/export_etcd.h"

#include <algorithm>
#include <memory>
#include <optional>
#include <set>
#include <span>
#include <utility>

#include "proto/mvcc.pb.h"
#include "src/base/status_macros.h"
#include "src/storage/etcd/bolt_writer.h"
#include "src/storage/etcd/imported_state.h"
#include "src/storage/etcd/own_records.h"
#include "src/storage/etcd/snapshot_hash.h"
#include "src/storage/mvcc/key_codec.h"
#include "src/storage/mvcc/meta_keys.h"
#include "src/storage/mvcc/record_codec.h"
#include "src/storage/mvcc/snapshot_source.h"
#include "src/storage/state_machine/stored_state.h"
#include "src/storage/tables/alarm_table.h"
#include "src/storage/tables/auth_table.h"
#include "src/storage/tables/follow_rules.h"
#include "src/storage/tables/follow_table.h"

namespace stele::storage {
namespace {

using Reached = absl::FunctionRef<void(std::int64_t, std::int64_t)>;

std::string BigEndian(std::uint64_t number) {
  std::string bytes;
  AppendBigEndian64(number, &bytes);
  return bytes;
}

std::string EtcdKeyOf(Revision revision) {
  return BigEndian(static_cast<std::uint64_t>(revision.main)) + '_' + BigEndian(revision.sub);
}

// Whether a compaction that is still running would remove the change.
absl::StatusOr<bool> IsCompacted(const EngineSnapshot& store, const StoredState& state,
                                 const ChangeRecord& change) {
  if (change.meta.mod.main >= state.compact_revision ||
      state.compaction.finished >= state.compact_revision) {
    return false;
  }
  if (change.tombstone) return true;
  STELE_TRY_ASSIGN(const std::optional<KeyMeta> kept,
                   HistoricalSource(LatestSource(store), state.compact_revision).Find(change.key));
  return !kept.has_value() || kept.value_or(KeyMeta()).mod != change.meta.mod;
}

absl::Status ExportAlarms(const EngineSnapshot& store, BoltWriter* out) {
  STELE_TRY_ASSIGN(const auto alarms, ReadAlarms(store));
  std::set<std::string> keys;
  for (const etcdserverpb::AlarmMember& alarm : alarms) keys.insert(alarm.SerializeAsString());
  absl::Status status;
  for (const std::string& key : keys) status.Update(out->Add(key, ""));
  return status.ok() ? out->EndBucket("alarm") : status;
}

absl::Status ExportAuth(const EngineSnapshot& store, BoltWriter* out) {
  AuthTable table;
  absl::Status status = table.Open(store);
  if (!status.ok()) return status;
  const AuthState& auth = *table.state();
  status.Update(out->Add("authEnabled", std::string(1, auth.enabled() ? '\1' : '\0')));
  status.Update(out->Add("authRevision", BigEndian(auth.revision())));
  status.Update(out->EndBucket("auth"));
  for (const auto& [name, user] : auth.users()) {
    status.Update(out->Add(name, user->SerializeAsString()));
  }
  status.Update(out->EndBucket("authUsers"));
  for (const auto& [name, role] : auth.roles()) {
    status.Update(out->Add(name, role->SerializeAsString()));
  }
  status.Update(out->EndBucket("authRoles"));
  return status;
}

absl::Status ExportMeta(const StoredState& state, BoltWriter* out) {
  absl::Status status = out->Add("consistent_index", BigEndian(state.applied.index.value));
  if (state.compact_revision >= 0) {
    const std::string revision = EtcdKeyOf({state.compact_revision, 0});
    status.Update(out->Add("finishedCompactRev", revision));
    status.Update(out->Add("scheduledCompactRev", revision));
  }
  // etcd's restore fills the last three.
  for (const char* bucket : {"meta", "cluster", "members", "members_removed"}) {
    status.Update(out->EndBucket(bucket));
  }
  return status;
}

}  // namespace

EtcdExporter::EtcdExporter(const EngineSnapshot& store, WritableFile* file, OwnRecords own_records)
    : store_(store), has_own_records_(own_records == OwnRecords::kIncluded), out_(file) {}

absl::Status EtcdExporter::Step() {
  constexpr std::size_t kStepBytes = std::size_t{1} << 20U;
  if (stage_ == Stage::kStart) return Begin();
  for (std::size_t bytes = 0; records_->Valid(); records_->Next()) {
    if (bytes >= kStepBytes) return absl::OkStatus();
    bytes += records_->key().size() + records_->value().size();
    STELE_TRY(stage_ == Stage::kChanges ? AddChange() : AddMetaRecord());
  }
  if (!records_->status().ok()) return records_->status();
  return stage_ == Stage::kChanges ? EndChanges() : Finish();
}

absl::Status EtcdExporter::Begin() {
  STELE_TRY_ASSIGN(const StoredState state, ReadStateRecord(store_));
  STELE_TRY_ASSIGN(const stelepb::FollowState follow, ReadFollowState(store_));
  if (!HasReadableKeys(follow)) return IncompleteCopyError();
  state_ = state;
  stage_ = Stage::kChanges;
  records_ = store_.NewIterator(Family::kRev, "");
  records_->Seek("");
  return absl::OkStatus();
}

absl::Status EtcdExporter::AddChange() {
  constexpr std::size_t kStampChunkBytes = std::size_t{60} << 10U;
  ChangeRecord change;
  if (!DecodeRevisionKey(records_->key(), &reached_) ||
      !DecodeChange(records_->value(), reached_, &change)) {
    return DamagedRecord("change");
  }
  const absl::StatusOr<bool> is_compacted = IsCompacted(store_, state_, change);
  if (is_compacted.value_or(true)) return is_compacted.status();
  std::string key = EtcdKeyOf(reached_);
  kv_.Clear();
  if (change.tombstone) {
    key += 't';
    kv_.set_key(change.key.data(), change.key.size());
  } else {
    FillKeyValue(change.key, change.meta, &kv_);
    kv_.set_value(change.value.data(), change.value.size());
  }
  kv_.SerializeToString(&value_);
  STELE_TRY(out_.Add(key, value_));
  if (has_own_records_) AppendToStampChunk(change.stamp, &stamps_);
  return stamps_.size() < kStampChunkBytes ? absl::OkStatus() : FlushStamps();
}

absl::Status EtcdExporter::FlushStamps() {
  return stamps_.empty() ? absl::OkStatus()
                         : AddOwn(EtcdKeyOf(reached_), std::exchange(stamps_, {}));
}

absl::Status EtcdExporter::EndChanges() {
  // etcd does not store its revision, but derives it in this way.
  if (std::max(reached_.main, state_.compact_revision) != state_.current_revision) {
    return absl::FailedPreconditionError(
        "no change has the backup's revision, so etcd would start at an earlier one: write a key, "
        "and save a new backup");
  }
  stage_ = Stage::kMeta;
  records_ = store_.NewIterator(Family::kMeta, "");
  records_->Seek("");
  STELE_TRY(FlushStamps());
  return EndBuckets("key", kOwnStampsBucket);
}

absl::Status EtcdExporter::AddMetaRecord() {
  const std::string_view key = records_->key();
  // A record of the lease table has the bytes of etcd's, and its key ends with etcd's key.
  if (key.starts_with(kLeaseTable)) return out_.Add(key.substr(1), records_->value());
  return has_own_records_ && IsOwnMetaKey(key) ? AddOwn(key, records_->value()) : absl::OkStatus();
}

absl::Status EtcdExporter::Finish() {
  records_.reset();
  STELE_TRY(EndBuckets("lease", kOwnMetaBucket));
  STELE_TRY(ExportAlarms(store_, &out_));
  STELE_TRY(ExportAuth(store_, &out_));
  STELE_TRY(ExportMeta(state_, &out_));
  const absl::StatusOr<std::uint64_t> size = out_.Finish();
  database_bytes_ = size.value_or(0);
  stage_ = Stage::kDone;
  return size.status();
}

absl::Status EtcdExporter::AddOwn(std::string_view key, std::string_view value) {
  out_.SwitchBucket();
  absl::Status status = out_.Add(key, value);
  out_.SwitchBucket();
  return status;
}

absl::Status EtcdExporter::EndBuckets(const char* of_etcd, const char* own) {
  absl::Status status = out_.EndBucket(of_etcd);
  if (!status.ok() || !has_own_records_) return status;
  out_.SwitchBucket();
  return out_.EndBucket(own);
}

absl::StatusOr<EtcdExport> ExportEtcd(const EngineSnapshot& store, FileSystem* fs,
                                      const std::string& path, Reached reached) {
  STELE_TRY_ASSIGN(const std::unique_ptr<WritableFile> file, fs->OpenForWrite(path));
  EtcdExporter exporter(store, file.get(), EtcdExporter::OwnRecords::kLeftOut);
  absl::Status status = file->Truncate(0);
  while (status.ok() && !exporter.is_done()) {
    status = exporter.Step();
    if (status.ok() && exporter.reached_revision() > 1) {
      reached(exporter.reached_revision(), exporter.result().revision);
    }
  }
  if (!status.ok()) return status;
  // The first pages were written last, so the hash needs a second pass.
  STELE_TRY_ASSIGN(const auto hash, HashEtcdSnapshot(fs, path, [](std::uint64_t /*bytes*/) {}));
  status = file->WriteAt(exporter.result().database_bytes, std::as_bytes(std::span(hash.computed)));
  if (status.ok()) status = file->Sync();
  if (!status.ok()) return status;
  return exporter.result();
}

}  // namespace stele::storage
