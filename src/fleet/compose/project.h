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
  // Where each relative mount was read, by service and target. The readers of services fill it.
  mutable std::map<std::pair<std::string, std::string>, Setting> relative_paths = {};
};

}  // namespace stele::fleet::compose
