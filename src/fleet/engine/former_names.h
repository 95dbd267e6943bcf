// The containers that an agent with this state directory has started under another host name.
#pragma once

#include <filesystem>
#include <string>

#include "src/fleet/engine/docker_api.h"

namespace stele::fleet {

absl::Status AddFormerName(const std::filesystem::path& state, const std::string& name);

// The engine's entries for the containers of `host` and of its former names that have all `labels`.
// Renames the latter, so that the agent treats them as its own, and forgets a name that has none.
absl::StatusOr<Json> ListAndAdopt(const DockerApi& api, const std::filesystem::path& state,
                                  const std::string& host, const Strings& labels);

}  // namespace stele::fleet
