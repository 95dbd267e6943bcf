// JSON files, read by nlohmann/json. Pure.
#pragma once

#include <string>

#include "src/base/text/report.h"
#include "src/base/text/yaml_tree.h"

namespace stele::text {

// Comments are allowed, and numbers stay as they were typed. The nodes have no line numbers. No
// message quotes a value.
Node ParseJsonFile(const std::string& text, const std::string& file, Report& report);

}  // namespace stele::text
