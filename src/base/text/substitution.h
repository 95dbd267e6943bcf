// Compose's variable substitution: `$NAME`, `${NAME}`, `$$`, and `${NAME-word}` with the operators
// `-`, `+` and `?`, each with or without a colon.
#pragma once

#include <string>
#include <string_view>

#include "src/base/text/report.h"
#include "src/base/text/strings.h"

namespace stele::text {

// An entry of this name in `variables` gives the value of those that are not set.
inline constexpr char kUnsetVariables[] = "";

// Values of variables are not substituted again. Problems go to `report`. A variable without a
// value or a default is an error.
std::string Substitute(std::string_view text, const StringMap& variables, const Location& where,
                       Report& report);

}  // namespace stele::text
