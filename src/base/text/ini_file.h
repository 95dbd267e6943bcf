// INI files, read by inih in the dialect of Python's configparser.
#pragma once

#include <string>

#include "src/base/text/report.h"
#include "src/base/text/yaml_tree.h"

namespace stele::text {

// A map of scalars that are named `section/name`. Warns where other dialects give another value.
// One thread at a time, because inih's options are global.
Node ParseIni(const std::string& text, const std::string& file, Report& report);

}  // namespace stele::text
