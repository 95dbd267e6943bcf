#include "src/fleet/model/cron.h"

#include <algorithm>
#include <array>
#include <bitset>
#include <map>
#include <optional>

#include "absl/strings/ascii.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "src/fleet/model/text.h"

namespace stele::fleet {
namespace {

using CronValues = std::bitset<60>;

struct CronField {
  const char* what;
  size_t first;
  size_t last;
  const char* names = "";  // three letters each, from `first`
};

constexpr std::array<CronField, 5> kCronFields = {
    {{"minute", 0, 59},
     {"hour", 0, 23},
     {"day of the month", 1, 31},
     {"month", 1, 12, "janfebmaraprmayjunjulaugsepoctnovdec"},
     {"day of the week", 0, 7, "sunmontuewedthufrisat"}}};

std::optional<size_t> CronNumber(const std::string& text, const CronField& field) {
  const size_t named = text.size() == 3 ? std::string(field.names).find(text) : std::string::npos;
  if (named != std::string::npos && named % 3 == 0) return field.first + named / 3;
  size_t number = 0;
  if (!absl::SimpleAtoi(text, &number) || number < field.first || number > field.last) return {};
  return number;
}

std::optional<CronValues> ParseCronField(const std::string& text, const CronField& field) {
  CronValues values;
  for (const std::string& item : Strings(absl::StrSplit(absl::AsciiStrToLower(text), ','))) {
    const Strings halves = absl::StrSplit(item, absl::MaxSplits('/', 1));
    const Strings ends = absl::StrSplit(halves[0], absl::MaxSplits('-', 1));
    const bool is_all = halves[0] == "*";
    const bool is_open = is_all || (ends.size() == 1 && halves.size() == 2);
    const std::optional<size_t> low = is_all ? field.first : CronNumber(ends.front(), field);
    std::optional<size_t> high = is_open ? field.last : CronNumber(ends.back(), field);
    if (ends.size() == 2 && ends[1] == "sun" && high) high = field.last;
    const std::optional<size_t> step =
        halves.size() == 2 ? CronNumber(halves[1], {"", 1, field.last + 1}) : 1;
    if (!low || !high || !step || *high < *low) return std::nullopt;
    for (size_t value = *low; value <= *high; value += *step) values.set(value);
  }
  return values;
}

Strings CronWords(const std::string& schedule) {
  static const auto* const short_forms = new std::map<std::string, std::string>{
      {"@hourly", "0 * * * *"},  {"@daily", "0 0 * * *"},   {"@midnight", "0 0 * * *"},
      {"@weekly", "0 0 * * 0"},  {"@monthly", "0 0 1 * *"}, {"@yearly", "0 0 1 1 *"},
      {"@annually", "0 0 1 1 *"}};
  Strings words = absl::StrSplit(schedule, absl::ByAnyChar(" \t"), absl::SkipEmpty());
  if (words.empty() || !short_forms->contains(words.back())) return words;
  const Strings fields = absl::StrSplit(short_forms->at(words.back()), ' ');
  words.pop_back();
  words.insert(words.end(), fields.begin(), fields.end());
  return words;
}

// A time that a change of the clocks skips comes with that change. One that it repeats comes once,
// unless the schedule has every hour.
std::optional<absl::Time> FirstOnDay(absl::CivilDay day, const CronValues& hours,
                                     const CronValues& minutes, const absl::TimeZone& zone,
                                     absl::Time after) {
  std::optional<absl::Time> first;
  for (size_t minute = 0; minute < size_t{24} * 60; ++minute) {
    if (!hours[minute / 60] || !minutes[minute % 60]) continue;
    const auto info = zone.At(absl::CivilMinute(day) + static_cast<int64_t>(minute));
    absl::Time time = info.kind == absl::TimeZone::TimeInfo::SKIPPED ? info.trans : info.pre;
    if (time <= after && hours.count() == 24 && info.kind == absl::TimeZone::TimeInfo::REPEATED) {
      time = info.post;
    }
    if (time > after) first = std::min(time, first.value_or(time));
  }
  return first;
}

}  // namespace

absl::StatusOr<absl::Time> NextRun(const std::string& schedule, absl::Time time) {
  const auto refuse = [&schedule](const std::string& why) {
    return absl::InvalidArgumentError(absl::StrCat("schedule ", Quoted(schedule), " ", why));
  };
  Strings words = CronWords(schedule);
  absl::TimeZone zone = absl::UTCTimeZone();
  if (!words.empty() && (words[0].starts_with("CRON_TZ=") || words[0].starts_with("TZ="))) {
    const std::string name = words[0].substr(words[0].find('=') + 1);
    if (name.empty() || !absl::ascii_isupper(static_cast<unsigned char>(name[0])) ||
        name.find_first_of(".:") != std::string::npos || !absl::LoadTimeZone(name, &zone)) {
      return refuse("has an unknown time zone; write it like Europe/Berlin, and install tzdata");
    }
    words.erase(words.begin());
  }
  if (words.size() != kCronFields.size()) {
    return refuse("must have five fields, such as `30 3 * * *`, or be @hourly, @daily or @weekly");
  }
  std::array<CronValues, kCronFields.size()> values;
  for (size_t i = 0; i < words.size(); ++i) {
    const CronField& field = kCronFields[i];
    const std::optional<CronValues> parsed = ParseCronField(words[i], field);
    if (!parsed) {
      return refuse(
          absl::StrCat("needs a ", field.what, " from ", field.first, " to ", field.last));
    }
    values[i] = *parsed;
  }
  const auto& [minutes, hours, days, months, weekdays] = values;
  const bool takes_either = !words[2].starts_with('*') && !words[4].starts_with('*');
  const absl::CivilDay today = absl::ToCivilDay(time, zone);
  constexpr int kDaysToLeapDay = 8 * 366;
  for (absl::CivilDay day = today; day <= today + kDaysToLeapDay; ++day) {
    const size_t weekday = static_cast<size_t>(absl::GetWeekday(day)) + 1;  // Sunday is 7
    const bool has_weekday = weekdays[weekday] || weekdays[weekday % 7];
    const bool has_day = days[static_cast<size_t>(day.day())];
    if (!months[static_cast<size_t>(day.month())]) continue;
    if (takes_either ? !has_day && !has_weekday : !has_day || !has_weekday) continue;
    if (const auto first = FirstOnDay(day, hours, minutes, zone, time)) return *first;
  }
  return refuse("names a day that never comes");
}

}  // namespace stele::fleet
