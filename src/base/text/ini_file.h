// INI files, in a dialect that the caller names. Pure.
#pragma once

#include <string>

#include "src/base/text/ini_dialect.h"
#include "src/base/text/report.h"
#include "src/base/text/yaml_tree.h"

namespace stele::text {

// A map from `section/name` to the value, or to a list if the name collects several. Includes and
// placeholders are kept as settings and text. Stops at the first error, which quotes nothing.
Node ParseIni(const std::string& text, const std::string& file, const IniDialect& dialect,
              Report& report);

}  // namespace stele::text
