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
#include "src/fleet/system/files.h"
#include "src/text/printable.h"

namespace stele::delivery {
namespace {

namespace fs = std::filesystem;

constexpr mode_t kModeBits = 07777;
constexpr char kReloadSuffix[] = "reload";

absl::Status WriteFailure(const fs::path& path, int error) {
  return absl::UnknownError(absl::StrCat("cannot write ", text::Printable(path.string()), ": ",
                                         std::generic_category().message(error)));
}

bool WriteAll(int file, std::string_view rest) {
  while (!rest.empty()) {
    const ssize_t written = write(file, rest.data(), rest.size());
    if (written < 0) return false;
    rest.remove_prefix(static_cast<std::size_t>(written));
  }
  return true;
}

absl::Status SyncDirectoryOf(const fs::path& path) {
  const int directory = open(path.parent_path().c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
  const int error = directory < 0 || fsync(directory) != 0 ? errno : 0;
  if (directory >= 0) close(directory);
  return error == 0 ? absl::OkStatus() : WriteFailure(path, error);
}

}  // namespace

absl::StatusOr<OutputFile> OutputFile::At(const std::string& path, std::optional<mode_t> mode) {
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
  return OutputFile(resolved, mode);
}

bool OutputFile::Holds(const std::string& content) const {
  struct stat file = {};
  return stat(path_.c_str(), &file) == 0 && (!mode_ || mode_ == (file.st_mode & kModeBits)) &&
         std::cmp_equal(file.st_size, content.size()) && fleet::ContentOf(path_) == content;
}

absl::StatusOr<fs::path> OutputFile::Stage(const std::string& content) const {
  struct stat old = {};
  const bool exists = stat(path_.c_str(), &old) == 0;
  std::string staged = Hidden("XXXXXX").string();
  const int file = mkostemp(staged.data(), O_CLOEXEC);
  if (file < 0) return WriteFailure(path_, errno);
  const bool is_written =
      (!exists || fchown(file, old.st_uid, old.st_gid) == 0) &&
      fchmod(file, mode_.value_or(exists ? old.st_mode & kModeBits : S_IRUSR | S_IWUSR)) == 0 &&
      WriteAll(file, content) && fsync(file) == 0;
  const int error = errno;
  close(file);
  if (is_written) return fs::path(staged);
  unlink(staged.c_str());
  return WriteFailure(path_, error);
}

absl::Status OutputFile::Install(const fs::path& staged) const {
  if (std::rename(staged.c_str(), path_.c_str()) != 0) return WriteFailure(path_, errno);
  return SyncDirectoryOf(path_);
}

absl::Status OutputFile::MarkReloadDue() const {
  const fs::path marker = Hidden(kReloadSuffix);
  const int file =
      open(marker.c_str(), O_WRONLY | O_CREAT | O_NOFOLLOW | O_CLOEXEC, S_IRUSR | S_IWUSR);
  if (file < 0) return WriteFailure(marker, errno);
  close(file);
  return absl::OkStatus();
}

bool OutputFile::IsReloadDue() const { return access(Hidden(kReloadSuffix).c_str(), F_OK) == 0; }

void OutputFile::ClearReloadDue() const { unlink(Hidden(kReloadSuffix).c_str()); }

fs::path OutputFile::Hidden(const std::string& suffix) const {
  return path_.parent_path() / absl::StrCat(".", path_.filename().string(), ".stele-", suffix);
}

}  // namespace stele::delivery
