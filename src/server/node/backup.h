// Connects continuous backup to a member.
#pragma once

#include "src/server/backup/archive_reader.h"
#include "src/server/backup/archiver.h"
#include "src/server/node/cluster_member.h"

namespace stele::server {

class Backup {
 public:
  // `member` has recovered, and does not run yet. All outlive this object.
  Backup(const Common* common, Disk* disk, ClusterMember* member,
         OpenLocation open_location = archive::OpenLocation);

  Archiver& archiver() { return archiver_; }
  ArchiveReader& reader() { return reader_; }
  // Before the member stops.
  void Stop();

 private:
  const BackupMember member_;
  Archiver archiver_{&member_};
  ArchiveReader reader_{&member_};
};

}  // namespace stele::server
