// `snapshot restore` from the URL of a backup archive.
#pragma once

#include <string>

#include "absl/status/statusor.h"
#include "src/stele/offline/archive_flags.h"
#include "src/storage/member/restore_backup.h"

namespace stele::cli {

class ArchiveRestore {
 public:
  void Register(FlagSet& flags);
  // Fails if a flag for archives was given, which a snapshot file would silently ignore.
  absl::Status CheckUnused() const;

  // `bumps`: the user has not chosen a revision bump.
  absl::StatusOr<server::RestoredMember> Run(const std::string& url,
                                             const server::RestoreRequest& request,
                                             bool bumps) const;

 private:
  ArchiveFlags access_;
  std::string to_ = "latest";
  std::string archive_id_;
  bool is_drill_ = false;
  bool wants_old_users_ = false;
  bool makes_new_cas_ = false;
};

}  // namespace stele::cli
