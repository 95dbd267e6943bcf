// Stele.CheckBackup: whether this member could upload with a configuration.
#pragma once

#include <functional>
#include <string>

#include "absl/status/statusor.h"
#include "proto/stele.pb.h"

namespace stele::server {

// Blocks. Fills everything but the header.
absl::StatusOr<stelepb::CheckBackupResponse> CheckBackup(const stelepb::CheckBackupRequest& request,
                                                         const std::string& data_dir,
                                                         std::function<bool()> is_cancelled);

}  // namespace stele::server
