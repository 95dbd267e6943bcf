#include "src/storage/backup/backup_env.h"

#include <algorithm>
#include <map>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "rocksdb/file_system.h"
#include "src/storage/backup/backup_format.h"

namespace stele::storage {
namespace {

using rocksdb::FileOptions;
using rocksdb::IODebugContext;
using rocksdb::IOOptions;
using rocksdb::IOStatus;

using Backing = std::shared_ptr<rocksdb::FSRandomAccessFile>;

// A part of the backup.
struct Window {
  std::uint64_t begin = 0;
  std::uint64_t size = 0;
};

class WindowFile final : public rocksdb::FSRandomAccessFile {
 public:
  WindowFile(Backing backing, Window window) : backing_(std::move(backing)), window_(window) {}

  IOStatus Read(std::uint64_t offset, std::size_t size, const IOOptions& options,
                rocksdb::Slice* result, char* scratch, IODebugContext* debug) const override {
    const std::uint64_t from = std::min(offset, window_.size);
    const std::size_t wanted = std::min<std::uint64_t>(size, window_.size - from);
    *result = rocksdb::Slice(scratch, 0);
    if (wanted == 0) return IOStatus::OK();  // the file below takes that for a failure
    return backing_->Read(window_.begin + from, wanted, options, result, scratch, debug);
  }

 private:
  const Backing backing_;
  const Window window_;
};

class WindowStream final : public rocksdb::FSSequentialFile {
 public:
  WindowStream(Backing backing, Window window) : file_(std::move(backing), window) {}

  IOStatus Read(std::size_t size, const IOOptions& options, rocksdb::Slice* result, char* scratch,
                IODebugContext* debug) override {
    IOStatus status = file_.Read(offset_, size, options, result, scratch, debug);
    if (status.ok()) offset_ += result->size();
    return status;
  }
  IOStatus Skip(std::uint64_t size) override {
    offset_ += size;
    return IOStatus::OK();
  }

 private:
  const WindowFile file_;
  std::uint64_t offset_ = 0;
};

class BackupFileSystem final : public rocksdb::FileSystemWrapper {
 public:
  BackupFileSystem(Backing backing, std::map<std::string, Window> windows)
      : FileSystemWrapper(rocksdb::FileSystem::Default()),
        backing_(std::move(backing)),
        windows_(std::move(windows)) {}

  const char* Name() const override { return "SteleBackup"; }

  IOStatus NewSequentialFile(const std::string& path, const FileOptions& /*options*/,
                             std::unique_ptr<rocksdb::FSSequentialFile>* file,
                             IODebugContext* /*debug*/) override {
    const Window* window = Find(path);
    if (window == nullptr) return IOStatus::NotFound(path);
    *file = std::make_unique<WindowStream>(backing_, *window);
    return IOStatus::OK();
  }
  IOStatus NewRandomAccessFile(const std::string& path, const FileOptions& /*options*/,
                               std::unique_ptr<rocksdb::FSRandomAccessFile>* file,
                               IODebugContext* /*debug*/) override {
    const Window* window = Find(path);
    if (window == nullptr) return IOStatus::NotFound(path);
    *file = std::make_unique<WindowFile>(backing_, *window);
    return IOStatus::OK();
  }
  IOStatus NewWritableFile(const std::string& path, const FileOptions& /*options*/,
                           std::unique_ptr<rocksdb::FSWritableFile>* /*file*/,
                           IODebugContext* /*debug*/) override {
    return IOStatus::NotSupported("a backup is read-only", path);
  }
  IOStatus FileExists(const std::string& path, const IOOptions& /*options*/,
                      IODebugContext* /*debug*/) override {
    return path == kBackupEnvDir || Find(path) != nullptr ? IOStatus::OK()
                                                          : IOStatus::NotFound(path);
  }
  IOStatus GetChildren(const std::string& /*dir*/, const IOOptions& /*options*/,
                       std::vector<std::string>* names, IODebugContext* /*debug*/) override {
    names->clear();
    for (const auto& [name, window] : windows_) names->push_back(name);
    return IOStatus::OK();
  }
  IOStatus GetFileSize(const std::string& path, const IOOptions& /*options*/, std::uint64_t* size,
                       IODebugContext* /*debug*/) override {
    const Window* window = Find(path);
    if (window == nullptr) return IOStatus::NotFound(path);
    *size = window->size;
    return IOStatus::OK();
  }
  IOStatus GetFileModificationTime(const std::string& /*path*/, const IOOptions& /*options*/,
                                   std::uint64_t* time, IODebugContext* /*debug*/) override {
    *time = 0;
    return IOStatus::OK();
  }
  IOStatus GetAbsolutePath(const std::string& path, const IOOptions& /*options*/,
                           std::string* absolute, IODebugContext* /*debug*/) override {
    *absolute = path;
    return IOStatus::OK();
  }
  IOStatus CreateDirIfMissing(const std::string& /*dir*/, const IOOptions& /*options*/,
                              IODebugContext* /*debug*/) override {
    return IOStatus::OK();
  }

 private:
  const Window* Find(const std::string& path) const {
    const auto found = windows_.find(path.substr(path.rfind('/') + 1));
    return found == windows_.end() ? nullptr : &found->second;
  }

  const Backing backing_;
  const std::map<std::string, Window> windows_;
};

}  // namespace

absl::StatusOr<std::unique_ptr<rocksdb::Env>> OpenBackupEnv(const std::string& path,
                                                            const stelepb::BackupHeader& header,
                                                            std::uint64_t head_bytes) {
  std::unique_ptr<rocksdb::FSRandomAccessFile> file;
  const IOStatus opened =
      rocksdb::FileSystem::Default()->NewRandomAccessFile(path, FileOptions(), &file, nullptr);
  if (!opened.ok())
    return absl::InternalError(absl::StrCat("open ", path, ": ", opened.ToString()));
  std::map<std::string, Window> windows;
  std::uint64_t begin = head_bytes;
  for (const stelepb::SnapshotFile& entry : header.files()) {
    windows[entry.name()] = {begin, entry.size()};
    begin += entry.size() + kBackupChecksumBytes;
  }
  return rocksdb::NewCompositeEnv(
      std::make_shared<BackupFileSystem>(Backing(std::move(file)), std::move(windows)));
}

}  // namespace stele::storage
