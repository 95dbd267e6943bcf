// The fleet's records in the store: JSON objects (src/base/text/json_fields.h) with a format
// number.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "src/base/text/json_fields.h"
#include "src/fleet/model/job.h"

namespace stele::fleet {

using text::FromJson;
using text::Json;
using text::JsonText;
using text::ToJson;

// The latest. A record is written in the earliest format that can hold it.
inline constexpr int64_t kRecordFormat = 3;

// The object in `text`, if it has a format that this program reads.
absl::StatusOr<Json> ParseRecord(std::string_view text);

template <typename T>
std::string EncodeRecord(const T& record, int64_t format = 1) {
  Json object = ToJson(record);
  object["format"] = format;
  return JsonText(object);
}

template <typename T>
absl::StatusOr<T> DecodeRecord(std::string_view text) {
  const absl::StatusOr<Json> object = ParseRecord(text);
  if (!object.ok()) return object.status();
  T record = {};
  const std::string problem = FromJson(*object, record);
  if (!problem.empty()) return absl::InvalidArgumentError(problem.substr(1));
  return record;
}

}  // namespace stele::fleet
