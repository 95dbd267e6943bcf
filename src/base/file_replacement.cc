#include "src/base/file_replacement.h"

#include <fcntl.h>
#include <linux/limits.h>
#include <sys/stat.h>
#include <sys/xattr.h>
#include <unistd.h>

#include <cerrno>
#include <cstdio>
#include <cstdlib>
#include <filesystem>

#include "src/base/descriptor.h"

namespace stele {
namespace {

bool DiscardDraft(const std::string& draft) {
  const int error = errno;
  unlink(draft.c_str());
  errno = error;
  return false;
}

bool CopyAttribute(const std::string& from, const char* name, int fd) {
  std::string value(XATTR_SIZE_MAX, '\0');
  const ssize_t size = getxattr(from.c_str(), name, value.data(), value.size());
  if (size >= 0) return fsetxattr(fd, name, value.data(), static_cast<std::size_t>(size), 0) == 0;
  if (errno == ENODATA) fremovexattr(fd, name);  // it may have one from its directory
  return true;
}

}  // namespace

bool ReplaceWholeFile(const std::string& path, std::string_view content,
                      const FileOptions& options) {
  std::string draft = path + ".XXXXXX";
  if (!WriteDraft(&draft, content, options)) return false;
  if (std::rename(draft.c_str(), path.c_str()) != 0) return DiscardDraft(draft);
  return !options.syncs || SyncParent(path);
}

bool WriteDraft(std::string* draft, std::string_view content, const FileOptions& options,
                std::size_t suffix_size) {
  const Descriptor file(mkostemps(draft->data(), static_cast<int>(suffix_size), O_CLOEXEC));
  return file && (FillDraft(file.get(), content, options) || DiscardDraft(*draft));
}

bool FillDraft(int fd, std::string_view content, const FileOptions& options) {
  if (options.owner && !EnsureOwner(fd, *options.owner)) return false;
  while (!content.empty()) {
    const ssize_t written = write(fd, content.data(), content.size());
    if (written < 0) return false;
    content.remove_prefix(static_cast<std::size_t>(written));
  }
  if (!options.access_from.empty()) {
    if (!CopyAttribute(options.access_from, "system.posix_acl_access", fd)) return false;
    CopyAttribute(options.access_from, "security.selinux", fd);  // the policy may forbid it
  }
  // Some file systems, such as FAT, refuse fchmod.
  if (fchmod(fd, options.mode) != 0 && options.mode != FileOptions().mode) return false;
  return !options.syncs || fsync(fd) == 0;
}

// A directory that may be entered but not read cannot be synced.
bool SyncParent(const std::string& path) {
  const std::filesystem::path parent = std::filesystem::path(path).parent_path() / ".";
  const Descriptor directory(open(parent.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
  return directory ? fsync(directory.get()) == 0 || errno == EINVAL : errno == EACCES;
}

bool EnsureOwner(int fd, FileOptions::Owner owner) {
  struct stat facts {};
  if (fstat(fd, &facts) != 0) return false;
  return (facts.st_uid == owner.user && facts.st_gid == owner.group) ||
         fchown(fd, owner.user, owner.group) == 0;
}

}  // namespace stele
