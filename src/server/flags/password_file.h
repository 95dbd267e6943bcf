// A password that a flag names by its file.
#pragma once

#include <string>

#include "absl/status/statusor.h"

namespace stele::server {

// The password in the file, without its line end. The error begins with the path.
absl::StatusOr<std::string> ReadPasswordFile(const std::string& path);

}  // namespace stele::server
