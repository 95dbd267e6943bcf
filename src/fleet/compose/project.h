// What the services of a Compose project have in common.
#pragma once

#include <filesystem>
#include <map>
#include <string>

#include "src/fleet/compose/setting.h"

namespace stele::fleet::compose {

using Definitions = std::map<std::string, Setting>;

struct Project {
  std::string name;
  std::filesystem::path directory;  // absolute
  // The entries of the top-level keys.
  Definitions volumes = {};
  Definitions networks = {};
  Definitions secrets = {};
  Definitions configs = {};
};

}  // namespace stele::fleet::compose
