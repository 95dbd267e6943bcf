// Notices that the state directory was last used under another name or on another machine.
#pragma once

#include <filesystem>

#include "absl/status/status.h"
#include "src/fleet/model/host.h"

namespace stele::fleet {

// Call it before the agent reads its mark. See engine/former_names.h and agent/copied_disk.h.
absl::Status RecordHostIdentity(const std::filesystem::path& state, const Host& host);

}  // namespace stele::fleet
