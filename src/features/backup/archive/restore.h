// Makes a member's data directory from an archive.
#pragma once

#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "src/features/backup/archive/inventory.h"
#include "src/features/backup/archive/replay.h"
#include "src/storage/member/restore_backup.h"

namespace stele::archive {

struct RestoreChoices {
  Point point;
  // Not empty for a drill: the URL, to which the restored cluster must not write.
  std::string drill_url = {};
  bool wants_cas = true;
  bool wants_old_users = false;  // those of the point, instead of the newest
};

struct RestoredPoint {
  server::RestoredMember member;
  std::string archive_id;  // the chosen one, or an ancestor
  Position position;
  bool had_managed_tls = false;
  bool has_cas = false;
  std::string backup_note;  // for the operator, unless the backup goes on as it did at the point
  // How the restored users and roles differ from those of the point, and from the newest.
  std::vector<std::string> kept_changes;
  std::vector<std::string> undone_changes;
  std::string access_note;  // a warning, if the newest state is not known
};

// As server::RestoreBackup, whose `backup` is not used.
absl::StatusOr<RestoredPoint> RestoreArchive(const Inventory& inventory, ArchiveChain* line,
                                             const RestoreChoices& choices, server::Disk* disk,
                                             const server::RestoreRequest& request,
                                             const ReplayOptions& options);

}  // namespace stele::archive
