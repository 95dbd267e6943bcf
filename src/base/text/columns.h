// Tables without borders.
#pragma once

#include <string>
#include <vector>

#include "src/base/text/strings.h"

namespace stele::text {

// Aligned columns. The first row is the heading. Control characters in cells are escaped.
std::string Columns(const std::vector<Strings>& rows);

}  // namespace stele::text
