// Lists and maps of text.
#pragma once

#include <map>
#include <string>
#include <vector>

namespace stele::text {

using StringMap = std::map<std::string, std::string>;
using Strings = std::vector<std::string>;

}  // namespace stele::text
