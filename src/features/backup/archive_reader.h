// History, times and ranges behind compaction, and the other calls that use the archive.
#pragma once

#include <atomic>
#include <cstdint>

#include "src/features/backup/past_stores.h"
#include "src/server/api/archive_port.h"

namespace stele::server {

class ArchiveReader final : public ArchivePort {
 public:
  // `member` outlives the reader.
  explicit ArchiveReader(const BackupMember* member) : member_(*member), stores_(member) {}

  absl::Status History(const storage::ReadView& live, const stelepb::HistoryRequest& request,
                       stelepb::HistoryResponse* response) override;
  absl::Status RevisionAt(const storage::ReadView& live, const stelepb::RevisionAtRequest& request,
                          stelepb::RevisionAtResponse* response) override;
  absl::Status Range(const storage::ReadView& live, const etcdserverpb::RangeRequest& request,
                     storage::RangeBounds bounds, etcdserverpb::RangeResponse* response) override;
  absl::StatusOr<stelepb::CheckBackupResponse> Check(
      const stelepb::CheckBackupRequest& request) override;

  void Stop();

 private:
  absl::Status ListChanges(const storage::ReadView& live, const stelepb::HistoryRequest& request,
                           stelepb::HistoryResponse* response);
  absl::StatusOr<Reader::View> Find(const PastStores::Question& question);

  const BackupMember& member_;
  std::atomic<bool> is_stopping_ = false;
  PastStores stores_;
};

}  // namespace stele::server
