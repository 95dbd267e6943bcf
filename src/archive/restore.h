// Chooses an archive at a location, and makes a member's data directory from it.
#pragma once

#include <string>

#include "absl/status/statusor.h"
#include "src/archive/replay.h"
#include "src/member/restore_backup.h"

namespace stele::archive {

struct ChosenArchive {
  Archive archive;
  Catalog catalog;
};

// The archive with that ID or, if `id` is empty, the only one. An error lists the choices.
absl::StatusOr<ChosenArchive> ChooseArchive(const Location& location, const std::string& id);

struct RestoredPoint {
  server::RestoredMember member;
  Position position;
  std::int64_t new_revision = 0;
};

// As server::RestoreBackup, whose `backup` is not used. With `bumps`, the revision moves far past
// the archive's newest and is marked compacted, in place of `request.jump`.
absl::StatusOr<RestoredPoint> RestoreArchive(const ChosenArchive& from, const Point& point,
                                             server::Disk* disk,
                                             const server::RestoreRequest& request, bool bumps,
                                             const ReplayOptions& options);

}  // namespace stele::archive
