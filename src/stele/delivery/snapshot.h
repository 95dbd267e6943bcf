// What a program's configuration is made from.
#pragma once

#include <cstdint>
#include <vector>

#include "src/fleet/discovery/service_record.h"
#include "src/text/words.h"

namespace stele::delivery {

// All of it is from one revision.
struct Snapshot {
  std::int64_t revision = 0;
  text::StringMap keys = {};  // by name, which is the key without the prefix
  std::vector<fleet::ServiceRecord> services = {};
};

}  // namespace stele::delivery
