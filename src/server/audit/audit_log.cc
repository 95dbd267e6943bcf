#include "src/server/audit/audit_log.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <string_view>
#include <system_error>
#include <utility>

#include "fmt/format.h"
#include "spdlog/spdlog.h"

namespace stele::server {
namespace {

constexpr mode_t kOwnerOnly = 0600;
constexpr absl::Duration kNameCheckInterval = absl::Seconds(1);

absl::StatusOr<int> OpenToAppend(const std::string& path) {
  const int fd = ::open(path.c_str(), O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, kOwnerOnly);
  if (fd >= 0) return fd;
  return absl::FailedPreconditionError(
      fmt::format("cannot open {}: {}", path, std::generic_category().message(errno)));
}

// 0, or what is wrong.
int WriteAll(int fd, std::string_view bytes) {
  while (!bytes.empty()) {
    const ssize_t written = ::write(fd, bytes.data(), bytes.size());
    if (written < 0 && errno != EINTR) return errno;
    if (written > 0) bytes.remove_prefix(static_cast<std::size_t>(written));
  }
  return 0;
}

}  // namespace

absl::StatusOr<std::unique_ptr<AuditLog>> AuditLog::Open(const std::string& path,
                                                         const Clock* clock) {
  absl::StatusOr<int> fd = OpenToAppend(path);
  if (!fd.ok()) return fd.status();
  return std::unique_ptr<AuditLog>(new AuditLog(path, *fd, clock));
}

AuditLog::AuditLog(std::string path, int fd, const Clock* clock)
    : path_(std::move(path)), clock_(clock), fd_(fd), name_checked_at_(clock->Now()) {}

AuditLog::~AuditLog() {
  RunOnce();
  ::close(fd_);
}

void AuditLog::Note(std::string line) {
  if (waiting_.fetch_add(1, std::memory_order_relaxed) >= kLinesWaitingMax) {
    waiting_.fetch_sub(1, std::memory_order_relaxed);
    lost_.AddFromAny();
    return;
  }
  line += '\n';
  lines_.Post(std::move(line));
}

bool AuditLog::RunOnce() {
  lines_.TakeAll(&batch_);
  if (batch_.empty()) return false;
  waiting_.fetch_sub(batch_.size(), std::memory_order_relaxed);
  FollowName();
  std::string bytes;
  for (const std::string& line : batch_) bytes += line;
  const int error = WriteAll(fd_, bytes);
  if (error != 0) {
    Lose(batch_.size(), std::generic_category().message(error));
  } else {
    losing_ = false;
  }
  batch_.clear();
  return true;
}

// Goes on in the file that has the name now.
void AuditLog::FollowName() {
  const absl::Duration now = clock_->Now();
  if (now - name_checked_at_ < kNameCheckInterval) return;
  name_checked_at_ = now;
  struct stat named = {};
  struct stat open = {};
  const bool same = ::stat(path_.c_str(), &named) == 0 && ::fstat(fd_, &open) == 0 &&
                    named.st_ino == open.st_ino && named.st_dev == open.st_dev;
  if (same) return;
  absl::StatusOr<int> fd = OpenToAppend(path_);
  if (!fd.ok()) {
    spdlog::error("cannot reopen the audit log; still writing to the old file: {}",
                  std::string(fd.status().message()));
    return;
  }
  ::close(std::exchange(fd_, *fd));
}

void AuditLog::Lose(std::size_t lines, const std::string& why) {
  lost_.AddFromAny(lines);
  if (!std::exchange(losing_, true)) spdlog::error("the audit log is dropping lines: {}", why);
}

}  // namespace stele::server
