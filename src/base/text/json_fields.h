// Converts between records and JSON. A record type lists its fields once, for both directions:
//
//   template <typename Visitor> void Fields(Visitor& field, Drain& drain) {
//     field("reason", drain.reason);
//   }
//
// An enum lists its names in order, in a function `Strings NamesOf(Enum)`. Fields that have their
// default value are left out, and unknown fields are ignored.
#pragma once

#include <algorithm>
#include <cstdint>
#include <nlohmann/json.hpp>
#include <optional>
#include <string>
#include <type_traits>
#include <vector>

#include "absl/time/time.h"
#include "src/base/text/strings.h"

namespace stele::text {

using Json = nlohmann::json;

// Bytes that are not UTF-8 become U+FFFD.
std::string JsonText(const Json& json, int indent = -1);

// Each FromJson returns what is wrong, as `: must be a string` or `.ports[0].host: must be...`, or
// an empty string.
Json ToJson(bool value);
Json ToJson(int64_t value);
Json ToJson(const std::string& value);
Json ToJson(absl::Duration value);
Json ToJson(absl::Time value);
Json ToJson(const StringMap& value);
std::string FromJson(const Json& json, bool& value);
std::string FromJson(const Json& json, int64_t& value);
std::string FromJson(const Json& json, std::string& value);
std::string FromJson(const Json& json, absl::Duration& value);
std::string FromJson(const Json& json, absl::Time& value);
std::string FromJson(const Json& json, StringMap& value);

template <typename T>
Json ToJson(const T& value);
template <typename T>
std::string FromJson(const Json& json, T& value);
template <typename T>
Json ToJson(const std::vector<T>& values);
template <typename T>
std::string FromJson(const Json& json, std::vector<T>& values);

template <typename T>
Json ToJson(const std::optional<T>& value) {
  return value ? ToJson(*value) : Json();
}

template <typename T>
std::string FromJson(const Json& json, std::optional<T>& value) {
  value = T();
  return FromJson(json, *value);
}

template <typename T>
Json ToJson(const std::vector<T>& values) {
  Json list = Json::array();
  for (const T& value : values) list.push_back(ToJson(value));
  return list;
}

template <typename T>
std::string FromJson(const Json& json, std::vector<T>& values) {
  if (!json.is_array()) return ": must be a list";
  values.resize(json.size());
  for (size_t i = 0; i < values.size(); ++i) {
    const std::string problem = FromJson(json[i], values[i]);
    if (!problem.empty()) return "[" + std::to_string(i) + "]" + problem;
  }
  return "";
}

template <typename T>
Json ToJson(const T& value) {
  if constexpr (std::is_enum_v<T>) {
    return NamesOf(value).at(static_cast<size_t>(value));
  } else {
    static T defaults = {};  // never changed
    std::vector<const void*> default_fields;
    auto collect = [&](const char*, auto& field) { default_fields.push_back(&field); };
    Fields(collect, defaults);
    Json object = Json::object();
    auto next = default_fields.begin();
    auto write = [&]<typename Field>(const char* name, const Field& field) {
      if (!(field == *static_cast<const Field*>(*next++))) object[name] = ToJson(field);
    };
    Fields(write, const_cast<T&>(value));
    return object;
  }
}

template <typename T>
std::string FromJson(const Json& json, T& value) {
  if constexpr (std::is_enum_v<T>) {
    const Strings names = NamesOf(value);
    const auto found = std::ranges::find(names, json.is_string() ? json.get<std::string>() : "");
    if (found == names.end()) return ": must be one of " + JsonText(names);
    value = static_cast<T>(found - names.begin());
    return "";
  } else {
    if (!json.is_object()) return ": must be an object";
    std::string problem;
    auto read = [&](const char* name, auto& field) {
      const auto found = json.find(name);
      if (!problem.empty() || found == json.end() || found->is_null()) return;
      problem = FromJson(*found, field);
      if (!problem.empty()) problem = std::string(".") + name + problem;
    };
    Fields(read, value);
    return problem;
  }
}

}  // namespace stele::text
