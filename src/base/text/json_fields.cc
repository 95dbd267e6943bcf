#include "src/base/text/json_fields.h"

#include <limits>

namespace stele::text {

std::string JsonText(const Json& json, int indent) {
  return json.dump(indent, ' ', false, Json::error_handler_t::replace);
}

Json ToJson(bool value) { return value; }
Json ToJson(int64_t value) { return value; }
Json ToJson(const std::string& value) { return value; }
Json ToJson(absl::Duration value) { return absl::FormatDuration(value); }
Json ToJson(const StringMap& value) { return value; }

Json ToJson(absl::Time value) {
  return absl::FormatTime("%Y-%m-%dT%H:%M:%E*SZ", value, absl::UTCTimeZone());
}

std::string FromJson(const Json& json, bool& value) {
  if (!json.is_boolean()) return ": must be true or false";
  value = json.get<bool>();
  return "";
}

std::string FromJson(const Json& json, int64_t& value) {
  constexpr auto kMax = static_cast<uint64_t>(std::numeric_limits<int64_t>::max());
  if (!json.is_number_unsigned() || json.get<uint64_t>() > kMax) {
    return ": must be a whole number, not negative";
  }
  value = json.get<int64_t>();
  return "";
}

std::string FromJson(const Json& json, std::string& value) {
  if (!json.is_string()) return ": must be a string";
  value = json.get<std::string>();
  return "";
}

std::string FromJson(const Json& json, absl::Duration& value) {
  const bool valid = json.is_string() && absl::ParseDuration(json.get<std::string>(), &value) &&
                     value >= absl::ZeroDuration() && value != absl::InfiniteDuration();
  return valid ? "" : R"(: must be a duration such as "1m30s")";
}

std::string FromJson(const Json& json, absl::Time& value) {
  const bool valid = json.is_string() &&
                     absl::ParseTime(absl::RFC3339_full, json.get<std::string>(), &value, nullptr);
  return valid ? "" : R"(: must be a time such as "2026-12-24T14:00:00Z")";
}

std::string FromJson(const Json& json, StringMap& value) {
  if (!json.is_object()) return ": must be an object";
  for (const auto& [name, text] : json.items()) {
    if (!text.is_string()) return ": must have strings as its values";
    value[name] = text.get<std::string>();
  }
  return "";
}

}  // namespace stele::text
