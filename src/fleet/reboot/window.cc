#include "src/fleet/reboot/window.h"

#include <algorithm>
#include <array>
#include <optional>

#include "absl/strings/ascii.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "src/fleet/model/text.h"

namespace stele::fleet::reboot {
namespace {

constexpr size_t kDays = 7;
constexpr size_t kDayMinutes = 24 * 60;
constexpr size_t kWeekMinutes = kDays * kDayMinutes;

std::optional<size_t> DayNamed(const std::string& text) {
  constexpr std::array<std::string_view, kDays> kNames = {
      "monday", "tuesday", "wednesday", "thursday", "friday", "saturday", "sunday"};
  const std::string name = absl::AsciiStrToLower(absl::StripAsciiWhitespace(text));
  for (size_t day = 0; day < kDays; ++day) {
    if (name.size() >= 3 && kNames[day].starts_with(name)) return day;
  }
  return std::nullopt;
}

// Empty if `text` is invalid.
std::vector<size_t> DaysIn(const std::string& text) {
  std::vector<size_t> days;
  for (const absl::string_view range : absl::StrSplit(text, ',')) {
    const Strings ends = absl::StrSplit(range, absl::MaxSplits('-', 1));
    const std::optional<size_t> first = DayNamed(ends.front());
    const std::optional<size_t> last = DayNamed(ends.back());
    if (!first || !last) return {};
    days.push_back(*first);
    while (days.back() != *last) days.push_back((days.back() + 1) % kDays);
  }
  return days;
}

std::optional<size_t> MinuteOfDay(const std::string& text) {
  const Strings parts = absl::StrSplit(text, ':');
  size_t hour = 0;
  size_t minute = 0;
  if (parts.size() != 2 || !absl::SimpleAtoi(parts[0], &hour) ||
      !absl::SimpleAtoi(parts[1], &minute) || hour > 24 || minute > (hour == 24 ? 0UZ : 59UZ)) {
    return std::nullopt;
  }
  return hour * 60 + minute;
}

bool MarkWindow(const std::string& text, std::vector<bool>& open) {
  const size_t digit = text.find_first_of("0123456789");
  if (digit == std::string::npos) return false;
  const std::vector<size_t> days = DaysIn(digit == 0 ? "mon-sun" : text.substr(0, digit));
  const Strings times = absl::StrSplit(text.substr(digit), absl::MaxSplits('-', 1));
  const std::optional<size_t> start = MinuteOfDay(times.front());
  const std::optional<size_t> end = MinuteOfDay(times.back());
  if (days.empty() || !start || !end || start == end || start == kDayMinutes) return false;
  const size_t last = *end > *start ? *end : *end + kDayMinutes;
  for (const size_t day : days) {
    for (size_t minute = *start; minute < last; ++minute) {
      open[(day * kDayMinutes + minute) % kWeekMinutes] = true;
    }
  }
  return true;
}

// Abseil would also take paths and `localtime`, which differ between hosts.
bool IsZoneName(const std::string& name) {
  return !name.empty() && absl::ascii_isupper(static_cast<unsigned char>(name[0])) &&
         std::ranges::all_of(name, [](unsigned char c) {
           return absl::ascii_isalnum(c) || c == '/' || c == '_' || c == '-' || c == '+';
         });
}

}  // namespace

absl::StatusOr<Schedule> Schedule::Parse(const Strings& windows, const std::string& time_zone) {
  Schedule schedule;
  if (!IsZoneName(time_zone) || !absl::LoadTimeZone(time_zone, &schedule.zone_)) {
    return absl::InvalidArgumentError(
        absl::StrCat("time zone ", Quoted(time_zone),
                     " is unknown; use a name such as Europe/Berlin, and install tzdata"));
  }
  schedule.open_.assign(kWeekMinutes, windows.empty());
  for (const std::string& window : windows) {
    if (MarkWindow(window, schedule.open_)) continue;
    return absl::InvalidArgumentError(absl::StrCat(
        Quoted(window), R"( is not a window such as "03:00-05:00" or "Mon-Fri 22:00-02:00")"));
  }
  return schedule;
}

bool Schedule::IsOpen(absl::Time time) const {
  const absl::CivilMinute monday(2024, 1, 1, 0, 0);
  constexpr auto kWeek = static_cast<int64_t>(kWeekMinutes);
  const int64_t minutes = absl::ToCivilMinute(time, zone_) - monday;
  return open_[static_cast<size_t>((minutes % kWeek + kWeek) % kWeek)];
}

std::string Schedule::NextOpening(absl::Time now) const {
  // Two weeks, because a change to daylight saving time can skip a window.
  for (size_t i = 0; i < 2 * kWeekMinutes && !IsOpen(now); ++i) now += absl::Minutes(1);
  return absl::FormatTime("%a %Y-%m-%d %H:%M %Z", now, zone_);
}

}  // namespace stele::fleet::reboot
