#include "src/features/follow/snapshot_download.h"

#include <cstdint>
#include <utility>

#include "proto/rpc.pb.h"
#include "src/base/status_macros.h"
#include "src/storage/backup/backup_state.h"
#include "src/storage/etcd/snapshot_hash.h"
#include "src/storage/synced_file.h"

namespace stele::server {
namespace {

constexpr absl::Duration kDownloadWait = absl::Milliseconds(100);
constexpr absl::Duration kDownloadStallMax = absl::Minutes(1);

struct Download {
  Download(storage::FileSystem* files, std::string path) : fs(files), dir(std::move(path)) {}
  ~Download() {
    engine.reset();
    fs->RemoveTree(dir).IgnoreError();  // otherwise the next start removes it
  }
  Download(const Download&) = delete;
  Download& operator=(const Download&) = delete;

  storage::FileSystem* const fs;
  const std::string dir;
  std::shared_ptr<storage::Engine> engine;
};

absl::StatusOr<std::uint64_t> SaveStream(SourceStream* stream, storage::FileSystem* fs,
                                         const std::string& path,
                                         const Source::Progress& progress) {
  STELE_TRY_ASSIGN(const auto file, storage::SyncedFile::Create(fs, path));
  etcdserverpb::SnapshotResponse response;
  for (absl::Duration silent; silent < kDownloadStallMax;) {
    const std::uint64_t done = file->size();
    absl::Status status = progress(done, done + response.remaining_bytes());
    if (!status.ok()) return status;
    const auto message = stream->Next(kDownloadWait);
    if (absl::IsOutOfRange(message.status())) return done;
    if (!message.ok()) return message.status();
    silent = message->has_value() ? absl::ZeroDuration() : silent + kDownloadWait;
    if (!message->has_value()) continue;
    if (!response.ParseFromString(**message)) return absl::DataLossError("not a snapshot");
    if (status = file->Append(response.blob()); !status.ok()) return status;
  }
  return absl::DeadlineExceededError("the source has stopped sending its snapshot");
}

}  // namespace

absl::StatusOr<std::unique_ptr<SourceCopy>> DownloadSnapshot(SourceStream* stream,
                                                             storage::FileSystem* fs,
                                                             const std::string& dir,
                                                             const Source::Progress& progress) {
  STELE_TRY(fs->CreateDir(dir));
  const auto download = std::make_shared<Download>(fs, dir);
  const std::string path = dir + "/snapshot";
  const absl::StatusOr<std::uint64_t> size = SaveStream(stream, fs, path, progress);
  if (!size.ok()) return size.status();
  if (!storage::BoltFile::IsAt(fs, path)) {
    STELE_TRY_ASSIGN(std::shared_ptr<storage::Engine> engine, storage::OpenBackupEngine(fs, path));
    download->engine = std::move(engine);
    return CopyOfStore(download->engine->Snapshot(), download->engine->Stats().change_bytes,
                       download);
  }
  STELE_TRY_ASSIGN(const auto hash,
                   storage::HashEtcdSnapshot(fs, path, [](std::uint64_t /*bytes*/) {}));
  if (hash.stated != hash.computed) return absl::DataLossError("the snapshot's hash is wrong");
  STELE_TRY_ASSIGN(storage::BoltFile file, storage::BoltFile::Open(fs, path));
  return CopyOfEtcd(std::move(file), download);
}

}  // namespace stele::server
