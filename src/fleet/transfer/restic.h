// The calls of restic on the fleet's repository.
#pragma once

#include <filesystem>
#include <string>

#include "absl/status/statusor.h"
#include "src/command/system/program.h"
#include "src/fleet/transfer/backup_catalog.h"
#include "src/fleet/transfer/transfer_context.h"

namespace stele::fleet {

inline constexpr char kDumpFile[] = "dump";

class Restic {
 public:
  Restic(const TransferContext& context, OnProgress progress)
      : context_(context), progress_(std::move(progress)) {}

  absl::Status Init() const;
  // Empty if there seems to be no repository.
  absl::StatusOr<std::string> Id() const;
  // For DecodeSnapshots. NotFound if there seems to be no repository.
  absl::StatusOr<std::string> List() const;
  // Sets the snapshot's ID. Only the files that have changed since `parent` are read.
  absl::Status BackUp(const std::filesystem::path& place, const std::string& parent,
                      bool may_change, Snapshot& snapshot) const;
  // Creates `place`.
  absl::Status Restore(const std::string& id, const std::filesystem::path& place) const;
  absl::Status ReadDump(const std::string& id, const OnBytes& on_bytes) const;
  absl::Status Forget(const Snapshots& snapshots) const;

  // Reads all data of the snapshot from the repository.
  absl::Status ReadBack(const std::string& id) const;
  absl::StatusOr<int64_t> StoredBytes() const;
  // Checks the structure, and the data of a `share` such as `2/7`. The error has all that restic
  // said.
  absl::Status Check(const std::string& share) const;
  // Whether it has the command `repair packs`.
  bool RepairsPacks() const;
  // restic keeps a copy of each in `directory`.
  absl::Status RepairPacks(const Strings& ids, const std::string& directory) const;
  // Makes the index list only what the repository has, so that a backup uploads the rest again.
  absl::Status RebuildIndex() const;

 private:
  absl::StatusOr<std::string> Run(const Strings& arguments, const OnBytes& on_output,
                                  const std::string& directory = "/", int tolerated_code = 0) const;
  absl::StatusOr<std::string> OutputOf(const Strings& arguments, const std::string& step) const;
  // For work whose time depends on the size of the repository. `output` gets the end of the output.
  absl::Status RunLong(const Strings& arguments, const std::string& step,
                       std::string* output = nullptr, const std::string& directory = "/") const;

  const TransferContext& context_;
  const OnProgress progress_;
};

}  // namespace stele::fleet
