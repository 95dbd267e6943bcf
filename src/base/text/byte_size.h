// Sizes as people read them.
#pragma once

#include <cstdint>
#include <string>

namespace stele::text {

// "29 kB", "1.2 MB": powers of a thousand.
std::string FormatByteSize(std::uint64_t bytes);

}  // namespace stele::text
