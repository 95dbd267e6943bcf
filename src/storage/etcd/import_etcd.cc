#include "src/storage/etcd/import_etcd.h"

#include <algorithm>
#include <limits>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "proto/auth.pb.h"
#include "proto/command.pb.h"
#include "proto/mvcc.pb.h"
#include "proto/rpc.pb.h"
#include "src/storage/alarm/alarm_table.h"
#include "src/storage/auth/auth_table.h"
#include "src/storage/etcd/etcd_format.h"
#include "src/storage/etcd/key_index.h"
#include "src/storage/lease/lease_index.h"
#include "src/storage/lease/lease_table.h"
#include "src/storage/mvcc/key_codec.h"
#include "src/storage/mvcc/meta_keys.h"
#include "src/storage/mvcc/record_codec.h"
#include "src/storage/state_machine/apply_rules.h"
#include "src/storage/state_machine/stored_state.h"

namespace stele::storage {
namespace {

constexpr std::size_t kBatchBytes = std::size_t{1} << 20U;

absl::Status Undecodable(const char* what) {
  return absl::DataLossError(absl::StrCat("the etcd data is corrupt: ", what));
}

bool IsTombstone(std::string_view key) { return key.back() == 't' && key.size() == 18; }

template <class Message>
bool Parse(std::string_view bytes, Message* message) {
  return message->ParseFromArray(bytes.data(), static_cast<int>(bytes.size()));
}

class Import {
 public:
  Import(const BoltFile& file, Engine* engine, absl::FunctionRef<void(std::uint64_t)> moved,
         const std::atomic<bool>* stop)
      : file_(file), engine_(engine), moved_(moved), stop_(stop), batch_(engine->NewBatch()) {
    auth_.set_revision(AuthState().revision());
  }

  absl::StatusOr<std::int64_t> Run() {
    absl::Status status = ReadEtcdFormat(file_).status();
    if (status.ok()) status = ForEach("key", &Import::ReadChange);
    if (status.ok()) status = AddChange(held_);
    if (status.ok()) status = ForEach("lease", &Import::AddLease);
    if (status.ok()) status = AddLiveKeys();
    if (status.ok()) status = ForEach("alarm", &Import::AddAlarm);
    if (status.ok()) status = AddAuth();
    if (status.ok()) status = ForEach("meta", &Import::TakeMeta);
    if (!status.ok()) return status;
    // All changes up to the compact revision may have been removed by it.
    state_.current_revision = std::max(state_.current_revision, state_.compact_revision);
    state_.finalized_rule = static_cast<std::uint32_t>(kNewestApplyRule);  // a new cluster
    batch_->Put(Family::kMeta, kStateKey, EncodeStoredState(state_));
    status = engine_->Write(batch_.get());
    if (!status.ok()) return status;
    return state_.current_revision;
  }

 private:
  using Take = absl::Status (Import::*)(std::string_view key, std::string_view value);

  struct EtcdChange {
    Revision revision;  // none: there is no change
    bool is_tombstone = false;
    mvccpb::KeyValue kv;
  };

  absl::Status ForEach(std::string_view bucket, Take take) {
    const auto visit = [this, take](std::string_view key, std::string_view value) {
      moved_(key.size() + value.size());
      absl::Status status = (this->*take)(key, value);
      return status.ok() ? WriteIfLarge() : status;
    };
    return file_.ForEach(bucket, visit);
  }

  absl::Status WriteIfLarge() {
    if (batch_->ByteSize() < kBatchBytes) return absl::OkStatus();
    if (stop_ != nullptr && *stop_) return absl::CancelledError("asked to stop");
    absl::Status status = engine_->Write(batch_.get());
    batch_->Clear();
    return status;
  }

  // In the order in which it happened. Each change is held back until the next one, so that the
  // cache miss in `keys_` overlaps other work.
  absl::Status ReadChange(std::string_view key, std::string_view value) {
    const std::optional<Revision> revision = RevisionOfEtcdKey(key);
    if (!revision || revision->main == 0 || *revision <= last_change_) {
      return Undecodable("the order of changes");
    }
    last_change_ = *revision;
    state_.current_revision = std::max(state_.current_revision, revision->main);
    if (value.empty()) return absl::OkStatus();  // left by a restore with --bump-revision
    read_.revision = *revision;
    read_.is_tombstone = IsTombstone(key);
    if (!Parse(value, &read_.kv) || read_.kv.key().empty()) return Undecodable("a change of a key");
    keys_.Prefetch(read_.kv.key());
    std::swap(read_, held_);
    return AddChange(read_);
  }

  absl::Status AddChange(const EtcdChange& source) {
    if (source.revision.IsNone()) return absl::OkStatus();
    ChangeRecord change;
    change.meta.mod = source.revision;
    change.tombstone = source.is_tombstone;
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
      if (kv.mod_revision() != change.meta.mod.main || kv.version() < 1) {
        return Undecodable("the revision of a key");
      }
      change.meta.create_revision = kv.create_revision();
      change.meta.version = kv.version();
      change.meta.lease = kv.lease();
      change.value = kv.value();
    }
    EncodeRevisionKey(change.meta.mod, &engine_key_);
    EncodeChange(change, &engine_value_);
    batch_->Put(Family::kRev, engine_key_, engine_value_);
    newest = change.tombstone ? KeyMeta() : change.meta;
    return absl::OkStatus();
  }

  absl::Status AddLease(std::string_view /*key*/, std::string_view value) {
    stelepb::LeaseRecord lease;  // has the fields of etcd's, but for the time that is left
    if (!Parse(value, &lease) || lease.id() == 0) return Undecodable("a lease");
    if (!leases_.Contains(lease.id())) {
      leases_.Grant(lease.id(), lease.granted_ttl_seconds(), batch_.get());
    }
    return absl::OkStatus();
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

  absl::Status AddAlarm(std::string_view key, std::string_view /*value*/) {
    etcdserverpb::AlarmMember alarm;
    if (!Parse(key, &alarm)) return Undecodable("an alarm");
    alarms_.Raise(alarm, batch_.get());
    return absl::OkStatus();
  }

  absl::Status AddAuth() {
    absl::Status status = ForEach("authUsers", &Import::AddUser);
    if (status.ok()) status = ForEach("authRoles", &Import::AddRole);
    if (status.ok()) status = ForEach("auth", &Import::TakeAuth);
    if (status.ok()) WriteAuth(auth_, std::move(users_), std::move(roles_), batch_.get());
    return status;
  }

  absl::Status AddUser(std::string_view /*key*/, std::string_view value) {
    return Parse(value, &users_.emplace_back()) ? absl::OkStatus() : Undecodable("a user");
  }

  absl::Status AddRole(std::string_view /*key*/, std::string_view value) {
    return Parse(value, &roles_.emplace_back()) ? absl::OkStatus() : Undecodable("a role");
  }

  absl::Status TakeAuth(std::string_view key, std::string_view value) {
    if (key == "authEnabled") auth_.set_enabled(value == "\x01");
    if (key == "authRevision" && value.size() == sizeof(std::uint64_t)) {
      auth_.set_revision(LoadBigEndian64(value.data()));
    }
    return absl::OkStatus();
  }

  absl::Status TakeMeta(std::string_view key, std::string_view value) {
    const bool is_finished = key == "finishedCompactRev";
    if (!is_finished && key != "scheduledCompactRev") return absl::OkStatus();
    const std::optional<Revision> revision = RevisionOfEtcdKey(value);
    if (!revision) return Undecodable("the compact revision");
    state_.compact_revision = std::max(state_.compact_revision, revision->main);
    // What was scheduled and not finished goes on here.
    if (is_finished) state_.compaction = {Revision{revision->main, 0}, revision->main};
    return absl::OkStatus();
  }

  const BoltFile& file_;
  Engine* const engine_;
  const absl::FunctionRef<void(std::uint64_t)> moved_;
  const std::atomic<bool>* const stop_;
  const std::unique_ptr<WriteBatch> batch_;
  StoredState state_;
  Revision last_change_;
  KeyIndex keys_;
  LeaseTable leases_;
  AlarmTable alarms_;
  stelepb::AuthRecord auth_;
  std::vector<authpb::User> users_;
  std::vector<authpb::Role> roles_;
  std::string engine_key_;  // memory for reuse
  std::string engine_value_;
  EtcdChange read_;
  EtcdChange held_;
};

}  // namespace

// Main (8), '_', sub (8); behind a deletion a 't'.
std::optional<Revision> RevisionOfEtcdKey(std::string_view key) {
  constexpr std::size_t kBytes = 17;
  const bool has_form = key.size() == kBytes || (key.size() == kBytes + 1 && IsTombstone(key));
  if (!has_form || key[8] != '_') return std::nullopt;
  const std::uint64_t main = LoadBigEndian64(key.data());
  const std::uint64_t sub = LoadBigEndian64(&key[9]);
  if (main > std::numeric_limits<std::int64_t>::max() || sub >= kSubMax) return std::nullopt;
  return Revision{static_cast<std::int64_t>(main), static_cast<std::uint32_t>(sub)};
}

absl::StatusOr<std::int64_t> ImportEtcd(const BoltFile& file, Engine* engine,
                                        absl::FunctionRef<void(std::uint64_t)> moved,
                                        const std::atomic<bool>* stop) {
  return Import(file, engine, moved, stop).Run();
}

absl::StatusOr<std::uint64_t> ConsistentIndex(const BoltFile& file) {
  std::uint64_t index = 0;
  absl::Status status = file.ForEach("meta", [&](std::string_view key, std::string_view value) {
    if (key != "consistent_index") return absl::OkStatus();
    if (value.size() != sizeof(index)) return Undecodable("the consistent index");
    index = LoadBigEndian64(value.data());
    return absl::OkStatus();
  });
  if (!status.ok()) return status;
  return index;
}

}  // namespace stele::storage
