#include "src/storage/member/wal_dir.h"

#include <filesystem>
#include <system_error>
#include <utility>

#include "fmt/format.h"
#include "src/base/prefix.h"
#include "src/base/status_macros.h"
#include "src/storage/member/data_dir.h"
#include "src/storage/member/etcd_barrier.h"

namespace stele::server {
namespace {

constexpr char kWalNamePrefix[] = "stele-wal-";

// Absolute and without a trailing slash.
std::filesystem::path NormalPath(const std::filesystem::path& path) {
  std::error_code error;
  const std::filesystem::path normal = std::filesystem::absolute(path, error).lexically_normal();
  return normal.has_filename() ? normal : normal.parent_path();
}

// Replaces the link, if there is one, atomically.
absl::Status LinkWal(storage::FileSystem* fs, const std::string& member_dir,
                     const std::string& target) {
  const std::string draft = member_dir + "/wal.new";
  STELE_TRY(fs->RemoveTree(draft));
  std::error_code error;
  std::filesystem::create_directory_symlink(target, draft, error);
  if (error) {
    return absl::InternalError(fmt::format("cannot create link {}: {}", draft, error.message()));
  }
  STELE_TRY(fs->Rename(draft, member_dir + "/wal"));
  return fs->SyncDir(member_dir);
}

}  // namespace

std::string SeparateWalDir(const std::string& flag, const std::string& data_dir) {
  if (flag.empty()) return "";
  const auto resolved = [](const std::filesystem::path& path) {
    std::error_code error;
    const std::filesystem::path real = std::filesystem::weakly_canonical(path, error);
    return (error ? path : real).string() + "/";
  };
  const std::filesystem::path wal_dir = NormalPath(flag);
  const std::filesystem::path member = NormalPath(data_dir) / "member";
  const bool is_inside = (wal_dir.string() + "/").starts_with(member.string() + "/") ||
                         resolved(wal_dir).starts_with(resolved(member));
  return is_inside ? "" : wal_dir.string();
}

absl::Status MakeWalDir(storage::FileSystem* fs, const std::string& wal_dir) {
  if (wal_dir.empty()) return absl::OkStatus();
  absl::Status status = MakeDirs(fs, wal_dir);
  if (status.ok()) status = BarEtcdFromWalDir(fs, wal_dir);
  return status.ok() ? status : Prefix("--wal-dir: ", status);
}

absl::StatusOr<std::unique_ptr<storage::LogStore>> CreateWal(storage::FileSystem* fs,
                                                             const std::string& member_dir,
                                                             const std::string& wal_dir,
                                                             const NewWal& wal) {
  const std::string link = member_dir + "/wal";
  if (wal_dir.empty()) {
    return storage::LogStore::Create(fs, link, wal.identity, wal.start, wal.options);
  }
  if (fs->Exists(link)) return absl::AlreadyExistsError(link + " exists");
  // The salt is random. Members that are bootstrapped or restored again have the same ID.
  const std::string dir = fmt::format("{}/{}{:x}-{:x}", wal_dir, kWalNamePrefix,
                                      wal.identity.member_id, wal.options.salt);
  auto log = storage::LogStore::Create(fs, dir, wal.identity, wal.start, wal.options);
  if (!log.ok()) {
    fs->RemoveTree(dir + ".new").IgnoreError();
    return Prefix("--wal-dir: ", log.status());
  }
  const absl::Status linked = LinkWal(fs, member_dir, dir);
  if (linked.ok()) return log;
  if (!fs->Exists(link)) fs->RemoveTree(dir).IgnoreError();  // it has no entries yet
  return linked;
}

std::string LinkedWal(const std::string& member_dir) {
  std::error_code error;
  const std::filesystem::path target = std::filesystem::read_symlink(member_dir + "/wal", error);
  return error ? "" : NormalPath(member_dir / target).string();
}

absl::StatusOr<bool> RelinkWal(storage::FileSystem* fs, const std::string& member_dir,
                               const std::string& wal_dir) {
  const std::string linked = LinkedWal(member_dir);
  const std::string name = std::filesystem::path(linked).filename();
  const std::string target = fmt::format("{}/{}", wal_dir, name);
  std::error_code error;
  if (wal_dir.empty() || !IsWalName(name) || target == linked ||
      !std::filesystem::is_directory(target, error)) {
    return false;
  }
  STELE_TRY(LinkWal(fs, member_dir, target));
  return true;
}

absl::Status PinWalLink(storage::FileSystem* fs, const std::string& member_dir,
                        const std::string& wal_dir) {
  STELE_TRY(RelinkWal(fs, member_dir, wal_dir).status());
  const std::string linked = LinkedWal(member_dir);
  return linked.empty() ? absl::OkStatus() : LinkWal(fs, member_dir, linked);
}

absl::StatusOr<std::unique_ptr<storage::FileLock>> LockLinkedWal(storage::FileSystem* fs,
                                                                 const std::string& member_dir) {
  const std::string linked = LinkedWal(member_dir);
  if (linked.empty()) return std::unique_ptr<storage::FileLock>();
  const std::string link = member_dir + "/wal";
  std::error_code error;
  if (!std::filesystem::is_directory(link, error)) {
    return absl::FailedPreconditionError(fmt::format(
        "cannot reach the WAL in {}: {}; mount its volume, or start steled with the --wal-dir that "
        "holds it now. If it is permanently lost, remove the link {}, and the other members repair "
        "this one",
        linked, error ? error.message() : "Not a directory", link));
  }
  // A link that the operator made to a directory of another name is not ours to put files in.
  if (!IsWalName(std::filesystem::path(linked).filename())) {
    return std::unique_ptr<storage::FileLock>();
  }
  return fs->Lock(linked + "/LOCK");
}

absl::Status RemoveWithWal(storage::FileSystem* fs, const std::string& member_dir) {
  // The WAL goes first, because nothing would find it without the link.
  if (const auto lock = LockLinkedWal(fs, member_dir); lock.ok() && *lock != nullptr) {
    STELE_TRY(fs->RemoveTree(LinkedWal(member_dir)));
  }
  return fs->RemoveTree(member_dir);
}

bool IsWalName(const std::string& name) { return name.starts_with(kWalNamePrefix); }

}  // namespace stele::server
