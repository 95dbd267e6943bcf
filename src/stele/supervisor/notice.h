// Lines on the standard error, which the supervised program shares. Control characters are escaped.
#pragma once

#include <cstdio>
#include <string>

#include "src/base/text/printable.h"

namespace stele::supervisor {

inline void PrintNotice(const std::string& line) {
  std::fprintf(stderr, "%s\n", text::Printable(line).c_str());
}

inline void Log(const std::string& message) { PrintNotice("stele: " + message); }

}  // namespace stele::supervisor
