#include "src/stele/delivery/output_file.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <cstdio>
#include <cstdlib>
#include <string_view>
#include <system_error>

#include "absl/strings/str_cat.h"
#include "src/base/descriptor.h"
#include "src/base/file_replacement.h"
#include "src/base/sha256.h"
#include "src/base/status_macros.h"
#include "src/base/text/printable.h"
#include "src/command/system/files.h"

namespace stele::delivery {
namespace {

namespace fs = std::filesystem;

constexpr mode_t kModeBits = 07777;
constexpr char kReloadSuffix[] = "reload";
constexpr char kLoadedSuffix[] = "loaded";
constexpr char kPreviousSuffix[] = "previous";
constexpr char kAbsentSuffix[] = "absent";

absl::Status WriteFailure(const fs::path& path, int error) {
  return absl::UnknownError(absl::StrCat("cannot write ", text::Printable(path.string()), ": ",
                                         std::generic_category().message(error)));
}

// Another user can create a file of that name in a shared directory.
bool IsOwnFile(const fs::path& path) {
  struct stat file = {};
  return lstat(path.c_str(), &file) == 0 && S_ISREG(file.st_mode) && file.st_uid == geteuid();
}

}  // namespace

absl::StatusOr<OutputFile> OutputFile::At(const std::string& path, std::optional<mode_t> mode,
                                          bool is_in_place) {
  std::error_code error;
  const fs::path resolved = fs::weakly_canonical(fs::absolute(path, error), error);
  if (error) return WriteFailure(path, error.value());
  if (!fs::is_directory(resolved.parent_path(), error)) {
    return absl::NotFoundError(absl::StrCat("the directory of ", text::Printable(path),
                                            " does not exist; create it first"));
  }
  const fs::file_status status = fs::symlink_status(resolved, error);
  if (fs::exists(status) && !fs::is_regular_file(status)) {
    return absl::InvalidArgumentError(
        text::Printable(path) + " is not a regular file; --dry-run prints the result instead");
  }
  struct statx about = {};
  const bool is_mounted = statx(AT_FDCWD, resolved.c_str(), 0, 0, &about) == 0 &&
                          (about.stx_attributes & STATX_ATTR_MOUNT_ROOT) != 0;
  return OutputFile({fs::absolute(path, error), is_in_place}, resolved, mode,
                    is_in_place || is_mounted);
}

bool OutputFile::Holds(const std::string& content) const {
  struct stat file = {};
  return stat(path_.c_str(), &file) == 0 && (!mode_ || mode_ == (file.st_mode & kModeBits)) &&
         std::cmp_equal(file.st_size, content.size()) && stele::ContentOf(path_) == content;
}

absl::StatusOr<fs::path> OutputFile::Stage(const std::string& content, bool keeps_extension) const {
  struct stat old = {};
  const bool exists = !is_in_place_ && stat(path_.c_str(), &old) == 0;
  const std::string extension = keeps_extension ? given_.path.extension() : "";
  std::string staged = Hidden("XXXXXX" + extension).string();
  FileOptions options;
  if (exists) options = {old.st_mode & kModeBits, FileOptions::Owner{old.st_uid, old.st_gid}};
  if (exists) options.access_from = path_;
  options.mode = mode_.value_or(options.mode);
  if (WriteDraft(&staged, content, options, extension.size())) return fs::path(staged);
  if (errno != EPERM || !exists) return WriteFailure(path_, errno);
  return absl::UnknownError(absl::StrCat(
      WriteFailure(path_, EPERM).message(),
      "; the file must keep its owner and group, so run as its owner or add --in-place"));
}

absl::Status OutputFile::Install(const fs::path& staged, const std::string& content) const {
  if (is_in_place_ && access(path_.c_str(), F_OK) == 0) return Overwrite(content);
  if (std::rename(staged.c_str(), path_.c_str()) == 0 && SyncParent(path_)) return absl::OkStatus();
  // Kernels before 5.8 do not say that a file is a mount point.
  return errno == EBUSY ? Overwrite(content) : WriteFailure(path_, errno);
}

absl::Status OutputFile::Overwrite(const std::string& content) const {
  const Descriptor file(open(path_.c_str(), O_WRONLY | O_NOFOLLOW | O_CLOEXEC));
  const off_t size = std::ssize(content);
  // A full disk must fail before the old content is touched.
  if (!file || (mode_ && fchmod(file.get(), *mode_) != 0) ||
      (fallocate(file.get(), FALLOC_FL_KEEP_SIZE, 0, size) != 0 &&
       (errno == ENOSPC || errno == EDQUOT))) {
    return WriteFailure(path_, errno);
  }
  errno = ENOSPC;  // for a short write
  const bool is_written = write(file.get(), content.data(), content.size()) == size &&
                          ftruncate(file.get(), size) == 0 && fsync(file.get()) == 0;
  return is_written ? absl::OkStatus() : WriteFailure(path_, errno);
}

absl::Status OutputFile::SavePrevious() const {
  const bool exists = access(path_.c_str(), R_OK) == 0;
  if (!exists && errno != ENOENT) return WriteFailure(path_, errno);
  const fs::path copy = Hidden(exists ? kPreviousSuffix : kAbsentSuffix);
  return ReplaceWholeFile(copy, stele::ContentOf(path_)) ? absl::OkStatus()
                                                         : WriteFailure(copy, errno);
}

absl::Status OutputFile::RestorePrevious() const {
  if (IsOwnFile(Hidden(kPreviousSuffix))) {
    const std::string content = stele::ContentOf(Hidden(kPreviousSuffix));
    STELE_TRY_ASSIGN(const fs::path staged, Stage(content));
    absl::Status installed = Install(staged, content);
    unlink(staged.c_str());
    if (!installed.ok()) return installed;
  } else if (IsOwnFile(Hidden(kAbsentSuffix)) && unlink(path_.c_str()) != 0 && errno != ENOENT) {
    return WriteFailure(path_, errno);
  }
  DropPrevious();
  return absl::OkStatus();
}

void OutputFile::DropPrevious() const {
  for (const char* suffix : {kPreviousSuffix, kAbsentSuffix}) {
    if (unlink(Hidden(suffix).c_str()) == 0) SyncParent(Hidden(suffix));
  }
}

absl::Status OutputFile::MarkReloadDue() const {
  const fs::path marker = Hidden(kReloadSuffix);
  const Descriptor file(
      open(marker.c_str(), O_WRONLY | O_CREAT | O_NOFOLLOW | O_CLOEXEC, S_IRUSR | S_IWUSR));
  return file ? absl::OkStatus() : WriteFailure(marker, errno);
}

bool OutputFile::IsReloadDue() const {
  return access(Hidden(kReloadSuffix).c_str(), F_OK) == 0 ||
         (is_in_place_ &&
          stele::ContentOf(Hidden(kLoadedSuffix)) != Sha256Of(stele::ContentOf(path_)));
}

void OutputFile::ClearReloadDue() const {
  // A failure here only causes another reload.
  std::string draft = Hidden("XXXXXX").string();
  if (is_in_place_ && WriteDraft(&draft, Sha256Of(stele::ContentOf(path_)), FileOptions()) &&
      std::rename(draft.c_str(), Hidden(kLoadedSuffix).c_str()) != 0) {
    unlink(draft.c_str());
  }
  unlink(Hidden(kReloadSuffix).c_str());
}

fs::path OutputFile::Hidden(const std::string& suffix) const {
  if (is_in_place_ && access(path_.parent_path().c_str(), W_OK) != 0) {
    std::error_code ignored;
    return fs::temp_directory_path(ignored) /
           absl::StrCat(".stele-", absl::Hex(fs::hash_value(path_)), "-", suffix);
  }
  return path_.parent_path() / absl::StrCat(".", path_.filename().string(), ".stele-", suffix);
}

}  // namespace stele::delivery
