#include "src/storage/etcd/snapshot_hash.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "src/storage/sha256.h"

namespace stele::storage {

absl::StatusOr<EtcdSnapshotHash> HashEtcdSnapshot(FileSystem* fs, const std::string& path,
                                                  absl::FunctionRef<void(std::uint64_t)> moved) {
  constexpr std::uint64_t kPieceBytes = std::uint64_t{1} << 20U;
  constexpr std::uint64_t kSectorBytes = 512;  // of which every database is a multiple
  const absl::StatusOr<std::uint64_t> size = fs->FileSize(path);
  if (!size.ok()) return size.status();
  const bool has_hash = *size % kSectorBytes == kSha256Bytes;
  const std::uint64_t end = has_hash ? *size - kSha256Bytes : *size;
  Sha256 hash;
  std::uint64_t offset = 0;
  while (offset < end) {
    const auto piece = fs->ReadAt(path, offset, std::min(kPieceBytes, end - offset));
    if (!piece.ok()) return piece.status();
    if (piece->empty())
      return absl::DataLossError(absl::StrCat(path, ": was truncated while it was read"));
    hash.Add(*piece);
    offset += piece->size();
    moved(piece->size());
  }
  EtcdSnapshotHash result{hash.Finish(), ""};
  if (!has_hash) return result;
  absl::StatusOr<std::string> stated = fs->ReadAt(path, end, kSha256Bytes);
  if (!stated.ok()) return stated.status();
  result.stated = *std::move(stated);
  return result;
}

}  // namespace stele::storage
