#include "src/server/recovery/wal_location.h"

#include <filesystem>
#include <utility>
#include <vector>

#include "spdlog/spdlog.h"
#include "src/base/status_macros.h"
#include "src/storage/member/etcd_barrier.h"
#include "src/storage/member/wal_dir.h"

namespace stele::server {

WalLocation::WalLocation(const Options& options, Disk* disk, const DataDir* data_dir)
    : disk_(*disk),
      data_dir_(*data_dir),
      wal_dir_(SeparateWalDir(options.wal_dir, options.data_dir)) {}

absl::Status WalLocation::Attach() {
  lock_.reset();
  const absl::Status followed = wal_dir_.empty() ? absl::OkStatus() : FollowFlag();
  if (!followed.ok()) return absl::FailedPreconditionError(followed.message());
  auto lock = LockLinkedWal(disk_.files(), data_dir_.member());
  if (!lock.ok()) return absl::FailedPreconditionError(lock.status().message());
  lock_ = *std::move(lock);
  const std::string linked = LinkedWal(data_dir_.member());
  has_own_disk_ = !linked.empty() && AreOnDifferentDevices(data_dir_.wal(), data_dir_.member());
  if (!wal_dir_.empty() && data_dir_.HasLog() && linked != wal_dir_ &&
      std::filesystem::path(linked).parent_path() != wal_dir_) {
    spdlog::warn(
        "--wal-dir: the WAL stays in {}, where it was created; docs/configuration.md says how to "
        "move it to {}",
        linked.empty() ? data_dir_.wal() : linked, wal_dir_);
  }
  if (data_dir_.HasLog()) BarEtcd(linked);
  return absl::OkStatus();
}

// A failure, as on a full disk, must not stop the member.
void WalLocation::BarEtcd(const std::filesystem::path& linked) const {
  absl::Status status = BarEtcdFromMember(disk_.files(), data_dir_.member());
  if (IsWalName(linked.filename())) {
    status.Update(BarEtcdFromWalDir(disk_.files(), linked.parent_path()));
  }
  if (status.ok()) return;
  spdlog::warn("{}; etcd would not refuse to start on this member's directories",
               std::string(status.message()));
}

absl::Status WalLocation::FollowFlag() {
  std::vector<std::string> dirs = data_dir_.SetAsideDirs();
  dirs.push_back(data_dir_.member());
  for (const std::string& dir : dirs) {
    const std::string before = LinkedWal(dir);
    STELE_TRY_ASSIGN(const bool changed, RelinkWal(disk_.files(), dir, wal_dir_));
    if (changed) spdlog::info("{}/wal now links to {} instead of {}", dir, LinkedWal(dir), before);
  }
  return absl::OkStatus();
}

absl::StatusOr<std::unique_ptr<storage::LogStore>> WalLocation::Create(
    const PeerIdentity& identity, const raft::ConfState& conf_state) {
  STELE_TRY(MakeWalDir(disk_.files(), wal_dir_));
  if (!wal_dir_.empty()) WarnOfOtherWals();
  auto log = CreateWal(disk_.files(), data_dir_.member(), wal_dir_,
                       {{identity.cluster_id, identity.self.value},
                        {raft::EntryId{}, conf_state},
                        disk_.LogOptions(wal_dir_.empty() ? data_dir_.member() : wal_dir_)});
  if (!log.ok()) return log;
  STELE_TRY(Attach());
  return log;
}

void WalLocation::WarnOfOtherWals() const {
  const auto names = disk_.files()->List(wal_dir_);
  for (const std::string& name : names.value_or(std::vector<std::string>())) {
    if (!IsWalName(name)) continue;
    spdlog::warn("--wal-dir: {} holds another WAL, {}, which this member does not use", wal_dir_,
                 name);
  }
}

storage::LogStoreOptions WalLocation::LogOptions() const {
  return disk_.LogOptions(has_own_disk_ ? data_dir_.wal() : data_dir_.member());
}

}  // namespace stele::server
