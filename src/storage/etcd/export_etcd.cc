#include "src/storage/etcd/export_etcd.h"

#include <algorithm>
#include <memory>
#include <optional>
#include <set>
#include <span>

#include "proto/mvcc.pb.h"
#include "src/storage/alarm/alarm_table.h"
#include "src/storage/auth/auth_table.h"
#include "src/storage/etcd/bolt_writer.h"
#include "src/storage/etcd/imported_state.h"
#include "src/storage/etcd/snapshot_hash.h"
#include "src/storage/follow/follow_rules.h"
#include "src/storage/follow/follow_table.h"
#include "src/storage/mvcc/key_codec.h"
#include "src/storage/mvcc/meta_keys.h"
#include "src/storage/mvcc/record_codec.h"
#include "src/storage/mvcc/snapshot_source.h"
#include "src/storage/state_machine/stored_state.h"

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
  const absl::StatusOr<std::optional<KeyMeta>> kept =
      HistoricalSource(LatestSource(store), state.compact_revision).Find(change.key);
  if (!kept.ok()) return kept.status();
  return !kept->has_value() || kept->value_or(KeyMeta()).mod != change.meta.mod;
}

absl::Status ExportChanges(const EngineSnapshot& store, const StoredState& state, BoltWriter* out,
                           Reached reached) {
  const std::unique_ptr<Iterator> changes = store.NewIterator(Family::kRev, "");
  mvccpb::KeyValue kv;
  std::string value;
  Revision revision{1, 0};
  for (changes->Seek(""); changes->Valid(); changes->Next()) {
    ChangeRecord change;
    if (!DecodeRevisionKey(changes->key(), &revision) ||
        !DecodeChange(changes->value(), revision, &change)) {
      return DamagedRecord("change");
    }
    reached(revision.main, state.current_revision);
    const absl::StatusOr<bool> is_compacted = IsCompacted(store, state, change);
    if (!is_compacted.ok()) return is_compacted.status();
    if (*is_compacted) continue;
    std::string key = EtcdKeyOf(revision);
    kv.Clear();
    if (change.tombstone) {
      key += 't';
      kv.set_key(change.key.data(), change.key.size());
    } else {
      FillKeyValue(change.key, change.meta, &kv);
      kv.set_value(change.value.data(), change.value.size());
    }
    kv.SerializeToString(&value);
    if (absl::Status added = out->Add(key, value); !added.ok()) return added;
  }
  if (!changes->status().ok()) return changes->status();
  // etcd does not store its revision, but derives it in this way.
  if (std::max(revision.main, state.compact_revision) != state.current_revision) {
    return absl::FailedPreconditionError(
        "no change has the backup's revision, so etcd would start at an earlier one: write a key, "
        "and save a new backup");
  }
  return out->EndBucket("key");
}

// A record of the lease table has the bytes of etcd's, and its key ends with etcd's key.
absl::Status ExportLeases(const EngineSnapshot& store, BoltWriter* out) {
  const std::unique_ptr<Iterator> leases = store.NewIterator(Family::kMeta, TableEnd(kLeaseTable));
  for (leases->Seek(TableKey(kLeaseTable, 0)); leases->Valid(); leases->Next()) {
    absl::Status added = out->Add(leases->key().substr(1), leases->value());
    if (!added.ok()) return added;
  }
  return leases->status().ok() ? out->EndBucket("lease") : leases->status();
}

absl::Status ExportAlarms(const EngineSnapshot& store, BoltWriter* out) {
  const auto alarms = ReadAlarms(store);
  if (!alarms.ok()) return alarms.status();
  std::set<std::string> keys;
  for (const etcdserverpb::AlarmMember& alarm : *alarms) keys.insert(alarm.SerializeAsString());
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

absl::StatusOr<EtcdExport> ExportEtcd(const EngineSnapshot& store, FileSystem* fs,
                                      const std::string& path, Reached reached) {
  const absl::StatusOr<StoredState> state = ReadStateRecord(store);
  if (!state.ok()) return state.status();
  const absl::StatusOr<stelepb::FollowState> follow = ReadFollowState(store);
  if (!follow.ok()) return follow.status();
  if (!HasReadableKeys(*follow)) return IncompleteCopyError();
  const absl::StatusOr<std::unique_ptr<WritableFile>> file = fs->OpenForWrite(path);
  if (!file.ok()) return file.status();
  BoltWriter out(file->get());
  absl::Status status = (*file)->Truncate(0);
  if (status.ok()) status = ExportChanges(store, *state, &out, reached);
  if (status.ok()) status = ExportLeases(store, &out);
  if (status.ok()) status = ExportAlarms(store, &out);
  if (status.ok()) status = ExportAuth(store, &out);
  if (status.ok()) status = ExportMeta(*state, &out);
  if (!status.ok()) return status;
  const absl::StatusOr<std::uint64_t> size = out.Finish();
  if (!size.ok()) return size.status();
  // The first pages were written last, so the hash needs a second pass.
  const auto hash = HashEtcdSnapshot(fs, path, [](std::uint64_t /*bytes*/) {});
  if (!hash.ok()) return hash.status();
  status = (*file)->WriteAt(*size, std::as_bytes(std::span(hash->computed)));
  if (status.ok()) status = (*file)->Sync();
  if (!status.ok()) return status;
  return EtcdExport{state->current_revision, *size};
}

}  // namespace stele::storage
