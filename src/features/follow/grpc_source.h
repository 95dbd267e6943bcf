// The Source of --follow.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>

#include "src/features/follow/flags.h"
#include "src/features/follow/source.h"
#include "src/storage/file_system.h"

namespace stele::server {

struct GrpcSourceDependencies {
  FollowOptions options;
  storage::FileSystem* files = nullptr;
  std::string work_dir;                       // for snapshots
  std::function<std::uint64_t()> cluster_id;  // of the source; 0 if it is not known yet
  std::uint64_t own_cluster_id = 0;
  std::size_t read_bytes = 0;  // MemoryBudget::read_bytes
};

// Reads the files of the flags; the error begins with the flag. Without --follow, every call fails.
absl::StatusOr<std::unique_ptr<Source>> OpenGrpcSource(GrpcSourceDependencies deps);

}  // namespace stele::server
