#include "src/storage/member/etcd_files.h"

#include <fcntl.h>
#include <sys/file.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <string_view>
#include <system_error>
#include <utility>
#include <vector>

#include "fmt/format.h"
#include "src/base/descriptor.h"
#include "src/base/status_macros.h"
#include "src/storage/etcd/etcd_format.h"
#include "src/storage/etcd/etcd_wal.h"
#include "src/storage/wal/crc32c.h"

namespace stele::server {
namespace {

class EtcdLocks final : public storage::FileLock {
 public:
  // bbolt uses flock. For its WAL, etcd uses open file description locks where Linux has them.
  absl::Status Add(const std::string& path) {
    const int fd = open(path.c_str(), O_RDONLY | O_CLOEXEC);
    if (fd < 0 && errno == ENOENT) return absl::OkStatus();
    if (fd < 0) {
      return absl::PermissionDeniedError(
          fmt::format("{}: {}: the user of this process must be able to read etcd's files", path,
                      std::generic_category().message(errno)));
    }
    fds_.emplace_back(fd);
    struct flock range {};
    range.l_type = F_RDLCK;
    const auto is_refused = [](int result) {
      return result != 0 && (errno == EWOULDBLOCK || errno == EACCES);
    };
    if (is_refused(flock(fd, LOCK_SH | LOCK_NB)) || is_refused(fcntl(fd, F_OFD_SETLK, &range))) {
      return absl::AbortedError(
          path + " is locked: etcd is running on it. Stop etcd, and disable its service");
    }
    return absl::OkStatus();
  }

 private:
  std::vector<Descriptor> fds_;
};

}  // namespace

EtcdPaths EtcdPaths::Of(const std::string& data_dir, const std::string& wal_flag) {
  return {data_dir + "/member/snap", data_dir + "/member/snap/db",
          wal_flag.empty() ? data_dir + "/member/wal" : wal_flag};
}

absl::StatusOr<stelepb::EtcdFingerprint> TakeFingerprint(storage::FileSystem* fs,
                                                         const EtcdPaths& paths,
                                                         const std::string& wal_file,
                                                         std::uint64_t wal_end) {
  constexpr std::uint64_t kReachBytes = 4096;
  STELE_TRY_ASSIGN(const storage::BoltFile database, storage::BoltFile::Open(fs, paths.database));
  stelepb::EtcdFingerprint fingerprint;
  fingerprint.set_transaction(database.transaction());
  fingerprint.set_database_bytes(database.size());
  if (wal_file.empty()) return fingerprint;
  STELE_TRY_ASSIGN(const std::string bytes,
                   fs->ReadAt(paths.wal + "/" + wal_file, wal_end - std::min(wal_end, kReachBytes),
                              2 * kReachBytes));
  fingerprint.set_wal_file(wal_file);
  fingerprint.set_wal_end(wal_end);
  fingerprint.set_wal_crc(storage::wal::Crc32c(bytes));
  return fingerprint;
}

bool HasEtcdWal(storage::FileSystem* fs, const std::string& dir) {
  return !storage::ListEtcdWalFiles(fs, dir).value_or(std::vector<std::string>()).empty();
}

bool IsUnusedEtcdDatabase(storage::FileSystem* fs, const std::string& path) {
  if (fs->FileSize(path).value_or(1) == 0) return true;
  const absl::StatusOr<storage::BoltFile> file = storage::BoltFile::Open(fs, path);
  const auto stop = [](std::string_view, std::string_view) { return absl::CancelledError(); };
  return file.ok() && storage::ReadEtcdFormat(*file).ok() &&
         storage::ConsistentIndex(*file).value_or(1) == 0 && file->ForEach("key", stop).ok();
}

bool HasEtcdRunSince(storage::FileSystem* fs, const EtcdPaths& paths,
                     const stelepb::EtcdFingerprint& then) {
  const auto files = storage::ListEtcdWalFiles(fs, paths.wal);
  const std::string wal_file = files.ok() && !files->empty() ? files->back() : "";
  const auto now = TakeFingerprint(fs, paths, wal_file, then.wal_end());
  if (!now.ok() || now->transaction() != then.transaction() ||
      now->database_bytes() != then.database_bytes()) {
    return true;
  }
  return !wal_file.empty() && (wal_file != then.wal_file() || now->wal_crc() != then.wal_crc());
}

absl::StatusOr<std::unique_ptr<storage::FileLock>> LockEtcdDir(storage::FileSystem* fs,
                                                               const EtcdPaths& paths) {
  auto locks = std::make_unique<EtcdLocks>();
  STELE_TRY(locks->Add(paths.database));
  STELE_TRY_ASSIGN(const auto files, storage::ListEtcdWalFiles(fs, paths.wal));
  if (!files.empty()) STELE_TRY(locks->Add(paths.wal + "/" + files.back()));
  return std::unique_ptr<storage::FileLock>(std::move(locks));
}

}  // namespace stele::server
