#include "src/features/backup/archive/checkpoint_upload.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "src/base/status_macros.h"
#include "src/base/version.h"

namespace stele::archive {
namespace {

constexpr std::uint64_t kChunkBytes = std::uint64_t{8} << 20U;

}  // namespace

CheckpointUpload::CheckpointUpload(storage::FileSystem* fs, LocalCheckpoint local,
                                   KnownFiles* known)
    : fs_(fs), local_(std::move(local)), known_(*known) {}

CheckpointUpload::~CheckpointUpload() { fs_->RemoveTree(local_.dir).IgnoreError(); }

absl::Status CheckpointUpload::ListFiles() {
  STELE_TRY_ASSIGN(const std::vector<std::string> names, fs_->List(local_.dir));
  stelepb::ArchivedCheckpoint manifest;
  KnownFiles still_known;
  for (const std::string& name : names) {
    if (name.starts_with("OPTIONS-")) continue;  // RocksDB writes it again
    STELE_TRY_ASSIGN(const std::uint64_t size, fs_->FileSize(absl::StrCat(local_.dir, "/", name)));
    stelepb::ArchivedFile& file = *manifest.add_files();
    file.set_name(name);
    file.set_size(size);
    still_known.insert(known_.extract(file.name()));
  }
  known_ = std::move(still_known);
  *manifest.mutable_digest() = ToProto(local_.digest);
  manifest.mutable_members()->Assign(local_.members.begin(), local_.members.end());
  manifest.set_stele_version(ReleaseVersion());
  manifest_ = std::move(manifest);
  return absl::OkStatus();
}

absl::StatusOr<bool> CheckpointUpload::Step(const Archive& archive, Catalog* catalog) {
  if (manifest_.files().empty()) STELE_TRY(ListFiles());
  const auto is_archived = [catalog](const std::string& chunk) {
    return catalog->chunks.contains(ChunkName(chunk));
  };
  for (; file_number_ < manifest_.files_size(); ++file_number_) {
    stelepb::ArchivedFile& file = *manifest_.mutable_files(file_number_);
    const auto known = known_.find(file.name());
    if (known != known_.end() && std::ranges::all_of(known->second.chunks(), is_archived)) {
      file = known->second;
    }
    const std::uint64_t offset = static_cast<std::uint64_t>(file.chunks_size()) * kChunkBytes;
    if (offset >= file.size()) {
      if (file.name().ends_with(".sst")) known_[file.name()] = file;
      continue;
    }
    const std::uint64_t size = std::min(kChunkBytes, file.size() - offset);
    STELE_TRY_ASSIGN(const std::string bytes,
                     fs_->ReadAt(absl::StrCat(local_.dir, "/", file.name()), offset, size));
    if (bytes.size() != size) return absl::DataLossError("a file of the checkpoint changed");
    const std::string hash = archive.HashOf(bytes);
    if (!is_archived(hash)) {
      STELE_TRY(archive.PutChunk(hash, bytes));
      catalog->chunks.insert(ChunkName(hash));
    }
    file.add_chunks(hash);
    return false;
  }
  STELE_TRY(archive.Put(local_.checkpoint, manifest_));
  catalog->checkpoints.insert(local_.checkpoint);
  return true;
}

}  // namespace stele::archive
