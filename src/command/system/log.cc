#include "src/command/system/log.h"

#include <cstdio>

#include "absl/time/clock.h"
#include "src/base/text/printable.h"

namespace stele {
namespace {

void LogLine(const char* level, const std::string& message) {
  const std::string time =
      absl::FormatTime("%Y-%m-%dT%H:%M:%E3SZ", absl::Now(), absl::UTCTimeZone());
  std::fprintf(stderr, "%s %s %s\n", time.c_str(), level, text::Printable(message).c_str());
}

}  // namespace

void LogInfo(const std::string& message) { LogLine("info", message); }
void LogWarning(const std::string& message) { LogLine("warn", message); }

}  // namespace stele
