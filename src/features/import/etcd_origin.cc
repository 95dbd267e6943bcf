#include "src/features/import/etcd_origin.h"

#include <string>
#include <utility>

#include "fmt/format.h"
#include "spdlog/spdlog.h"
#include "src/base/status_macros.h"
#include "src/features/import/import_advice.h"
#include "src/storage/member/import_switch.h"
#include "src/storage/member/migrate.h"
#include "src/storage/member/wal_dir.h"

namespace stele::server {
namespace {

absl::Status RefuseEtcdDir(const std::string& dir, absl::string_view why) {
  const std::string prefix = "data directory ";
  const std::string text(why);
  return absl::FailedPreconditionError(
      text.starts_with(prefix) ? text : fmt::format("{}{}: {}", prefix, dir, text));
}

absl::Status MoveDataOfLastRelease(storage::FileSystem* fs, Options* options) {
  const std::string dir = options->data_dir;
  const std::string nested = DataDir::NestedIn(dir);
  const auto locked = DataDir::OpenUnchecked(fs, dir);
  if (!locked.ok()) return locked.status();
  const absl::StatusOr<std::string> obstacle = MoveNestedImport(fs, dir, options->wal_dir, [&] {
    spdlog::info("copying the data from {} to the volume of {}/member", nested, dir);
  });
  if (absl::IsAlreadyExists(obstacle.status())) {
    return RefuseEtcdDir(dir, fmt::format("{}. {}", std::string(obstacle.status().message()),
                                          ImportAdvice{dir}.ChooseAfterEtcdHasRun()));
  }
  if (!obstacle.ok()) return RefuseEtcdDir(dir, obstacle.status().message());
  if (obstacle->empty()) {
    spdlog::info(
        "moved the data from {0} to {1}/member; etcd's files, if any, go to {1}/member/etcd",
        nested, dir);
    return absl::OkStatus();
  }
  spdlog::error("the data stays in {}, so a backup of {}/member lacks it: {}", nested, dir,
                *obstacle);
  // The member's WAL must not be inside etcd's member/, which the operator may remove.
  if (SeparateWalDir(options->wal_dir, dir).empty()) options->wal_dir.clear();
  options->data_dir = nested;
  return absl::OkStatus();
}

bool HoldsOnlyEtcdData(storage::FileSystem* fs, const std::string& dir) {
  return DataDir::HoldsEtcdData(fs, dir) && !DataDir::HoldsOwnData(fs, dir) &&
         !DataDir::IsSwitching(fs, dir);
}

absl::Status CheckWalIsNotAllThatIsLeft(storage::FileSystem* fs, const Options& options) {
  const std::string& dir = options.data_dir;
  if (options.wal_dir.empty() || !HasEtcdWal(fs, options.wal_dir) ||
      DataDir::HoldsOwnData(fs, dir) || DataDir::HoldsEtcdData(fs, dir) ||
      DataDir::IsSwitching(fs, dir)) {
    return absl::OkStatus();
  }
  return RefuseEtcdDir(
      dir,
      fmt::format("is empty, but {} holds the WAL of an etcd server: mount the data volume, or "
                  "correct --data-dir. To start without that data, move the *.wal files away",
                  options.wal_dir));
}

}  // namespace

absl::StatusOr<std::unique_ptr<EtcdOrigin>> FindEtcdOrigin(storage::FileSystem* fs,
                                                           Options* options) {
  STELE_TRY(HasNestedImport(fs, options->data_dir) ? MoveDataOfLastRelease(fs, options)
                                                   : CheckWalIsNotAllThatIsLeft(fs, *options));
  const std::string& dir = options->data_dir;
  if (!options->import_etcd_data || !HoldsOnlyEtcdData(fs, dir)) return nullptr;
  if (const std::string nested = DataDir::NestedIn(dir); DataDir::HoldsOwnData(fs, nested)) {
    return RefuseEtcdDir(dir,
                         fmt::format("has data in both {}/member and {}: move away the one that "
                                     "this member should not use",
                                     dir, nested));
  }
  auto origin = std::make_unique<EtcdOrigin>();
  origin->paths = EtcdPaths::Of(dir, options->wal_dir);
  auto etcd_lock = LockEtcdDir(fs, origin->paths);
  absl::Status status =
      etcd_lock.ok() ? CheckEtcdFilesCanMove(dir + "/member") : etcd_lock.status();
  if (!status.ok()) return RefuseEtcdDir(dir, status.message());
  origin->etcd_lock = *std::move(etcd_lock);
  STELE_TRY_ASSIGN(auto data_dir, DataDir::OpenUnchecked(fs, dir));
  origin->data_dir = std::move(data_dir);
  // Another process may have imported it before this one got the lock.
  if (!HoldsOnlyEtcdData(fs, dir)) return nullptr;
  return origin;
}

}  // namespace stele::server
