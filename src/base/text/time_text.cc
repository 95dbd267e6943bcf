#include "src/base/text/time_text.h"

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <cstdlib>
#include <ctime>
#include <limits>
#include <span>
#include <string_view>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/strip.h"
#include "absl/time/civil_time.h"
#include "src/base/text/printable.h"

namespace stele::text {
namespace {

struct DurationUnit {
  std::string_view names;  // each between two spaces
  const char* symbol;      // as Abseil knows it
  int factor = 1;
};

// Go's units come first.
constexpr std::size_t kGoUnits = 6;
constexpr std::array<DurationUnit, 11> kDurationUnits = {{{" ns ", "ns"},
                                                          {" us \u00b5s \u03bcs ", "us"},
                                                          {" ms ", "ms"},
                                                          {" s ", "s"},
                                                          {" m ", "m"},
                                                          {" h ", "h"},
                                                          {" sec secs second seconds ", "s"},
                                                          {" min mins minute minutes ", "m"},
                                                          {" hr hrs hour hours ", "h"},
                                                          {" d day days ", "h", 24},
                                                          {" w week weeks ", "h", 7 * 24}}};

// `text` has no sign. The error is what Go puts before the word "duration".
absl::StatusOr<absl::Duration> SumOfUnits(std::string_view text,
                                          std::span<const DurationUnit> units) {
  constexpr std::string_view kNumber = "0123456789.";
  if (text == "0") return absl::ZeroDuration();
  absl::Duration sum;
  do {
    const std::size_t unit_at = std::min(text.find_first_not_of(kNumber), text.size());
    const std::size_t end = std::min(text.find_first_of(kNumber, unit_at), text.size());
    const std::string name(text.substr(unit_at, end - unit_at));
    if (unit_at == 0) return absl::InvalidArgumentError("invalid");
    if (name.empty()) return absl::InvalidArgumentError("missing unit in");
    const auto unit = std::ranges::find_if(
        units, [&name](const auto& each) { return each.names.contains(" " + name + " "); });
    if (unit == units.end()) {
      return absl::InvalidArgumentError("unknown unit " + Quoted(name) + " in");
    }
    absl::Duration part;
    if (!absl::ParseDuration(std::string(text.substr(0, unit_at)) + unit->symbol, &part)) {
      return absl::InvalidArgumentError("invalid");
    }
    sum += part * unit->factor;
    text.remove_prefix(end);
  } while (!text.empty());
  return sum;
}

std::optional<absl::Time> ParseDateAndTime(std::string text, absl::TimeZone zone) {
  constexpr std::size_t kDateLength = 10;
  if (text.size() < kDateLength || text[4] != '-') return std::nullopt;
  if (text.size() > kDateLength && text[kDateLength] == 'T') text[kDateLength] = ' ';
  absl::StrReplaceAll({{" UTC", "Z"}}, &text);
  absl::Time time;
  for (const char* format : {"%Y-%m-%d %H:%M:%E*S", "%Y-%m-%d %H:%M:%E*S %Ez"}) {
    if (!absl::ParseTime(format, text, zone, &time, nullptr)) continue;
    // History is shown in whole seconds, and such a time should include what is shown with it.
    return absl::StrContains(text, '.') ? time : time + absl::Milliseconds(999);
  }
  for (const char* format : {"%Y-%m-%d %H:%M", "%Y-%m-%d %H:%M %Ez", "%Y-%m-%d"}) {
    if (absl::ParseTime(format, text, zone, &time, nullptr)) return time;
  }
  return std::nullopt;
}

std::optional<absl::Time> ParseTimeOfDay(const std::string& text, absl::Time now,
                                         absl::TimeZone zone) {
  const absl::CivilDay today = absl::ToCivilDay(now, zone);
  for (const absl::CivilDay day : {today, today - 1}) {
    const std::optional<absl::Time> time =
        ParseDateAndTime(absl::StrCat(absl::FormatCivilTime(day), " ", text), zone);
    if (!time || *time <= now + absl::Seconds(1)) return time;
  }
  return std::nullopt;
}

}  // namespace

absl::StatusOr<absl::Duration> ParseDuration(const std::string& text) {
  std::string compact = absl::AsciiStrToLower(absl::StripAsciiWhitespace(text));
  absl::StrReplaceAll({{" ", ""}, {"\u00a0", ""}}, &compact);
  if (compact.starts_with('+')) compact.erase(0, 1);
  const absl::StatusOr<absl::Duration> sum = SumOfUnits(compact, kDurationUnits);
  if (sum.ok() && *sum != absl::InfiniteDuration()) return sum;
  return absl::InvalidArgumentError(
      absl::StrCat(Quoted(text), " is not a duration with a unit, such as 30s, 1h30m or 2d"));
}

absl::StatusOr<absl::Duration> ParseGoDuration(std::string_view text) {
  const bool is_negative = text.starts_with('-');
  absl::StatusOr<absl::Duration> sum =
      SumOfUnits(text.substr(is_negative || text.starts_with('+') ? 1 : 0),
                 std::span(kDurationUnits).first(kGoUnits));
  if (sum.ok() && *sum > absl::Nanoseconds(std::numeric_limits<std::int64_t>::max())) {
    sum = absl::OutOfRangeError("invalid");
  }
  if (sum.ok()) return absl::Trunc(is_negative ? -*sum : *sum, absl::Nanoseconds(1));
  return absl::Status(sum.status().code(),
                      absl::StrCat("time: ", sum.status().message(), " duration ", Quoted(text)));
}

std::optional<absl::Time> ParseTime(const std::string& text, absl::Time now, absl::TimeZone zone) {
  const std::string bare(absl::StripAsciiWhitespace(text));
  const std::string lower = absl::AsciiStrToLower(bare);
  if (lower == "now") return now;
  if (lower == "yesterday") return now - absl::Hours(24);
  if (const std::string day = "yesterday "; lower.starts_with(day)) {
    const std::string date = absl::FormatCivilTime(absl::ToCivilDay(now, zone) - 1);
    return ParseDateAndTime(absl::StrCat(date, " ", bare.substr(day.size())), zone);
  }
  if (std::uint32_t seconds = 0; bare.starts_with('@')) {
    if (absl::SimpleAtoi(bare.substr(1), &seconds)) return absl::FromUnixSeconds(seconds);
    return std::nullopt;
  }
  const absl::StatusOr<absl::Duration> ago =
      ParseDuration(std::string(absl::StripPrefix(absl::StripSuffix(lower, " ago"), "-")));
  if (ago.ok()) return now - *ago;
  if (const std::optional<absl::Time> time = ParseDateAndTime(bare, zone)) return time;
  return absl::StrContains(bare, ':') ? ParseTimeOfDay(bare, now, zone) : std::nullopt;
}

absl::TimeZone LocalZone() {
  static const absl::TimeZone kZone = [] {
    const char* const name = std::getenv("TZ");  // NOLINT(concurrency-mt-unsafe): nothing sets it
    absl::TimeZone zone;
    if (name == nullptr || absl::LoadTimeZone(name + (*name == ':' ? 1 : 0), &zone)) {
      return absl::LocalTimeZone();
    }
    // No zone file has that name, so the C library interprets it. Abseil's own "libc:localtime" is
    // an hour off when it converts a local time.
    const std::time_t now = std::time(nullptr);
    std::tm local = {};
    if (localtime_r(&now, &local) == nullptr) return absl::UTCTimeZone();
    return absl::FixedTimeZone(static_cast<int>(local.tm_gmtoff));
  }();
  return kZone;
}

std::string TimeText(absl::Time time, absl::TimeZone zone, bool with_offset) {
  return absl::FormatTime(with_offset ? "%Y-%m-%d %H:%M:%S%Ez" : "%Y-%m-%d %H:%M:%S", time, zone);
}

}  // namespace stele::text
