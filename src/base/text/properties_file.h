// Parses Java's `.properties` files.
#pragma once

#include <string>
#include <string_view>

#include "src/base/text/report.h"
#include "src/base/text/strings.h"

namespace stele::text {

// `content` is UTF-8 with LF line ends. As in Java, the last of two equal names counts. Messages
// never show a value.
StringMap ParseProperties(std::string_view content, const std::string& file, Report& report);

}  // namespace stele::text
