#include "src/storage/etcd/import_etcd.h"

#include <algorithm>
#include <limits>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "proto/auth.pb.h"
#include "proto/command.pb.h"
#include "proto/mvcc.pb.h"
#include "proto/rpc.pb.h"
#include "src/storage/etcd/key_index.h"
#include "src/storage/etcd/own_records.h"
#include "src/storage/mvcc/key_codec.h"
#include "src/storage/mvcc/lease_index.h"
#include "src/storage/mvcc/meta_keys.h"
#include "src/storage/mvcc/record_codec.h"
#include "src/storage/state_machine/apply_rules.h"
#include "src/storage/state_machine/stored_state.h"
#include "src/storage/tables/alarm_table.h"
#include "src/storage/tables/auth_table.h"
#include "src/storage/tables/lease_table.h"

namespace stele::storage {
namespace {

constexpr std::size_t kBatchBytes = std::size_t{1} << 20U;

absl::Status Undecodable(const char* what) {
  return absl::DataLossError(absl::StrCat("the etcd data is corrupt: ", what));
}

class Import {
 public:
  Import(const BoltFile& file, Engine* engine, absl::FunctionRef<void(std::uint64_t)> moved,
         const std::atomic<bool>* stop)
      : file_(file), engine_(engine), moved_(moved), stop_(stop), batch_(engine->NewBatch()) {}

  absl::StatusOr<std::int64_t> Run() {
    const absl::StatusOr<EtcdTables> tables = ReadEtcdTables(file_);
    if (!tables.ok()) return tables.status();
    const absl::StatusOr<bool> has_own_records = HasCurrentOwnRecords(file_);
    if (!has_own_records.ok()) return has_own_records.status();
    if (*has_own_records) {
      if (absl::Status loaded = stamps_.emplace().Load(file_); !loaded.ok()) return loaded;
    }
    const absl::StatusOr<std::int64_t> last = ForEachEtcdChange(
        file_, [this](Revision revision, mvccpb::Event* event) { return Hold(revision, event); });
    if (!last.ok()) return last.status();
    state_.current_revision = *last;
    AddChange(held_);
    AddTables(*tables);
    absl::Status status = AddLiveKeys();
    if (!status.ok()) return status;
    // All changes up to the compact revision may have been removed by it.
    state_.current_revision = std::max(state_.current_revision, state_.compact_revision);
    state_.finalized_rule = static_cast<std::uint32_t>(kNewestApplyRule);  // a new cluster
    if (*has_own_records) status = AddOwnMeta();
    if (!status.ok()) return status;
    batch_->Put(Family::kMeta, kStateKey, EncodeStoredState(state_));
    status = engine_->Write(batch_.get());
    if (!status.ok()) return status;
    return state_.current_revision;
  }

 private:
  struct EtcdChange {
    Revision revision;  // none: there is no change
    bool is_tombstone = false;
    mvccpb::KeyValue kv;
    ChangeStamp stamp;
  };

  absl::Status WriteIfLarge() {
    if (batch_->ByteSize() < kBatchBytes) return absl::OkStatus();
    if (stop_ != nullptr && *stop_) return absl::CancelledError("asked to stop");
    absl::Status status = engine_->Write(batch_.get());
    batch_->Clear();
    return status;
  }

  // In the order in which it happened. Each change is held back until the next one, so that the
  // cache miss in `keys_` overlaps other work.
  absl::Status Hold(Revision revision, mvccpb::Event* event) {
    constexpr std::size_t kRecordOverhead = 32;
    moved_(event->kv().key().size() + event->kv().value().size() + kRecordOverhead);
    keys_.Prefetch(event->kv().key());
    AddChange(held_);
    const absl::StatusOr<ChangeStamp> stamp = stamps_ ? stamps_->Next() : ChangeStamp();
    if (!stamp.ok()) return stamp.status();
    held_.stamp = *stamp;
    held_.revision = revision;
    held_.is_tombstone = event->type() == mvccpb::Event::DELETE;
    held_.kv.Swap(event->mutable_kv());
    return WriteIfLarge();
  }

  void AddChange(const EtcdChange& source) {
    if (source.revision.IsNone()) return;
    ChangeRecord change;
    change.meta.mod = source.revision;
    change.tombstone = source.is_tombstone;
    change.stamp = source.stamp;
    const mvccpb::KeyValue& kv = source.kv;
    change.key = kv.key();
    KeyMeta& newest = keys_[kv.key()];
    if (!newest.mod.IsNone()) {
      change.prev = newest.mod;
      EncodeHistoryKey(change.key, change.prev, &engine_key_);
      EncodeHistoryMeta(newest, &engine_value_);
      batch_->Put(Family::kHistory, engine_key_, engine_value_);
    }
    if (change.tombstone) {
      EncodeHistoryKey(change.key, change.meta.mod, &engine_key_);
      batch_->Put(Family::kHistory, engine_key_, kTombstoneMark);
    } else {
      change.meta.create_revision = kv.create_revision();
      change.meta.version = kv.version();
      change.meta.lease = kv.lease();
      change.value = kv.value();
    }
    EncodeRevisionKey(change.meta.mod, &engine_key_);
    EncodeChange(change, &engine_value_);
    batch_->Put(Family::kRev, engine_key_, engine_value_);
    newest = change.tombstone ? KeyMeta() : change.meta;
  }

  void AddTables(const EtcdTables& tables) {
    for (const stelepb::CopiedLease& lease : tables.leases) {
      if (!leases_.Contains(lease.id())) {
        leases_.Grant(lease.id(), lease.ttl_seconds(), batch_.get());
      }
    }
    AlarmTable alarms;
    for (const etcdserverpb::AlarmMember& alarm : tables.alarms) alarms.Raise(alarm, batch_.get());
    AuthTable().Replace(tables.users, batch_.get());
    state_.compact_revision = tables.compact_revision;
    // What was scheduled and not finished goes on here.
    if (const std::int64_t finished = tables.finished_compaction; finished >= 0) {
      state_.compaction = {Revision{finished, 0}, finished};
    }
  }

  absl::Status AddOwnMeta() {
    return file_.ForEach(kOwnMetaBucket, [this](std::string_view key, std::string_view value) {
      if (key != kStateKey) {
        batch_->Put(Family::kMeta, key, value);
        return WriteIfLarge();
      }
      absl::StatusOr<StoredState> own = DecodeStoredState(value);
      if (!own.ok()) return own.status();
      if (own->current_revision != state_.current_revision ||
          own->compact_revision != state_.compact_revision) {
        return Undecodable("Stele's records are of another revision than the keys");
      }
      own->compaction = state_.compaction;  // the export has completed it
      state_ = *own;
      return absl::OkStatus();
    });
  }

  // In key order, which costs RocksDB a fraction of random inserts and leaves nothing to compact.
  absl::Status AddLiveKeys() {
    absl::Status status;
    const std::vector<KeyIndex::Key> live = keys_.TakeLive();
    for (auto key = live.begin(); key != live.end() && status.ok(); ++key) {
      if (constexpr std::ptrdiff_t kAhead = 8; live.end() - key > kAhead) {
        __builtin_prefetch(key[kAhead].meta);
        __builtin_prefetch(key[kAhead].key.data());
      }
      const KeyMeta& meta = *key->meta;
      EncodeKeyMeta(meta, &engine_value_);
      batch_->Put(Family::kKey, key->key, engine_value_);
      if (meta.lease != 0 && leases_.Contains(meta.lease)) {
        batch_->Put(Family::kMeta, AttachmentKey(meta.lease, key->key), "");
      }
      status = WriteIfLarge();
    }
    return status;
  }

  const BoltFile& file_;
  Engine* const engine_;
  const absl::FunctionRef<void(std::uint64_t)> moved_;
  const std::atomic<bool>* const stop_;
  const std::unique_ptr<WriteBatch> batch_;
  StoredState state_;
  KeyIndex keys_;
  LeaseTable leases_;
  std::string engine_key_;  // memory for reuse
  std::string engine_value_;
  EtcdChange held_;
  std::optional<StampReader> stamps_;
};

}  // namespace

absl::StatusOr<std::int64_t> ImportEtcd(const BoltFile& file, Engine* engine,
                                        absl::FunctionRef<void(std::uint64_t)> moved,
                                        const std::atomic<bool>* stop) {
  return Import(file, engine, moved, stop).Run();
}

}  // namespace stele::storage
