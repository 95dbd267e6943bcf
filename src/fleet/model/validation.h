// The rules that records must follow. An error names the field and says what is allowed.
#pragma once

#include <cstdint>
#include <string>

#include "absl/status/status.h"
#include "src/command/discovery/notation.h"
#include "src/fleet/model/host.h"
#include "src/fleet/model/job.h"
#include "src/fleet/model/network.h"

namespace stele::fleet {

inline constexpr int64_t kMaxCount = 100'000;
// Of the files that are sent with one job. Two versions of it must fit into a request.
inline constexpr size_t kMaxFileBytes = 256 << 10;

// Letters, digits, `.`, `-` and `_`.
absl::Status ValidateHostName(const std::string& name);
// Without a digest.
absl::Status ValidateImageName(const std::string& name);
// It may start with `*.`.
absl::Status ValidateDomainName(const std::string& name);

absl::Status Validate(const ContainerSpec& spec);
absl::Status Validate(const JobSpec& spec);
absl::Status Validate(const JobRequest& request);
absl::Status Validate(const Job& job);
absl::Status Validate(const Host& host);
absl::Status Validate(const Assignment& assignment);
absl::Status Validate(const NetworkJob& job);
absl::Status Validate(const Endpoint& endpoint);

}  // namespace stele::fleet
