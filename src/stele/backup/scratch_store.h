// A past state of the store in a temporary directory.
#pragma once

#include <memory>
#include <string>

#include "absl/status/statusor.h"
#include "src/stele/offline/archive_flags.h"
#include "src/storage/posix_file_system.h"

namespace stele::backup {

class ScratchStore {
 public:
  ScratchStore() = default;
  ~ScratchStore();
  ScratchStore(const ScratchStore&) = delete;
  ScratchStore& operator=(const ScratchStore&) = delete;

  // Shows the progress. The result and its views are valid until the next call.
  absl::StatusOr<archive::Replay*> Build(const archive::ReplayPlan& plan, bool removes_compacted);

 private:
  storage::PosixFileSystem fs_;
  server::LocalDisk disk_{&fs_};
  cli::ReplayProgress progress_;
  std::string dir_;
  std::unique_ptr<archive::Replay> replay_;
};

}  // namespace stele::backup
