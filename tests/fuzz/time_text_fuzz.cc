// Durations and times of Stele's own commands.
#include <optional>
#include <string>

#include "absl/strings/ascii.h"
#include "src/base/text/time_text.h"
#include "src/raft/check.h"
#include "tests/fuzz/fuzz_target.h"

namespace stele::text {
namespace {

void Run(std::string_view input) {
  const std::string text(input);
  const absl::Time now = absl::FromUnixSeconds(1'798'120'800);
  const absl::TimeZone zone = absl::FixedTimeZone(3600);
  const std::optional<absl::Time> time = ParseTime(text, now, zone);
  if (const absl::StatusOr<absl::Duration> duration = ParseDuration(text); duration.ok()) {
    STELE_CHECK(*duration >= absl::ZeroDuration() && *duration < absl::InfiniteDuration());
    STELE_CHECK(ParseDuration(absl::AsciiStrToUpper(text)) == duration);
    // What one command takes as a duration, another takes as a time ago.
    STELE_CHECK(time == now - *duration);
    if (*duration < absl::Hours(24) * 365 * 1000) {
      STELE_CHECK(ParseDuration(absl::FormatDuration(*duration)) == duration);
    }
  }
  if (!time || *time < absl::UnixEpoch() || *time > now + absl::Hours(24) * 365 * 1000) return;
  const std::optional<absl::Time> shown =
      ParseTime(TimeText(*time, zone), now, absl::UTCTimeZone());
  STELE_CHECK(shown && absl::ToUnixSeconds(*shown) == absl::ToUnixSeconds(*time));
}

const fuzz::Registration kTarget("time_text", Run);

}  // namespace
}  // namespace stele::text
