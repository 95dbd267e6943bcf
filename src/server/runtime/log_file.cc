#include "src/server/runtime/log_file.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <cstdio>
#include <system_error>
#include <utility>

#include "absl/time/clock.h"
#include "fmt/format.h"
#include "src/base/file_replacement.h"

namespace stele::server {
namespace {

constexpr mode_t kOwnerOnly = 0600;

absl::StatusOr<int> OpenToAppend(const std::string& path) {
  const int fd = ::open(path.c_str(), O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, kOwnerOnly);
  if (fd >= 0) return fd;
  return absl::FailedPreconditionError(
      fmt::format("cannot open {}: {}", path, std::generic_category().message(errno)));
}

}  // namespace

absl::StatusOr<std::shared_ptr<LogFile>> LogFile::Open(const std::string& path) {
  absl::StatusOr<int> fd = OpenToAppend(path);
  if (!fd.ok()) return fd.status();
  return std::shared_ptr<LogFile>(new LogFile(path, *fd));
}

LogFile::~LogFile() { ::close(fd_); }

absl::Status LogFile::Reopen() {
  absl::StatusOr<int> fd = OpenToAppend(path_);
  if (!fd.ok()) return fd.status();
  const std::lock_guard<std::mutex> lock(mutex_);
  ::close(std::exchange(fd_, *fd));
  return absl::OkStatus();
}

void LogFile::EnableRotation(const LogRotation& rotation) {
  const std::lock_guard<std::mutex> lock(mutex_);
  rotation_ = rotation;
}

// After a failure, the lines go on in the file that is open.
void LogFile::RotateIfFull(const LogRotation& rotation, std::int64_t more_bytes) {
  struct stat file = {};
  // A link such as /dev/stderr must keep its name.
  if (::lstat(path_.c_str(), &file) != 0 || !S_ISREG(file.st_mode) ||
      file.st_size + more_bytes <= rotation.file_bytes_max) {
    return;
  }
  const absl::Time now = absl::Now();
  const std::string rotated = RotatedLogPath(path_, rotation, now);
  if (::access(rotated.c_str(), F_OK) == 0 || std::rename(path_.c_str(), rotated.c_str()) != 0) {
    return;
  }
  const absl::StatusOr<int> fd = OpenToAppend(path_);
  if (!fd.ok()) {
    std::rename(rotated.c_str(), path_.c_str());
    return;
  }
  // A log collector must be able to read the new file too.
  EnsureOwner(*fd, {file.st_uid, file.st_gid});
  ::fchmod(*fd, file.st_mode & ACCESSPERMS);
  ::close(std::exchange(fd_, *fd));
  TidyRotatedLogs(path_, rotation, now);
}

// A line is one write, so that several processes can share a file. What a full disk cuts off is
// lost: the daemon does not wait for its log.
void LogFile::sink_it_(const spdlog::details::log_msg& message) {
  spdlog::memory_buf_t line;
  formatter_->format(message, line);
  if (rotation_) RotateIfFull(*rotation_, std::ssize(line));
  [[maybe_unused]] const ssize_t written = ::write(fd_, line.data(), line.size());
}

}  // namespace stele::server
