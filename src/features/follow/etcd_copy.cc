// A SourceCopy of etcd's database.
#include <algorithm>
#include <utility>

#include "src/base/status_macros.h"
#include "src/features/follow/source_copy.h"
#include "src/storage/etcd/etcd_records.h"

namespace stele::server {
namespace {

class EtcdCopy final : public SourceCopy {
 public:
  EtcdCopy(storage::BoltFile file, std::shared_ptr<const void> owner)
      : owner_(std::move(owner)), file_(std::move(file)) {}

  absl::StatusOr<CopyHead> Head() const override {
    STELE_TRY_ASSIGN(storage::EtcdTables tables, storage::ReadEtcdTables(file_));
    CopyHead head;
    head.compact_revision = tables.compact_revision;
    head.is_compaction_finished = tables.finished_compaction >= tables.compact_revision;
    head.users = std::move(tables.users);
    head.leases = std::move(tables.leases);
    head.bytes = file_.size();
    return head;
  }

  absl::StatusOr<std::int64_t> ForEachChange(Visit visit) const override {
    return storage::ForEachEtcdChange(file_, visit, &blank_revision_);
  }
  std::int64_t blank_revision() const override { return blank_revision_; }

 private:
  const std::shared_ptr<const void> owner_;
  const storage::BoltFile file_;
  mutable std::int64_t blank_revision_ = 0;
};

}  // namespace

std::unique_ptr<SourceCopy> CopyOfEtcd(storage::BoltFile file, std::shared_ptr<const void> owner) {
  return std::make_unique<EtcdCopy>(std::move(file), std::move(owner));
}

}  // namespace stele::server
