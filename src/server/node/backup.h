// Connects continuous backup to a member.
#pragma once

#include "src/server/backup/archive_reader.h"
#include "src/server/backup/archiver.h"
#include "src/server/node/cluster_member.h"

namespace stele::server {

class MemberPki;

class Backup {
 public:
  // `member` has recovered, and does not run yet. `pki` may be null. All outlive this object.
  Backup(const Common* common, Disk* disk, ClusterMember* member, const MemberPki* pki,
         OpenLocation open_location = archive::OpenLocation);

  ArchiveReader& reader() { return reader_; }

 private:
  const BackupMember member_;
  Archiver archiver_{&member_};
  ArchiveReader reader_{&member_};
};

}  // namespace stele::server
