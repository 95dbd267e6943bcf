#include "src/base/text/byte_size.h"

#include <array>
#include <cmath>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"

namespace stele::text {

std::string FormatByteSize(uint64_t bytes) {
  constexpr std::array<const char*, 7> kUnits = {"B", "kB", "MB", "GB", "TB", "PB", "EB"};
  if (bytes < 10) return absl::StrCat(bytes, " B");
  auto scaled = static_cast<double>(bytes);
  size_t unit = 0;
  while (scaled >= 1000 && unit + 1 < kUnits.size()) {
    scaled /= 1000;
    ++unit;
  }
  scaled = std::floor(scaled * 10 + 0.5) / 10;
  return absl::StrFormat("%.*f %s", scaled < 10 ? 1 : 0, scaled, kUnits.at(unit));
}

}  // namespace stele::text
