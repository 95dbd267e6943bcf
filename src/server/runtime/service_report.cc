#include "src/server/runtime/service_report.h"

#include <unistd.h>

#include <algorithm>
#include <cstdint>
#include <cstdlib>
#include <utility>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"

namespace stele::server {
namespace {

constexpr absl::Duration kStatusInterval = absl::Seconds(5);
constexpr absl::Duration kStartInterval = absl::Seconds(1);
constexpr absl::Duration kStartExtension = absl::Seconds(30);

std::int64_t NumberIn(const char* variable) {
  const char* text = std::getenv(variable);
  std::int64_t number = 0;
  return text != nullptr && absl::SimpleAtoi(text, &number) ? number : 0;
}

}  // namespace

absl::Duration WatchdogTimeout() {
  const std::int64_t microseconds = NumberIn("WATCHDOG_USEC");
  const std::int64_t pid = NumberIn("WATCHDOG_PID");
  if (microseconds <= 0 || (pid != 0 && pid != getpid())) return absl::InfiniteDuration();
  return absl::Microseconds(microseconds);
}

// Two turns lie between two signs of life at most when the rooms answer at once.
ServiceReport::ServiceReport(absl::Duration watchdog_timeout, Surroundings surroundings)
    : watched_(watchdog_timeout != absl::InfiniteDuration()),
      interval_(std::min(watchdog_timeout / 4, kStatusInterval)),
      around_(std::move(surroundings)),
      answered_(std::make_shared<std::atomic<bool>>(true)) {}

void ServiceReport::Turn() {
  std::string status = around_.status();
  if (status != status_) {
    status_ = std::move(status);
    around_.notify(absl::StrCat("STATUS=", status_));
  }
  if (!watched_ || !answered_->exchange(false)) return;
  around_.notify("WATCHDOG=1");
  around_.ask_rooms([answered = answered_] { *answered = true; });
}

StartReport::StartReport(const Clock* clock, NotifyFn notify)
    : clock_(clock), notify_(std::move(notify)) {}

void StartReport::Turn(std::string_view status, bool advances) {
  const absl::Duration now = clock_->Now();
  if (now < next_) return;
  next_ = now + kStartInterval;
  notify_("STATUS=" + std::string(status));
  notify_("WATCHDOG=1");
  if (advances) {
    notify_(absl::StrCat("EXTEND_TIMEOUT_USEC=", absl::ToInt64Microseconds(kStartExtension)));
  }
}

}  // namespace stele::server
