// Reads text files in the encodings that editors save them in.
#pragma once

#include <cstddef>
#include <string>

#include "absl/status/statusor.h"

namespace stele::text {

// Returns UTF-8 with LF line ends and without a byte order mark. The file may be UTF-8, UTF-16 or
// UTF-32, and at most `mebibytes_max` large. "-" is the standard input. NotFound: there is no such
// file.
absl::StatusOr<std::string> ReadTextFile(const std::string& path, size_t mebibytes_max = 1);

// The same without any conversion.
absl::StatusOr<std::string> ReadBytes(const std::string& path, size_t mebibytes_max);

}  // namespace stele::text
