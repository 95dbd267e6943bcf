// Makes the data directory of a member of a new cluster of a backup (docs/backup.md).
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/statusor.h"
#include "proto/boot.pb.h"
#include "src/storage/member/disk.h"
#include "src/storage/member/founding.h"
#include "src/storage/state_machine/refound.h"

namespace stele::server {

struct RestoreRequest {
  std::string backup;        // the file: ours, or a snapshot of etcd
  std::string data_dir;      // new or empty
  std::string wal_dir = {};  // may be empty
  std::vector<InitialMember> members;
  std::string name;  // of the one that is restored; one of `members`
  std::string token;
  storage::RevisionJump jump;
  bool check_hash = true;  // which copies of an etcd server's own file have not
  // The member's first term, unless the backup's is higher. It may differ between members.
  raft::Term term_min = {};
  // The restore chooses the jump, with JumpAbove.
  bool raises = false;
  std::int64_t unix_ms = 0;  // now
};

struct RestoredMember {
  PeerIdentity identity;
  std::int64_t revision = 0;  // of the backup, before the jump
};

// All members that are restored with the same backup, members, token and jump come to be one
// cluster, and with nobody else: the ids follow from all of these. After a failure nothing is left;
// a crash leaves what no server starts with. `moved` hears of the bytes of the backup that were
// read.
absl::StatusOr<RestoredMember> RestoreBackup(Disk* disk, const RestoreRequest& request,
                                             absl::FunctionRef<void(std::uint64_t)> moved);

// What a restore has put into the directory of the store.
struct FilledStore {
  std::string hash;  // tells this state from all others
  std::int64_t revision = 0;
  storage::RevisionJump jump;
};

// The same for a store that `fill` makes in the directory that it is given.
absl::StatusOr<RestoredMember> RestoreStore(
    Disk* disk, const RestoreRequest& request,
    absl::FunctionRef<absl::StatusOr<FilledStore>(const std::string& dir)> fill);

}  // namespace stele::server
