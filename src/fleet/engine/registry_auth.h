// Registry credentials from a file that `docker login` or `podman login` has written. Pure.
#pragma once

#include <string>

#include "absl/status/statusor.h"

namespace stele::fleet {

// With its registry, and without a tag or a digest: `docker.io/library/nginx` for `nginx:1.27`.
std::string RepositoryOf(const std::string& image);

// The value of the header X-Registry-Auth; empty if the file has nothing for the image. An error
// shows no part of the file.
absl::StatusOr<std::string> RegistryAuthOf(const std::string& file_text, const std::string& image);

}  // namespace stele::fleet
