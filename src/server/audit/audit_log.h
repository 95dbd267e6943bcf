// The audit log: JSON lines in a file of its own, written by a thread of its own, so that no
// request waits for the disk. Lines that come faster than the disk takes them, or that it refuses,
// are lost; how many is counted, and the log of the daemon says so.
//
// A file that was renamed or removed is made anew within a second: nobody need be told.
#pragma once

#include <sys/types.h>

#include <atomic>
#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "src/server/metrics/meter.h"
#include "src/server/runtime/clock.h"
#include "src/server/runtime/mailbox.h"
#include "src/server/runtime/pump.h"

namespace stele::server {

class AuditLog final : public Pump {
 public:
  static constexpr std::size_t kLinesWaitingMax = 65'536;

  // The error is one line that names the file. `clock` outlives this.
  static absl::StatusOr<std::unique_ptr<AuditLog>> Open(const std::string& path,
                                                        const Clock* clock);
  ~AuditLog() override;
  AuditLog(const AuditLog&) = delete;
  AuditLog& operator=(const AuditLog&) = delete;

  void set_wake(Wake wake) { lines_.set_wake(std::move(wake)); }
  // Adds a line, given without its end. Any thread.
  void Note(std::string line);
  std::uint64_t lost() const { return lost_.value(); }

  bool RunOnce() override;

 private:
  AuditLog(std::string path, int fd, const Clock* clock);
  void FollowName();
  void Lose(std::size_t lines, const std::string& why);

  const std::string path_;
  const Clock* const clock_;
  int fd_;
  absl::Duration name_checked_at_;
  bool losing_ = false;
  std::atomic<std::size_t> waiting_{0};
  Mailbox<std::string> lines_;
  std::vector<std::string> batch_;
  Counter lost_;
};

}  // namespace stele::server
