#include "src/fleet/model/json_record.h"

#include "absl/strings/str_cat.h"

namespace stele::fleet {

absl::StatusOr<Json> ParseRecord(std::string_view text) {
  Json object = Json::parse(text, nullptr, /*allow_exceptions=*/false);
  if (!object.is_object()) return absl::InvalidArgumentError("not a JSON object");
  const auto format = object.find("format");
  if (format == object.end() || !format->is_number_unsigned()) {
    return absl::InvalidArgumentError(R"(it lacks "format": 1)");
  }
  if (*format < 1 || *format > kRecordFormat) {
    return absl::InvalidArgumentError(absl::StrCat("it has format ", format->get<uint64_t>(),
                                                   ", and this program reads formats 1 to ",
                                                   kRecordFormat, "; upgrade the program"));
  }
  return object;
}

}  // namespace stele::fleet
