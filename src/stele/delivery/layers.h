// How the keys of several prefixes combine.
#pragma once

#include <cstdint>
#include <map>
#include <string>

#include "src/base/text/strings.h"

namespace stele::delivery {

// A name in `upper` replaces the same name in `lower`. A list, which is a folder whose entries are
// all numbers and include 0, counts as one value.
text::StringMap Overlay(text::StringMap lower, text::StringMap upper);

// For each name from a later prefix than the first, the number of that prefix.
using Layers = std::map<std::string, std::int64_t>;

// `db/pool-size` becomes DB_POOL_SIZE, or db_pool_size with `keeps_case`.
std::string VariableName(std::string name, bool keeps_case);

// The names that a later layer has in another spelling, which is one with the same VariableName.
// Each has the name that overrides it, or "" if it is in a list whose first item is overridden.
text::StringMap Respellings(const text::StringMap& keys, const Layers& layers, bool keeps_case);

}  // namespace stele::delivery
