// Replaces the data in member/ without renaming member/ itself, which may be a mount point or a
// link. Every step is one rename, and the next start continues after a crash:
//
//   1. A complete and durable directory becomes member/STAGED. This decides the switch.
//   2. The old boot, snap, store and wal move to member/ASIDE.
//   3. STAGED becomes STAGED.placing, and its entries move up into member/.
//
// This relies on a rename between two directories being atomic also in a crash, as it is on ext4,
// XFS, Btrfs and ZFS.
#pragma once

#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "src/storage/file_system.h"

namespace stele::server {

struct SwitchNames {
  const char* staged;
  const char* aside;
};

inline constexpr SwitchNames kImportSwitch{"imported", "etcd"};
inline constexpr SwitchNames kUndoSwitch{"undoing", "undone"};
inline constexpr SwitchNames kRenewalSwitch{"renewed", "former"};

// The entries of member/ that make up the data of Stele or of etcd.
inline constexpr const char* kMemberDataNames[] = {"boot", "snap", "store", "wal"};

bool IsMountPoint(const std::string& path);
// Whether `path` is a mount point or a link, so that its contents are stored apart from its parent.
bool IsStoredApart(const std::string& path);

class MemberSwitch {
 public:
  MemberSwitch(storage::FileSystem* fs, std::string member_dir, SwitchNames names);

  const std::string& staged() const { return staged_; }
  const std::string& aside() const { return aside_; }
  bool IsUnfinished() const;

  // Step 1. `dir` is on the file system of member/. An earlier ASIDE gets a free name.
  absl::Status Begin(const std::string& dir) const;
  // Steps 2 and 3. Does nothing unless the switch is unfinished.
  absl::Status Finish() const;

 private:
  absl::Status MoveOldDataAside() const;
  absl::Status PlaceNewData() const;
  absl::Status MoveAside(std::string_view name) const;

  storage::FileSystem* fs_;
  std::string member_;
  std::string staged_;
  std::string placing_;
  std::string aside_;
};

// Renames `from` to `to`, which may be in another directory. Durable when this returns.
absl::Status MoveDurably(storage::FileSystem* fs, const std::string& from, const std::string& to);

}  // namespace stele::server
