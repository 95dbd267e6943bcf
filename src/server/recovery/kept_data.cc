#include "src/server/recovery/kept_data.h"

#include <cstdint>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "spdlog/spdlog.h"
#include "src/base/status_macros.h"
#include "src/server/runtime/mutation.h"
#include "src/storage/member/boot_record.h"
#include "src/storage/member/new_member.h"
#include "src/storage/member/set_aside.h"
#include "src/storage/member/stored_history.h"
#include "src/storage/member/wal_dir.h"
#include "src/storage/state_machine/history.h"

namespace stele::server {
namespace {

// Of a directory that is not complete yet.
constexpr char kPartSuffix[] = ".part";

std::uint64_t BytesIn(storage::FileSystem* fs, const std::string& path) {
  const absl::StatusOr<std::vector<std::string>> names = fs->List(path);
  if (!names.ok()) return fs->FileSize(path).value_or(0);
  std::uint64_t bytes = 0;
  for (const std::string& name : *names) bytes += BytesIn(fs, absl::StrCat(path, "/", name));
  return bytes;
}

}  // namespace

absl::Status KeptData::SetAsideDamaged(const stelepb::BootRecord& boot) {
  const std::string part = data_dir_->damaged() + kPartSuffix;
  if (!fs_->Exists(part) && !fs_->Exists(data_dir_->wal()) && !fs_->Exists(data_dir_->store())) {
    return absl::OkStatus();
  }
  absl::Status status = fs_->CreateDir(part);
  if (status.ok()) status = fs_->SyncDir(data_dir_->member());
  for (const std::string& dir : {data_dir_->wal(), data_dir_->store()}) {
    if (status.ok() && fs_->Exists(dir)) {
      // After a power cut in an earlier attempt, both names may exist.
      status = fs_->Rename(dir, FreePath(fs_, part + dir.substr(dir.rfind('/'))));
    }
  }
  if (status.ok()) status = WriteBootRecord(fs_, part, boot);  // also syncs `part`
  if (!status.ok()) return status;
  const bool returns = boot.repair().cause() == kReturnCause;
  return SetAside(fs_, part, returns ? data_dir_->replaced() : data_dir_->damaged());
}

absl::Status KeptData::BeforeSnapshot(storage::Engine* former, storage::Engine* next) {
  const absl::StatusOr<stelepb::History> before = storage::ReadHistory(*former->Snapshot());
  const absl::StatusOr<stelepb::History> after = storage::ReadHistory(*next->Snapshot());
  if (!before.ok()) return before.status();
  if (!after.ok()) return after.status();
  if (storage::Holds(*after, *before) || Planted(Mutation::kSnapshotErases)) {
    return absl::OkStatus();
  }
  // An earlier attempt can only have left a checkpoint of the store that is still in force.
  const std::string part = data_dir_->replaced() + kPartSuffix;
  STELE_TRY(fs_->RemoveTree(part));
  STELE_TRY(fs_->CreateDir(part));
  STELE_TRY(fs_->CreateDir(part + "/store"));
  STELE_TRY(former->Checkpoint(NewStoreDir(part)));
  STELE_TRY(PutNewStoreInForce(fs_, part));
  STELE_TRY(fs_->SyncDir(part));
  STELE_TRY(SetAside(fs_, part, data_dir_->replaced()));
  spdlog::warn(
      "the leader's snapshot at revision {} cannot be shown to hold all of this member's store at "
      "revision {}, which is set aside",
      after->revision(), before->revision());
  Report();
  return absl::OkStatus();
}

absl::Status KeptData::RemoveRedundant(const stelepb::History& cluster) {
  for (const std::string& dir : ListSetAside(fs_, data_dir_->damaged())) {
    if (!ClusterHoldsAllOf(disk_, dir, cluster) && !Planted(Mutation::kRepairErases)) continue;
    spdlog::info("quarantine: removing the damaged data in {}: the cluster holds all of it", dir);
    STELE_TRY(RemoveWithWal(fs_, dir));
  }
  return absl::OkStatus();
}

// The snapshot may need as much space as the damaged store, and so may a second one beside it.
absl::Status KeptData::MakeRoom(const stelepb::History& cluster) {
  const auto is_short = [this] {
    std::uint64_t kept = 0;
    std::uint64_t kept_in_wal_dir = 0;
    for (const std::string& dir : ListSetAside(fs_, data_dir_->damaged())) {
      kept += BytesIn(fs_, dir);
      if (!LinkedWal(dir).empty()) kept_in_wal_dir += BytesIn(fs_, dir + "/wal");
    }
    const auto lacks = [this](const std::string& path, std::uint64_t bytes) {
      const absl::StatusOr<DiskSize> disk = disk_->Measure(path);
      return disk.ok() && (disk->available < 2 * bytes || disk->lacks_inodes);
    };
    return lacks(data_dir_->member(), kept) ||
           (kept_in_wal_dir > 0 && lacks(data_dir_->wal(), kept_in_wal_dir));
  };
  if (!is_short()) return absl::OkStatus();
  absl::Status status = RemoveRedundant(cluster);
  if (status.ok() && is_short()) {
    spdlog::warn(
        "quarantine: the disk may be too small for the repair, and {} may hold writes that the "
        "cluster lacks: move it to another disk, or free other space",
        data_dir_->damaged());
  }
  return status;
}

void KeptData::Report() {
  const std::vector<std::string> dirs = data_dir_->SetAsideDirs();
  count_ = dirs.size();
  for (const std::string& dir : dirs) {
    spdlog::warn(
        "{} is set aside and may hold writes that the cluster lacks: save it with `stele snapshot "
        "save --data-dir`, and remove it when you no longer need it",
        dir);
  }
}

}  // namespace stele::server
