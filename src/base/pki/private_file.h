// Small files that only their owner may read. Errors begin with the path.
#pragma once

#include <string>

#include "absl/status/statusor.h"

namespace stele::pki {

// The error in errno.
absl::Status FileError(const std::string& path);
std::string ParentOf(const std::string& path);

// NotFound: there is no such file.
absl::StatusOr<std::string> ReadPrivateFile(const std::string& path);

// Creates the directory. Readers see the old content or the new one, which is durable on return.
// A file that has this content already is left alone. One that root replaces keeps its owner and
// its mode.
absl::Status WritePrivateFile(const std::string& path, const std::string& content);

// A signing request for the key in this file, which is made if it does not exist.
absl::StatusOr<std::string> SigningRequestOfKeyFile(const std::string& path);

}  // namespace stele::pki
