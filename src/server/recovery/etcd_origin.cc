#include "src/server/recovery/etcd_origin.h"

#include <string>
#include <utility>

#include "fmt/format.h"
#include "src/member/data_dir.h"
#include "src/member/import_record.h"
#include "src/member/wal_dir.h"
#include "src/server/recovery/advice.h"

namespace stele::server {
namespace {

absl::Status RefuseEtcdDir(const std::string& dir, const std::string& why) {
  return absl::FailedPreconditionError(fmt::format("data directory {}: {}", dir, why));
}

absl::Status CheckEtcdHasNotRun(storage::FileSystem* fs, const std::string& dir,
                                const EtcdPaths& paths) {
  const absl::StatusOr<stelepb::EtcdFingerprint> then =
      ReadImportRecord(fs, DataDir::InsideEtcds(dir));
  if (then.ok() && !HasEtcdRunSince(fs, paths, *then)) return absl::OkStatus();
  const std::string cause =
      then.ok() ? "etcd has run on it since the import, so each side may have writes that the "
                  "other lacks"
                : fmt::format("{}, so it is not known whether etcd has run since the import",
                              std::string(then.status().message()));
  const ImportAdvice advice{dir};
  return RefuseEtcdDir(dir,
                       fmt::format("{}. {}. {}", cause, advice.KeepSteles(), advice.KeepEtcds()));
}

}  // namespace

absl::StatusOr<EtcdOrigin> FindEtcdOrigin(storage::FileSystem* fs, Options* options) {
  const std::string dir = options->data_dir;
  const std::string own_dir = DataDir::InsideEtcds(dir);
  const bool is_imported = DataDir::Resolve(fs, dir) == own_dir;
  const bool has_etcd_data = DataDir::HoldsEtcdData(fs, dir);
  EtcdOrigin origin;
  if (!is_imported && !(has_etcd_data && options->import_etcd_data)) return origin;
  if (absl::Status status = DataDir::CheckPath(dir); !status.ok()) return status;
  if (fs->Exists(dir + "/member/boot") || (!is_imported && fs->Exists(own_dir))) {
    return RefuseEtcdDir(dir, fmt::format("has data in both {}/member and {}: move away the one "
                                          "that this member should not use",
                                          dir, own_dir));
  }
  origin.needs_import = !is_imported;
  origin.paths = EtcdPaths::Of(dir, options->wal_dir);
  if (origin.needs_import || fs->Exists(origin.paths.database)) {
    auto lock = LockEtcdDir(fs, origin.paths);
    if (!lock.ok()) {
      return RefuseEtcdDir(
          dir, fmt::format("{}: {}", std::string(lock.status().message()),
                           absl::IsAborted(lock.status())
                               ? "etcd is running on it. Stop etcd, and disable its service"
                               : "the user of this process must be able to read etcd's files"));
    }
    origin.lock = *std::move(lock);
    absl::Status status =
        is_imported ? CheckEtcdHasNotRun(fs, dir, origin.paths) : absl::OkStatus();
    if (!status.ok()) return status;
    options->etcd_data_dir = dir;
  }
  // The member's WAL must not be inside etcd's member/, which the operator may remove.
  if (SeparateWalDir(options->wal_dir, dir).empty()) options->wal_dir.clear();
  options->data_dir = own_dir;
  return origin;
}

}  // namespace stele::server
