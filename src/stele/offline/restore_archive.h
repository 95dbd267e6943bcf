// `snapshot restore` from the URL of a backup archive.
#pragma once

#include <string>

#include "absl/status/statusor.h"
#include "src/stele/offline/archive_flags.h"
#include "src/storage/member/restore_backup.h"

namespace stele::cli {

// For a restore by the chart whose `record` beside the backup shows that it was made before.
absl::Status RestoredBeforeError(const std::string& record);

class ArchiveRestore {
 public:
  void Register(FlagSet& flags);
  // Fails if a flag for archives was given, which a snapshot file would silently ignore.
  absl::Status CheckUnused() const;

  // A `chart_id` that is not empty is recorded at the URL, and refused if it is there already.
  absl::StatusOr<server::RestoredMember> Run(const std::string& url,
                                             const server::RestoreRequest& request,
                                             const std::string& chart_id) const;

 private:
  ArchiveFlags access_;
  std::string to_ = "latest";
  std::string archive_id_;
  bool is_drill_ = false;
  bool wants_old_users_ = false;
  bool makes_new_cas_ = false;
};

}  // namespace stele::cli
