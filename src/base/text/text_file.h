// Reads files as text or as bytes.
#pragma once

#include <cstddef>
#include <string>

#include "absl/status/statusor.h"

namespace stele::text {

// Returns the text with LF line ends and without UTF-8's byte order mark. No encoding is converted,
// and UTF-16 is refused. The file may be at most `mebibytes_max` large. "-" is the standard input.
// NotFound: there is no such file.
absl::StatusOr<std::string> ReadTextFile(const std::string& path, size_t mebibytes_max = 1);

// The same without any conversion.
absl::StatusOr<std::string> ReadBytes(const std::string& path, size_t mebibytes_max);

}  // namespace stele::text
