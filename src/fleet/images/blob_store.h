// The configurations and layers of pushed images on a host: one compressed file for each, named by
// the digest of its content. A file gets that name only after it was checked and synced.
// Thread-safe. Digests must have passed IsDigest.
#pragma once

#include <cstdint>
#include <filesystem>
#include <set>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "src/fleet/model/image.h"

namespace stele::fleet {

class BlobStore {
 public:
  explicit BlobStore(std::filesystem::path directory);

  const std::filesystem::path& directory() const { return directory_; }
  std::filesystem::path PathOf(const std::string& digest) const { return directory_ / digest; }
  // Also keeps RemoveOthers from it for an hour.
  bool Has(const std::string& digest) const;
  // For a file that is not complete, or is temporary. `owner` is a digest too.
  std::filesystem::path ScratchOf(const std::string& owner, const std::string& name) const;

  // ResourceExhausted unless the disk has `bytes` free, and a reserve for the containers.
  absl::Status CheckRoom(int64_t bytes) const;
  // Replaces what the file has from `offset` on. A failure removes it.
  absl::Status Append(const std::filesystem::path& scratch, int64_t offset,
                      std::string_view bytes) const;
  // DataLoss if the content has another digest.
  absl::Status Commit(const std::filesystem::path& scratch, const std::string& digest) const;

  // Returns the size of the content. A damaged file is removed, so that it is fetched again.
  absl::StatusOr<int64_t> Verify(const std::string& digest) const;
  absl::StatusOr<ImageConfig> ConfigOf(const std::string& id) const;

  // Removes the files that are not `kept`, and that nobody has asked for within an hour.
  void RemoveOthers(const std::set<std::string>& kept) const;

 private:
  const std::filesystem::path directory_;
};

}  // namespace stele::fleet
