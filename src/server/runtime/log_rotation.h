// Rotated log files, with the settings and file names of etcd's --enable-log-rotation.
#pragma once

#include <cstdint>
#include <filesystem>
#include <string>

#include "absl/status/statusor.h"
#include "absl/time/time.h"

namespace stele::server {

struct LogRotation {
  std::int64_t file_bytes_max = std::int64_t{100} << 20U;
  std::int64_t days_max = 0;     // 0: no limit
  std::int64_t backups_max = 0;  // 0: no limit
  absl::TimeZone zone = absl::UTCTimeZone();
  bool compresses = false;
};

// Reads the value of --log-rotation-config-json.
absl::StatusOr<LogRotation> ParseLogRotation(const std::string& json);

// etcd.log becomes etcd-2026-12-24T14-00-00.000.log.
std::filesystem::path RotatedLogPath(const std::filesystem::path& log, const LogRotation& rotation,
                                     absl::Time now);

// Removes the rotated files of `log` that exceed the limits, and compresses the others if that is
// asked for. What fails is left for the next call.
void TidyRotatedLogs(const std::filesystem::path& log, const LogRotation& rotation, absl::Time now);

}  // namespace stele::server
