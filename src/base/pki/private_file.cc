#include "src/base/pki/private_file.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <cstdlib>
#include <filesystem>
#include <system_error>
#include <utility>

#include "src/base/descriptor.h"
#include "src/base/file_replacement.h"
#include "src/base/pki/certificate.h"
#include "src/base/prefix.h"
#include "src/base/status_macros.h"

namespace stele::pki {
namespace {

absl::Status MakePrivateDirectory(const std::string& path) {
  if (access(path.c_str(), F_OK) == 0 || ParentOf(path) == path) return absl::OkStatus();
  STELE_TRY(MakePrivateDirectory(ParentOf(path)));
  const bool exists = mkdir(path.c_str(), S_IRWXU) == 0 || errno == EEXIST;
  return exists && SyncParent(path) ? absl::OkStatus() : FileError(path);
}

// Whoever could read a client's files must still be able to after a renewal. Other files, such as a
// token, do not become public because an empty file was.
FileOptions OptionsToReplace(const std::string& path) {
  struct stat facts {};
  if (lstat(path.c_str(), &facts) != 0 || !S_ISREG(facts.st_mode)) return {};
  const bool is_renewed =
      facts.st_size > 0 && (path.ends_with(".crt") || path.ends_with(".key") ||
                            path.ends_with("/env") || path.ends_with("/endpoints"));
  FileOptions options = {.mode = facts.st_mode & (is_renewed ? 0664U : 0660U),
                         .owner = FileOptions::Owner{facts.st_uid, facts.st_gid},
                         .access_from = path};
  if (geteuid() == 0) return options;
  if (!is_renewed) return {};
  // Only root can give a file away, or to a group that is not its own.
  options.owner->user = geteuid();
  if (facts.st_gid == getegid() || group_member(facts.st_gid) != 0) return options;
  return {.mode = (options.mode & S_IROTH) != 0 ? 0644U : 0600U};
}

}  // namespace

absl::Status FileError(const std::string& path) {
  const int number = errno;
  return {number == ENOENT ? absl::StatusCode::kNotFound : absl::StatusCode::kFailedPrecondition,
          path + ": " + std::generic_category().message(number)};
}

std::string ParentOf(const std::string& path) {
  const std::string parent = std::filesystem::path(path).parent_path();
  return parent.empty() ? "." : parent;
}

absl::StatusOr<std::string> ReadPrivateFile(const std::string& path) {
  constexpr std::size_t kFileBytesMax = std::size_t{64} << 10U;
  const Descriptor file(open(path.c_str(), O_RDONLY | O_CLOEXEC));
  if (!file) return FileError(path);
  std::string content(kFileBytesMax, '\0');
  const ssize_t size = read(file.get(), content.data(), content.size());
  if (size < 0) return FileError(path);
  if (std::cmp_equal(size, kFileBytesMax)) {
    return absl::FailedPreconditionError(path + ": is larger than 64 KiB");
  }
  content.resize(static_cast<std::size_t>(size));
  return content;
}

absl::Status WritePrivateFile(const std::string& path, const std::string& content) {
  // The rename would replace a device or a link, such as /dev/stdout.
  if (struct stat facts{}; lstat(path.c_str(), &facts) == 0 && !S_ISREG(facts.st_mode)) {
    return absl::FailedPreconditionError(path + ": is not a regular file");
  }
  if (const auto old = ReadPrivateFile(path); old.ok() && *old == content) return absl::OkStatus();
  STELE_TRY(MakePrivateDirectory(ParentOf(path)));
  return ReplaceWholeFile(path, content, OptionsToReplace(path)) ? absl::OkStatus()
                                                                 : FileError(path);
}

absl::StatusOr<std::string> SigningRequestOfKeyFile(const std::string& path) {
  absl::StatusOr<std::string> key = ReadPrivateFile(path);
  if (absl::IsNotFound(key.status())) {
    key = NewKey();
    if (!key.ok()) return key;
    STELE_TRY(WritePrivateFile(path, *key));
  }
  if (!key.ok()) return key;
  absl::StatusOr<std::string> request = MakeSigningRequest(*key);
  return request.ok() ? request : server::Prefix(path + ": ", request.status());
}

}  // namespace stele::pki
