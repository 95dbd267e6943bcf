#include "src/features/backup/archive/directory_storage.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <filesystem>
#include <random>
#include <system_error>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "src/base/descriptor.h"
#include "src/base/status_macros.h"
#include "src/storage/free_space.h"
#include "src/storage/posix_file_system.h"

namespace stele::archive {
namespace {

constexpr std::uint64_t kRoomForTheStore = std::uint64_t{1} << 30U;
constexpr char kDraftFolder[] = ".drafts";

absl::Status PathError(const std::string& path, std::error_code error) {
  return absl::UnavailableError(absl::StrCat(path, ": ", error.message()));
}

// The group may read the archive, so that another user can be allowed to restore.
absl::Status MakeFolders(storage::FileSystem* fs, const std::string& root,
                         const std::string& name) {
  std::string parent = root;
  for (std::size_t end = name.find('/'); end != std::string::npos; end = name.find('/', end + 1)) {
    std::string folder = absl::StrCat(root, "/", name.substr(0, end));
    if (::mkdir(folder.c_str(), 0750) == 0) {
      STELE_TRY(fs->SyncDir(parent + "/."));
    } else if (errno != EEXIST) {
      return PathError(folder, {errno, std::generic_category()});
    }
    parent = std::move(folder);
  }
  return absl::OkStatus();
}

class DirectoryStorage final : public ObjectStorage {
 public:
  DirectoryStorage(std::string root, std::string data_dir)
      : root_(std::move(root)), data_dir_(std::move(data_dir)) {}

  absl::Status Put(const std::string& name, std::string_view bytes) override {
    return Store(name, bytes, /*replaces=*/true);
  }

  absl::Status PutIfAbsent(const std::string& name, std::string_view bytes) override {
    return Store(name, bytes, /*replaces=*/false);
  }

  absl::StatusOr<std::string> Get(const std::string& name) override {
    STELE_TRY_ASSIGN(const std::uint64_t size, fs_.FileSize(PathOf(name)));
    if (size > kObjectBytesMax) return absl::DataLossError(PathOf(name) + " is too large");
    return fs_.ReadAll(PathOf(name));
  }

  absl::StatusOr<std::vector<std::string>> List(const std::string& prefix) override {
    const std::string folder = PathOf(prefix.substr(0, prefix.rfind('/') + 1));
    std::vector<std::string> names;
    std::error_code error;
    std::filesystem::recursive_directory_iterator entry(folder, error);
    if (error == std::errc::no_such_file_or_directory) {
      if (std::filesystem::is_directory(root_, error)) return names;
      return PathError(root_, std::make_error_code(std::errc::no_such_file_or_directory));
    }
    for (; !error && entry != end(entry); entry.increment(error)) {
      std::string name = entry->path().string().substr(root_.size() + 1);
      std::error_code gone;
      if (name.starts_with(prefix) && !entry->is_directory(gone)) names.push_back(std::move(name));
    }
    if (error) return PathError(folder, error);
    std::ranges::sort(names);
    return names;
  }

  absl::StatusOr<std::vector<std::string>> ListFolders() override {
    std::vector<std::string> names;
    std::error_code error;
    for (std::filesystem::directory_iterator entry(root_, error); !error && entry != end(entry);
         entry.increment(error)) {
      std::error_code gone;
      if (entry->is_directory(gone)) names.push_back(entry->path().filename());
    }
    if (error) return PathError(root_, error);
    std::ranges::sort(names);
    return names;
  }

  absl::Status Remove(const std::string& name) override {
    std::error_code error;
    const std::filesystem::path path = PathOf(name);
    std::filesystem::remove(path, error);
    if (error) return PathError(path, error);
    // Only empty folders go.
    for (auto folder = std::filesystem::path(name).parent_path();
         !folder.empty() && ::rmdir(PathOf(folder).c_str()) == 0;) {
      folder = folder.parent_path();
    }
    RemoveOldDrafts();
    return absl::OkStatus();
  }

 private:
  std::string PathOf(const std::string& name) const { return absl::StrCat(root_, "/", name); }

  absl::Status Store(const std::string& name, std::string_view bytes, bool replaces) {
    if (AreOnOneFileSystem(root_, data_dir_) &&
        storage::AvailableBytes(root_) < kRoomForTheStore + bytes.size()) {
      return absl::UnavailableError(absl::StrCat(
          root_, " shares a disk with the store, which has less than 1 GiB free; make room"));
    }
    std::random_device random;
    const std::string draft_name = absl::StrFormat("%s/%08x%08x", kDraftFolder, random(), random());
    const std::string draft = PathOf(draft_name);
    const std::string path = PathOf(name);
    absl::Status status = MakeFolders(&fs_, root_, draft_name);
    if (status.ok()) status = WriteDraft(draft, bytes);
    // If the mount goes or returns at any time after the draft, this or the rename fails.
    if (status.ok() && name != kMarkerName) status = CheckMounted();
    if (status.ok()) status = MakeFolders(&fs_, root_, name);
    // A link never replaces, also on NFS. Some file systems have no links.
    const bool is_linked =
        status.ok() && !replaces && (::link(draft.c_str(), path.c_str()) == 0 || errno == EEXIST);
    if (status.ok()) status = is_linked ? fs_.Remove(draft) : fs_.Rename(draft, path);
    if (status.ok()) return fs_.SyncDir(path.substr(0, path.rfind('/')) + "/.");
    fs_.Remove(draft).IgnoreError();
    return absl::UnavailableError(status.message());
  }

  absl::Status CheckMounted() {
    absl::Status found = fs_.FileSize(PathOf(kMarkerName)).status();
    if (!absl::IsNotFound(found)) return found;
    return absl::NotFoundError(kMarkerMissing);
  }

  absl::Status WriteDraft(const std::string& path, std::string_view bytes) {
    const Descriptor created(::open(path.c_str(), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0640));
    if (!created) return PathError(path, {errno, std::generic_category()});
    STELE_TRY_ASSIGN(const auto file, fs_.OpenForWrite(path));
    STELE_TRY(file->WriteAt(0, std::as_bytes(std::span(bytes))));
    return file->Sync();
  }

  // A draft is left by a crash. It was never part of the archive.
  void RemoveOldDrafts() const {
    const auto old = std::filesystem::file_time_type::clock::now() - std::chrono::hours(24);
    std::error_code error;
    for (std::filesystem::directory_iterator entry(PathOf(kDraftFolder), error);
         !error && entry != end(entry); entry.increment(error)) {
      if (entry->last_write_time(error) < old && !error) std::filesystem::remove(*entry, error);
    }
  }

  const std::string root_;
  const std::string data_dir_;
  storage::PosixFileSystem fs_;
};

}  // namespace

std::unique_ptr<ObjectStorage> OpenDirectoryStorage(std::string root, std::string data_dir) {
  return std::make_unique<DirectoryStorage>(std::move(root), std::move(data_dir));
}

bool AreOnOneFileSystem(const std::string& one, const std::string& other) {
  struct stat first {};
  struct stat second {};
  return ::stat(one.c_str(), &first) == 0 && ::stat(other.c_str(), &second) == 0 &&
         first.st_dev == second.st_dev;
}

}  // namespace stele::archive
