// toml++ takes Unicode's spaces for white space, which TOML does not, and its test for them has
// undefined behaviour for many letters. This keeps all but ASCII away from that test. Pure.
#pragma once

#include <string>

#include "src/base/text/report.h"

namespace stele::text {

// The same document, line for line. A character after a line-ending backslash becomes an escape.
// Outside strings and comments, a character beyond ASCII is an error.
std::string WithPlainTomlSpaces(const std::string& text, const std::string& file, Report& report);

}  // namespace stele::text
