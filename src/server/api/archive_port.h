// What the handlers ask of the backup archive.
#pragma once

#include <cstdint>

#include "absl/status/statusor.h"
#include "proto/stele.pb.h"
#include "src/storage/mvcc/state_machine.h"

namespace stele::server {

// Thread-safe. The reads are those of ReadView, continued behind the compaction of `live` if there
// is an archive. They do not wait for it, and fail with the errors of base/archive_wait.h instead.
class ArchivePort {
 public:
  virtual ~ArchivePort() = default;

  virtual absl::Status History(const storage::ReadView& live,
                               const stelepb::HistoryRequest& request,
                               stelepb::HistoryResponse* response) = 0;
  virtual absl::Status RevisionAt(const storage::ReadView& live,
                                  const stelepb::RevisionAtRequest& request,
                                  stelepb::RevisionAtResponse* response) = 0;
  virtual absl::Status Range(const storage::ReadView& live,
                             const etcdserverpb::RangeRequest& request, storage::RangeBounds bounds,
                             etcdserverpb::RangeResponse* response) = 0;
  // Blocks for as long as the storage takes.
  virtual absl::StatusOr<stelepb::CheckBackupResponse> Check(
      const stelepb::CheckBackupRequest& request) = 0;
};

}  // namespace stele::server
