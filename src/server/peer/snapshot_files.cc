#include "src/server/peer/snapshot_files.h"

#include <set>
#include <string_view>
#include <utility>

#include "fmt/format.h"
#include "src/server/replication/apply_loop.h"
#include "src/storage/wal/crc32c.h"

namespace stele::server {
namespace {

absl::Status CheckNames(const stelepb::SnapshotHeader& header) {
  std::set<std::string_view> names(header.kept_files().begin(), header.kept_files().end());
  for (const stelepb::SnapshotFile& file : header.files()) {
    if (file.name().empty() || file.name()[0] == '.' ||
        file.name().find('/') != std::string::npos || !names.insert(file.name()).second) {
      return absl::InvalidArgumentError("a snapshot file with an invalid name");
    }
  }
  return absl::OkStatus();
}

}  // namespace

SnapshotFiles::SnapshotFiles(storage::FileSystem* fs, std::string store_dir, Check check)
    : fs_(fs), store_dir_(std::move(store_dir)), check_(std::move(check)) {}

SnapshotFiles::~SnapshotFiles() {
  file_.reset();
  // What cannot be removed now goes at the next start.
  if (!dir_.empty() && !complete_) (void)fs_->RemoveTree(dir_);
}

absl::Status SnapshotFiles::Begin(const stelepb::SnapshotHeader& header) {
  if (header.files().empty()) return absl::InvalidArgumentError("a snapshot without files");
  if (absl::Status names = CheckNames(header); !names.ok()) return names;
  absl::Status status;
  if (dir_.empty()) {
    dir_ = fmt::format("{}/incoming-{}", store_dir_, header.meta().index());
    if (fs_->Exists(dir_)) status = fs_->RemoveTree(dir_);
    if (status.ok()) status = fs_->CreateDir(dir_);
  }
  if (status.ok()) status = RemoveAllButKept(header);
  header_ = header;
  file_number_ = 0;
  if (status.ok()) status = OpenNext();
  return status.ok() ? CompleteIfAllAreThere() : status;
}

absl::Status SnapshotFiles::RemoveAllButKept(const stelepb::SnapshotHeader& next) {
  std::set<std::string> arrived(header_.kept_files().begin(), header_.kept_files().end());
  for (int i = 0; i < file_number_; ++i) arrived.insert(header_.files(i).name());
  for (const std::string& name : next.kept_files()) {
    if (arrived.erase(name) == 0) return absl::InvalidArgumentError("a kept file has not arrived");
  }
  if (std::exchange(file_, nullptr) != nullptr) arrived.insert(header_.files(file_number_).name());
  for (const std::string& name : arrived) {
    absl::Status removed = fs_->Remove(fmt::format("{}/{}", dir_, name));
    if (!removed.ok()) return removed;
  }
  return absl::OkStatus();
}

absl::Status SnapshotFiles::Add(const stelepb::SnapshotChunk& chunk) {
  if (file_ == nullptr) return absl::InvalidArgumentError("a chunk that belongs to no file");
  const std::uint64_t size = header_.files(file_number_).size();
  if (static_cast<int>(chunk.file_number()) != file_number_ || chunk.offset() != file_->size() ||
      chunk.data().empty() || chunk.data().size() > size - file_->size()) {
    return absl::InvalidArgumentError("a chunk out of order");
  }
  if (storage::wal::Crc32c(chunk.data()) != chunk.crc32c()) {
    return absl::DataLossError("a chunk was corrupted in transit");
  }
  absl::Status status = file_->Append(chunk.data());
  if (status.ok() && file_->size() == size) status = FinishFile();
  return status.ok() ? CompleteIfAllAreThere() : status;
}

absl::Status SnapshotFiles::FinishFile() {
  if (absl::Status synced = file_->Finish(); !synced.ok()) return synced;
  ++file_number_;
  return OpenNext();
}

// Opens the next file that has content; empty ones are complete as soon as they exist.
absl::Status SnapshotFiles::OpenNext() {
  file_.reset();
  for (; file_number_ < header_.files_size(); ++file_number_) {
    const stelepb::SnapshotFile& facts = header_.files(file_number_);
    auto file = storage::SyncedFile::Create(fs_, fmt::format("{}/{}", dir_, facts.name()));
    if (!file.ok()) return file.status();
    if (facts.size() > 0) {
      file_ = *std::move(file);
      return absl::OkStatus();
    }
    if (absl::Status synced = (*file)->Finish(); !synced.ok()) return synced;
  }
  return absl::OkStatus();
}

absl::Status SnapshotFiles::CompleteIfAllAreThere() {
  if (file_number_ < header_.files_size()) return absl::OkStatus();
  const std::string target =
      fmt::format("{}/{}", store_dir_, SnapshotStoreName(raft::Index{header_.meta().index()}));
  absl::Status status = fs_->SyncDir(dir_);
  if (status.ok() && check_) status = check_({header_.from()}, dir_);
  // One that is there is complete and holds the same state; it may even be in force already.
  if (status.ok()) {
    status = fs_->Exists(target) ? fs_->RemoveTree(dir_) : fs_->Rename(dir_, target);
  }
  if (status.ok()) status = fs_->SyncDir(store_dir_);
  complete_ = status.ok();
  return status;
}

}  // namespace stele::server
