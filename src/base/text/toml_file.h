// TOML 1.0, read by toml++. Pure.
#pragma once

#include <string>

#include "src/base/text/report.h"
#include "src/base/text/yaml_tree.h"

namespace stele::text {

// Always a map. Numbers are decimal, and times are as in RFC 3339. No message quotes a value.
Node ParseToml(const std::string& text, const std::string& file, Report& report);

}  // namespace stele::text
