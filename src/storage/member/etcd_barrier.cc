#include "src/storage/member/etcd_barrier.h"

#include <string_view>

#include "src/base/status_macros.h"
#include "src/storage/replace_file.h"

namespace stele::server {
namespace {

constexpr std::string_view kBarrierText =
    "This keeps etcd from starting here, because the data is Stele's. To return to etcd, see\n"
    "\"Moving back\" in Stele's docs/moving_from_etcd.md.\n";

}  // namespace

absl::Status BarEtcdFromMember(storage::FileSystem* fs, const std::string& member_dir) {
  const std::string barrier = member_dir + "/" + kMemberBarrierName;
  if (fs->Exists(barrier + "/README")) return absl::OkStatus();
  // An etcd that was killed may have left its own file.
  if (fs->Exists(barrier) && !fs->List(barrier).ok()) fs->Remove(barrier).IgnoreError();
  STELE_TRY(fs->CreateDir(barrier));
  STELE_TRY(fs->SyncDir(member_dir));
  return storage::ReplaceFile(fs, barrier, "README", kBarrierText);
}

absl::Status BarEtcdFromWalDir(storage::FileSystem* fs, const std::string& wal_dir) {
  if (fs->Exists(wal_dir + "/" + kWalBarrierName)) return absl::OkStatus();
  return storage::ReplaceFile(fs, wal_dir, kWalBarrierName, kBarrierText);
}

absl::Status RemoveEtcdBarriers(storage::FileSystem* fs, const std::string& member_dir,
                                const std::string& wal_dir) {
  absl::Status status;
  if (!wal_dir.empty()) {
    status = fs->RemoveTree(wal_dir + "/" + kWalBarrierName);
    if (status.ok()) status = fs->SyncDir(wal_dir);
  }
  if (status.ok()) status = fs->RemoveTree(member_dir + "/" + kMemberBarrierName);
  return status.ok() ? fs->SyncDir(member_dir) : status;
}

}  // namespace stele::server
