// The files that an agent keeps for its containers.
//
//   STATE/files/INSTANCE/N   the Nth set of files that was sent with the job
//   STATE/data/NAME          a volume that stands in for a relative path; may be the only copy
//   STATE/data/NAME~...      see seeding.h and volume_disk.h
//   STATE/output/INSTANCE    the last output of an instance that failed
//   MEMORY/INSTANCE/N        like files, for secrets; MEMORY is on a tmpfs
#pragma once

#include <filesystem>
#include <mutex>
#include <optional>
#include <string>

#include "absl/status/statusor.h"
#include "src/fleet/model/host.h"

namespace stele::fleet {

// Thread-safe.
class InstanceFiles {
 public:
  InstanceFiles(std::filesystem::path state_directory, std::string secret_key_file);

  // Writes what is missing. Returns the host path for each target.
  absl::StatusOr<StringMap> Prepare(const Assignment& assignment) const;
  // Keeps the instance's data and output.
  void Remove(const std::string& instance) const;

  Strings StandIns() const;
  absl::Status RemoveStandIn(const std::string& name) const;

  // Only the latest few are kept.
  void SaveOutput(const std::string& instance, const std::string& output) const;
  std::optional<std::string> SavedOutput(const std::string& instance) const;

 private:
  absl::StatusOr<std::filesystem::path> MemoryDirectory() const;
  absl::StatusOr<std::string> ContentOf(const File& file, const Assignment& assignment) const;
  absl::Status WriteSet(const FileSet& set, const Assignment& assignment,
                        const std::filesystem::path& path) const;
  absl::Status Seed(const FileSet* set, const Assignment& assignment,
                    const std::string& name) const;

  const std::filesystem::path state_;
  const std::string secret_key_file_;
  mutable std::mutex mutex_;  // for what instances share: data and the list of outputs
};

}  // namespace stele::fleet
