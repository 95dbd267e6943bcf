#include "src/fleet/engine/file_tree.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <sys/xattr.h>
#include <unistd.h>

#include <cerrno>
#include <cstdio>
#include <system_error>

#include "absl/strings/str_cat.h"
#include "src/base/file_replacement.h"
#include "src/command/system/files.h"

namespace stele::fleet {
namespace {

constexpr int kOpenDirectory = O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC;
constexpr mode_t kDirectoryMode = 0755;
constexpr off_t kMaxReadBytes = 1 << 20;

absl::Status CannotWrite(const std::string& path) { return SystemError("cannot write " + path); }

// An agent that is not root cannot give files away, and keeps them.
bool SetOwnerAndMode(int descriptor, const File& like, mode_t mode) {
  const bool is_owned =
      fchown(descriptor, static_cast<uid_t>(like.uid), static_cast<gid_t>(like.gid)) == 0;
  return (is_owned || geteuid() != 0) && fchmod(descriptor, mode) == 0;
}

}  // namespace

absl::StatusOr<FileTree> FileTree::Open(const std::filesystem::path& directory) {
  if (mkdir(directory.c_str(), 0700) != 0 && errno != EEXIST) return CannotWrite(directory);
  Descriptor top(open(directory.c_str(), kOpenDirectory));
  struct stat about = {};
  if (!top || fstat(top.get(), &about) != 0) return CannotWrite(directory);
  if (about.st_uid != geteuid()) {
    return absl::PermissionDeniedError(directory.string() + " belongs to another user");
  }
  return FileTree(std::move(top));
}

Descriptor FileTree::Enter(const std::filesystem::path& path, const File* creates_like) const {
  Descriptor directory(fcntl(top_->get(), F_DUPFD_CLOEXEC, 0));
  for (const std::filesystem::path& name : path) {
    errno = EINVAL;
    if (name == ".." || name == "/") return Descriptor();
    const bool is_new =
        creates_like != nullptr && mkdirat(directory.get(), name.c_str(), kDirectoryMode) == 0;
    directory = Descriptor(openat(directory.get(), name.c_str(), kOpenDirectory));
    if (!directory) return Descriptor();
    if (is_new && !SetOwnerAndMode(directory.get(), *creates_like, kDirectoryMode)) {
      return Descriptor();
    }
  }
  return directory;
}

bool FileTree::Has(const std::string& path) const {
  const std::filesystem::path whole = path;
  const Descriptor parent = Enter(whole.parent_path(), nullptr);
  struct stat about = {};
  if (!parent) return errno != ENOENT;
  return fstatat(parent.get(), whole.filename().c_str(), &about, AT_SYMLINK_NOFOLLOW) == 0 ||
         errno != ENOENT;
}

Descriptor FileTree::OpenFile(const std::string& path) const {
  const std::filesystem::path whole = path;
  const Descriptor parent = Enter(whole.parent_path(), nullptr);
  if (!parent) return Descriptor();
  // Opening a device could have effects of its own, so its type is checked through a path first.
  const Descriptor handle(
      openat(parent.get(), whole.filename().c_str(), O_PATH | O_NOFOLLOW | O_CLOEXEC));
  struct stat about = {};
  if (!handle || fstat(handle.get(), &about) != 0 || !S_ISREG(about.st_mode)) {
    return Descriptor();
  }
  return Descriptor(
      open(absl::StrCat("/proc/self/fd/", handle.get()).c_str(), O_RDONLY | O_CLOEXEC));
}

std::optional<std::string> FileTree::Read(const std::string& path) const {
  const Descriptor file = OpenFile(path);
  struct stat about = {};
  if (!file || fstat(file.get(), &about) != 0 || about.st_size > kMaxReadBytes) return std::nullopt;
  std::string content(static_cast<size_t>(about.st_size), '\0');
  if (read(file.get(), content.data(), content.size()) != about.st_size) {
    return std::nullopt;
  }
  return content;
}

absl::Status FileTree::Write(const std::string& path, const std::string& content,
                             const File& like) const {
  const std::filesystem::path whole = path;
  const Descriptor parent = Enter(whole.parent_path(), &like);
  if (!parent) return CannotWrite(path);
  constexpr char kDraft[] = "~draft";
  unlinkat(top_->get(), kDraft, 0);
  const Descriptor file(openat(top_->get(), kDraft, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600));
  if (!file) return CannotWrite(path);
  FileOptions options{static_cast<mode_t>(like.mode) & 0777U};
  if (geteuid() == 0) options.owner = {static_cast<uid_t>(like.uid), static_cast<gid_t>(like.gid)};
  if (!FillDraft(file.get(), content, options) ||
      renameat(top_->get(), kDraft, parent.get(), whole.filename().c_str()) != 0 ||
      fsync(parent.get()) != 0) {
    return CannotWrite(path);
  }
  return absl::OkStatus();
}

absl::Status FileTree::MakeDirectory(const std::string& path) const {
  const File root;
  return Enter(path, &root) ? absl::OkStatus() : CannotWrite(path);
}

absl::Status FileTree::Rename(const std::string& from, const std::string& to) const {
  const File root;
  const std::filesystem::path source = from;
  const std::filesystem::path target = to;
  const Descriptor old_parent = Enter(source.parent_path(), nullptr);
  const Descriptor new_parent = Enter(target.parent_path(), &root);
  return renameat(old_parent.get(), source.filename().c_str(), new_parent.get(),
                  target.filename().c_str()) == 0
             ? absl::OkStatus()
             : CannotWrite(to);
}

std::optional<File> FileTree::AccessOf(const std::string& path) const {
  const std::filesystem::path whole = path;
  struct stat about = {};
  if (fstatat(Enter(whole.parent_path(), nullptr).get(), whole.filename().c_str(), &about,
              AT_SYMLINK_NOFOLLOW) != 0 ||
      !(S_ISDIR(about.st_mode) || S_ISREG(about.st_mode))) {
    return std::nullopt;
  }
  return File{"", "", about.st_mode & 07777U, about.st_uid, about.st_gid};
}

absl::Status FileTree::SetDirectoryAccess(const std::string& path, const File& like) const {
  const Descriptor directory = Enter(path, &like);
  const bool is_set =
      directory && SetOwnerAndMode(directory.get(), like, static_cast<mode_t>(like.mode));
  return is_set ? absl::OkStatus() : CannotWrite(path);
}

void FileTree::SetAttribute(const std::string& path, const char* name,
                            const std::string& value) const {
  const std::filesystem::path whole = path;
  const Descriptor parent = Enter(whole.parent_path(), nullptr);
  const Descriptor file(openat(parent.get(), whole.filename().c_str(),
                               O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC));
  if (file) fsetxattr(file.get(), name, value.data(), value.size(), 0);
}

void FileTree::RemoveDirectory(const std::string& path) const {
  const std::filesystem::path whole = path;
  unlinkat(Enter(whole.parent_path(), nullptr).get(), whole.filename().c_str(), AT_REMOVEDIR);
}

}  // namespace stele::fleet
