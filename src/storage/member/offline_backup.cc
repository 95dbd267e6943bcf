#include "src/storage/member/offline_backup.h"

#include <algorithm>
#include <filesystem>
#include <optional>
#include <system_error>
#include <utility>

#include "fmt/format.h"
#include "src/base/status_macros.h"
#include "src/base/version.h"
#include "src/storage/engine/rocks_engine.h"
#include "src/storage/member/boot_record.h"
#include "src/storage/member/committed_log.h"
#include "src/storage/member/current_store.h"
#include "src/storage/member/data_dir.h"
#include "src/storage/member/migrate.h"
#include "src/storage/member/replay_log.h"
#include "src/storage/member/stored_history.h"
#include "src/storage/member/wal_dir.h"
#include "src/storage/wal/log_store.h"

namespace stele::server {
namespace {

namespace files = std::filesystem;

// Where the parts of a member's data are. An empty path is a part that is left out.
struct Layout {
  std::string member = {};  // holds the boot record
  std::string wal = {};
  std::string stores = {};
  std::string lock = {};
};

absl::StatusOr<Layout> FindLayout(storage::FileSystem* fs, const std::string& given) {
  std::error_code error;
  files::path dir = files::canonical(DataDir::Resolve(fs, given), error);
  if (error) return absl::NotFoundError(fmt::format("{}: {}", given, error.message()));
  STELE_TRY(fs->List(dir).status());
  if (fs->Exists(dir / "member")) dir /= "member";
  STELE_TRY(fs->List(dir).status());
  if (dir.filename() == "member" && DataDir::IsSwitching(fs, dir.parent_path())) {
    return absl::FailedPreconditionError(fmt::format(
        "{}: a change of its data was interrupted: start the member, which finishes it", given));
  }
  if (fs->Exists(dir / "snap/db") && !fs->Exists(dir / "store")) {
    return absl::FailedPreconditionError(
        fmt::format("{} holds the data of etcd: give {} to `stele snapshot restore "
                    "--skip-hash-check`",
                    given, (dir / "snap/db").string()));
  }
  Layout layout;
  const bool is_store = dir.filename() == "store" && fs->Exists(dir / kStorePointerName);
  const files::path member = is_store ? dir.parent_path() : dir;
  if (fs->Exists(member / "store")) layout.stores = member / "store";
  if (!is_store) layout.member = member;
  if (!is_store && fs->Exists(member / "wal")) layout.wal = member / "wal";
  if (member.filename() == "member") layout.lock = member.parent_path() / "LOCK";
  if (layout.stores.empty() && layout.wal.empty()) {
    return absl::NotFoundError(
        fmt::format("{} holds no data of a member: name a --data-dir of steled, or a directory "
                    "that it set aside",
                    given));
  }
  return layout;
}

// RocksDB never changes a table file, so those are linked where the file system allows it.
absl::Status CopyTree(const std::string& from, const std::string& to) {
  std::error_code error;
  files::create_directory(to, error);
  files::recursive_directory_iterator each;
  if (!error) each = files::recursive_directory_iterator(from, error);
  while (!error && each != files::recursive_directory_iterator()) {
    const files::path& path = each->path();
    const files::path target = to / path.lexically_relative(from);
    if (each->is_directory(error)) {
      files::create_directory(target, error);
    } else if (path.extension() == ".sst") {
      files::create_hard_link(path, target, error);
      if (error) files::copy_file(path, target, error);
    } else if (path.extension() != ".spare" && files::copy_file(path, target, error)) {
      files::permissions(target, files::perms::owner_read | files::perms::owner_write, error);
    }
    if (!error) each.increment(error);
  }
  if (!error) return absl::OkStatus();
  return absl::InternalError(fmt::format("copy {} to {}: {}", from, to, error.message()));
}

// Null if the member's data has no WAL and never had one.
absl::StatusOr<std::unique_ptr<storage::LogStore>> OpenCopyOfLog(storage::FileSystem* fs,
                                                                 const Layout& layout,
                                                                 const stelepb::BootRecord& boot,
                                                                 const std::string& copy) {
  const storage::LogEnd reached{boot.log_segment(), boot.log_offset()};
  if (layout.wal.empty()) {
    if (reached.segment != 0) return absl::DataLossError("it is missing");
    return std::unique_ptr<storage::LogStore>();
  }
  STELE_TRY(CopyTree(layout.wal, copy));
  auto log = storage::LogStore::Open(fs, copy, {});
  if (log.ok() && (*log)->end() < reached) return absl::DataLossError("its end is missing");
  return log;
}

// The store in `stores`, brought to the end of `log` if there is one.
absl::StatusOr<std::unique_ptr<CurrentStore>> OpenAndReplay(storage::FileSystem* fs,
                                                            const std::string& stores,
                                                            const storage::LogStore* log) {
  LocalDisk disk(fs);
  std::string received;
  if (log != nullptr) {
    STELE_TRY(CheckStoreCanBeOpened(&disk, stores, *log));
    received = SnapshotStoreName(log->LatestSnapshot().last.index);
  }
  auto store = CurrentStore::Open(fs, stores, received, [](const std::string& dir) {
    return storage::OpenRocksEngine(dir, {});
  });
  if (!store.ok() || log == nullptr) return store;
  STELE_TRY(FinishInstall(*log, store->get()));
  STELE_TRY(ReplayLog(*log, log->last_index(), &(*store)->state_machine()));
  return store;
}

}  // namespace

absl::StatusOr<OfflineBackup> OpenOfflineBackup(storage::FileSystem* fs, const std::string& dir,
                                                const std::string& work_dir) {
  STELE_TRY_ASSIGN(const Layout layout, FindLayout(fs, dir));
  // A lock that cannot be taken for another reason, as on a read-only disk, keeps no member out.
  absl::StatusOr<std::unique_ptr<storage::FileLock>> lock;
  if (!layout.lock.empty() && fs->Exists(layout.lock)) lock = fs->Lock(layout.lock);
  if (absl::IsAborted(lock.status())) {
    return absl::AbortedError(fmt::format("{}: stop the member, or save it through --endpoints",
                                          std::string(lock.status().message())));
  }
  absl::StatusOr<std::unique_ptr<storage::FileLock>> wal_lock = nullptr;
  if (!layout.wal.empty()) wal_lock = LockLinkedWal(fs, layout.member);
  if (!wal_lock.ok() && (absl::IsAborted(wal_lock.status()) || !fs->List(layout.wal).ok())) {
    return wal_lock.status();
  }
  stelepb::BootRecord boot;
  if (!layout.member.empty()) {
    boot = ReadBootRecord(fs, layout.member).value_or(std::nullopt).value_or(boot);
  }
  const auto log = OpenCopyOfLog(fs, layout, boot, work_dir + "/wal");
  if (absl::IsDataLoss(log.status())) {
    return absl::DataLossError(fmt::format(
        "the WAL in {0} is damaged: {1}; --data-dir {0}/store saves the store alone, which may "
        "lack the latest writes",
        layout.member, std::string(log.status().message())));
  }
  if (!log.ok()) return log.status();
  const std::string stores = work_dir + "/store";
  if (!layout.stores.empty()) STELE_TRY(CopyTree(layout.stores, stores));
  STELE_TRY_ASSIGN(const auto store, OpenAndReplay(fs, stores, log->get()));
  const storage::StateMachine& machine = store->state_machine();
  if (machine.applied_index().value == 0) {
    return absl::FailedPreconditionError(fmt::format("{} holds no entry to save", dir));
  }

  OfflineBackup backup;
  stelepb::BackupHeader header;
  if (*log != nullptr) {
    header.set_cluster_id((*log)->identity().cluster_id);
    header.set_member_id((*log)->identity().member_id);
    const std::uint64_t last = (*log)->last_index().value;
    const std::uint64_t committed = KnownCommitted(**log, boot).value;
    backup.unconfirmed_entries = last - std::min(last, committed);
  }
  header.set_applied_index(machine.applied_index().value);
  header.set_applied_term(machine.applied_term().value);
  header.set_revision(machine.View()->current_revision());
  header.set_stele_version(ReleaseVersion());
  const std::string checkpoint = work_dir + "/checkpoint";
  STELE_TRY(store->engine().Checkpoint(checkpoint));
  STELE_TRY_ASSIGN(auto source, storage::BackupSource::Open(fs, checkpoint, std::move(header)));
  backup.source = std::move(source);
  return backup;
}

}  // namespace stele::server
