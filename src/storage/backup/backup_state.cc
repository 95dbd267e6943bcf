#include "src/storage/backup/backup_state.h"

#include <memory>
#include <unordered_set>
#include <utility>

#include "absl/strings/str_cat.h"
#include "src/base/api_version.h"
#include "src/storage/backup/backup_env.h"
#include "src/storage/backup/backup_file.h"
#include "src/storage/engine/rocks_engine.h"
#include "src/storage/etcd/bolt_file.h"
#include "src/storage/etcd/export_etcd.h"
#include "src/storage/etcd/import_etcd.h"
#include "src/storage/etcd/own_records.h"
#include "src/storage/etcd/snapshot_hash.h"
#include "src/storage/mvcc/state_machine.h"
#include "src/storage/wal/crc32c.h"

namespace stele::storage {
namespace {

absl::Status At(const std::string& path, const absl::Status& status) {
  return absl::Status(status.code(), absl::StrCat(path, ": ", status.message()));
}

// Keeps what is needed to find the files again.
class HeaderSink final : public BackupSink {
 public:
  absl::Status OnHeader(const stelepb::BackupHeader& header, std::uint64_t head_bytes) override {
    header_ = header;
    head_bytes_ = head_bytes;
    return absl::OkStatus();
  }
  absl::Status OnBytes(int /*file_number*/, std::uint64_t /*offset*/,
                       std::string_view /*bytes*/) override {
    return absl::OkStatus();
  }
  absl::Status OnFileEnd(int /*file_number*/) override { return absl::OkStatus(); }

  const stelepb::BackupHeader& header() const { return header_; }
  std::uint64_t head_bytes() const { return head_bytes_; }

 private:
  stelepb::BackupHeader header_;
  std::uint64_t head_bytes_ = 0;
};

// The store of a backup, read in place.
struct StoreInBackup {
  std::unique_ptr<rocksdb::Env> env;  // outlives the engine
  std::unique_ptr<Engine> engine;
};

absl::StatusOr<StoreInBackup> OpenStoreInBackup(const std::string& path, const HeaderSink& head,
                                                RocksEngineOptions options = {}) {
  absl::StatusOr<std::unique_ptr<rocksdb::Env>> env =
      OpenBackupEnv(path, head.header(), head.head_bytes());
  if (!env.ok()) return env.status();
  options.read_only_env = env->get();
  absl::StatusOr<std::unique_ptr<Engine>> engine = OpenRocksEngine(kBackupEnvDir, options);
  if (!engine.ok()) return engine.status();
  return StoreInBackup{*std::move(env), *std::move(engine)};
}

absl::StatusOr<std::uint64_t> Count(const EngineSnapshot& snapshot, Family family) {
  const std::unique_ptr<Iterator> iterator = snapshot.NewIterator(family, "");
  std::uint64_t records = 0;
  for (iterator->Seek(""); iterator->Valid(); iterator->Next()) ++records;
  if (!iterator->status().ok()) return iterator->status();
  return records;
}

absl::StatusOr<BackupState> Look(const std::string& path, const HeaderSink& head, KeyCount count) {
  const absl::StatusOr<StoreInBackup> store = OpenStoreInBackup(path, head);
  if (!store.ok()) return store.status();
  const absl::StatusOr<std::unique_ptr<StateMachine>> machine =
      StateMachine::Open(store->engine.get(), {});
  if (!machine.ok()) return machine.status();
  const std::shared_ptr<const ReadView> view = (*machine)->View();
  BackupState state;
  state.storage_version = server::kStorageVersion;
  state.revision = view->current_revision();
  if (state.revision != head.header().revision()) {
    return absl::DataLossError("the snapshot's header and its store are of different revisions");
  }
  const absl::StatusOr<std::uint32_t> hash = view->HashAll();
  if (!hash.ok()) return hash.status();
  state.hash = *hash;
  // Every version is the newest of a live key, or it is in the history.
  for (const Family family : {Family::kKey, Family::kHistory}) {
    const absl::StatusOr<std::uint64_t> records = Count(*store->engine->Snapshot(), family);
    if (!records.ok()) return records.status();
    state.keys += *records;
    if (count == KeyCount::kLive) break;
  }
  return state;
}

absl::StatusOr<std::uint64_t> CountLiveKeys(const BoltFile& file) {
  std::unordered_set<std::string> keys;
  const auto last = ForEachEtcdChange(file, [&keys](Revision /*revision*/, mvccpb::Event* event) {
    if (event->type() == mvccpb::Event::PUT) {
      keys.insert(event->kv().key());
    } else {
      keys.erase(event->kv().key());
    }
    return absl::OkStatus();
  });
  if (!last.ok()) return last.status();
  return keys.size();
}

// The file is read twice.
absl::StatusOr<BackupState> ReadEtcdState(FileSystem* fs, const std::string& path,
                                          absl::FunctionRef<void(std::uint64_t)> moved,
                                          KeyCount count) {
  const auto half = [moved](std::uint64_t bytes) { moved(bytes / 2); };
  const absl::StatusOr<EtcdSnapshotHash> hash = HashEtcdSnapshot(fs, path, half);
  if (!hash.ok()) return hash.status();
  if (!hash->stated.empty() && hash->stated != hash->computed) {
    return absl::DataLossError(
        absl::StrCat(path, ": is corrupt: ", HashMismatch(hash->stated, hash->computed)));
  }
  const absl::StatusOr<BoltFile> file = BoltFile::Open(fs, path);
  if (!file.ok()) return file.status();
  BackupState state;
  state.bytes = file->size();
  for (const auto& entry : file->buckets()) {
    const std::string& bucket = entry.first;
    state.hash = wal::ExtendCrc32c(state.hash, bucket);
    const auto add = [&](std::string_view key, std::string_view value) {
      state.hash = wal::ExtendCrc32c(wal::ExtendCrc32c(state.hash, key), value);
      ++state.keys;
      // They come in order.
      if (bucket == "key") state.revision = RevisionOfEtcdKey(key).value_or(Revision()).main;
      if (bucket == "meta" && key == "storageVersion") state.storage_version = value;
      half(key.size() + value.size());
      return absl::OkStatus();
    };
    if (absl::Status read = file->ForEach(bucket, add); !read.ok()) return read;
  }
  // A member writes no version into the file, so that every release of etcd restores it.
  if (HasCurrentOwnRecords(*file).value_or(false)) state.storage_version = server::kStorageVersion;
  const absl::StatusOr<std::uint64_t> keys =
      count == KeyCount::kLive ? CountLiveKeys(*file) : state.keys;
  if (!keys.ok()) return keys.status();
  state.keys = *keys;
  return state;
}

absl::StatusOr<KvHash> HashOfStore(Engine* engine, std::int64_t revision) {
  const absl::StatusOr<std::unique_ptr<StateMachine>> machine = StateMachine::Open(engine, {});
  if (!machine.ok()) return machine.status();
  return (*machine)->View()->HashKv(revision);
}

absl::StatusOr<KvHash> HashOfEtcdFile(FileSystem* fs, const std::string& path,
                                      std::int64_t revision, const std::string& work_dir) {
  const absl::StatusOr<BoltFile> file = BoltFile::Open(fs, path);
  if (!file.ok()) return file.status();
  const absl::StatusOr<std::unique_ptr<Engine>> engine = OpenRocksEngine(work_dir + "/store", {});
  if (!engine.ok()) return engine.status();
  const auto imported = ImportEtcd(*file, engine->get(), [](std::uint64_t /*bytes*/) {});
  if (!imported.ok()) return imported.status();
  return HashOfStore(engine->get(), revision);
}

}  // namespace

absl::StatusOr<std::shared_ptr<Engine>> OpenBackupEngine(FileSystem* fs, const std::string& path) {
  HeaderSink head;
  const auto read =
      ReadBackupFile(fs, path, /*check_hash=*/true, &head, [](std::uint64_t /*bytes*/) {});
  if (!read.ok()) return read.status();
  RocksEngineOptions options;
  options.block_cache_bytes = std::size_t{8} << 20U;
  absl::StatusOr<StoreInBackup> store = OpenStoreInBackup(path, head, options);
  if (!store.ok()) return store.status();
  const auto held = std::make_shared<StoreInBackup>(*std::move(store));
  return std::shared_ptr<Engine>(held, held->engine.get());
}

absl::StatusOr<KvHash> HashBackupKeyValues(FileSystem* fs, const std::string& path,
                                           std::int64_t revision, const std::string& work_dir) {
  if (BoltFile::IsAt(fs, path)) return HashOfEtcdFile(fs, path, revision, work_dir);
  const absl::StatusOr<std::shared_ptr<Engine>> engine = OpenBackupEngine(fs, path);
  if (!engine.ok()) return engine.status();
  return HashOfStore(engine->get(), revision);
}

absl::StatusOr<BackupState> ReadBackupState(FileSystem* fs, const std::string& path,
                                            absl::FunctionRef<void(std::uint64_t)> moved,
                                            KeyCount count) {
  if (BoltFile::IsAt(fs, path)) return ReadEtcdState(fs, path, moved, count);
  HeaderSink head;
  if (auto read = ReadBackupFile(fs, path, /*check_hash=*/true, &head, moved); !read.ok()) {
    return read.status();
  }
  absl::StatusOr<BackupState> state = Look(path, head, count);
  if (!state.ok()) return At(path, state.status());
  const absl::StatusOr<std::uint64_t> size = fs->FileSize(path);
  if (!size.ok()) return size.status();
  state->bytes = *size - kSha256Bytes;
  return state;
}

absl::StatusOr<EtcdExport> ExportBackup(FileSystem* fs, const std::string& path,
                                        const std::string& etcd_path,
                                        absl::FunctionRef<void(std::uint64_t)> moved) {
  if (BoltFile::IsAt(fs, path)) {
    return absl::InvalidArgumentError(
        absl::StrCat(path, ": is a snapshot of etcd already: give it to etcd's snapshot restore"));
  }
  HeaderSink head;
  std::uint64_t half = 0;  // of the progress; the export is the other one
  const auto checked = [&](std::uint64_t bytes) {
    half += bytes / 2;
    moved(bytes / 2);
  };
  if (auto read = ReadBackupFile(fs, path, /*check_hash=*/true, &head, checked); !read.ok()) {
    return read.status();
  }
  RocksEngineOptions options;
  options.block_cache_bytes = std::size_t{8} << 20U;  // values are read once
  const absl::StatusOr<StoreInBackup> store = OpenStoreInBackup(path, head, options);
  if (!store.ok()) return At(path, store.status());
  std::int64_t first = 0;
  std::uint64_t reported = 0;
  const auto reached = [&](std::int64_t revision, std::int64_t last) {
    if (first == 0) first = revision;
    const double part =
        static_cast<double>(revision - first) / static_cast<double>(last - first + 1);
    const auto done = static_cast<std::uint64_t>(part * static_cast<double>(half));
    moved(done - reported);
    reported = done;
  };
  return ExportEtcd(*store->engine->Snapshot(), fs, etcd_path, reached);
}

}  // namespace stele::storage
