#include "src/stele/backup/scratch_store.h"

#include <cstdlib>
#include <filesystem>
#include <system_error>
#include <utility>

namespace stele::backup {

ScratchStore::~ScratchStore() {
  replay_.reset();
  if (!dir_.empty()) fs_.RemoveTree(dir_).IgnoreError();
}

absl::StatusOr<archive::Replay*> ScratchStore::Build(const archive::ReplayPlan& plan,
                                                     bool removes_compacted) {
  replay_.reset();
  if (dir_.empty()) {
    std::error_code error;
    std::string dir = std::filesystem::temp_directory_path(error) / "stele-backup-XXXXXX";
    if (error || mkdtemp(dir.data()) == nullptr) {
      return absl::FailedPreconditionError("cannot make a temporary directory; set TMPDIR");
    }
    dir_ = dir;
  }
  archive::ReplayOptions options = progress_.Options();
  options.removes_compacted = removes_compacted;
  auto replay =
      archive::Replay::Open(plan.from->archive, plan.starts, &disk_, dir_ + "/store", options);
  const absl::Status status =
      replay.ok() ? (*replay)->AdvanceTo(plan.point, plan.from->catalog) : replay.status();
  progress_.Clear();
  if (!status.ok()) return status;
  replay_ = *std::move(replay);
  return replay_.get();
}

}  // namespace stele::backup
