// A store that belonged to one cluster becomes the data of a member of a new one.
#pragma once

#include <string>

#include "absl/status/status.h"
#include "proto/boot.pb.h"
#include "src/storage/file_system.h"
#include "src/storage/member/disk.h"
#include "src/storage/member/founding.h"
#include "src/storage/state_machine/refound.h"

namespace stele::server {

struct NewMember {
  BootstrapPlan plan;   // of the new cluster, made with the salt
  std::string id_salt;  // see BootRecord
  bool forced = false;
  storage::RevisionJump jump;
  std::string wal_dir;  // from SeparateWalDir
  raft::Term term_min = {};
};

// Where the store's files have to be before.
std::string NewStoreDir(const std::string& member_dir);
// Writes the CURRENT that names that store, which is complete.
absl::Status PutNewStoreInForce(storage::FileSystem* fs, const std::string& member_dir);

// Makes the rest of `member_dir` (data_dir.h) around the store in NewStoreDir(member_dir), which is
// changed: log, boot record, pointer. Durable when this returns, but for the directory's own name.
// After a failure the directory is worthless.
absl::Status MakeNewMember(Disk* disk, const std::string& member_dir, NewMember member);

// The same around a store that already has the members and ends at `last`. `boot` has the fields of
// the boot record that do not follow from `member`.
absl::Status CompleteMemberDir(Disk* disk, const std::string& member_dir, const NewMember& member,
                               raft::EntryId last, stelepb::BootRecord boot);

}  // namespace stele::server
