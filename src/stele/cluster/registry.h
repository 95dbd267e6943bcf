// How the commands of this folder read and write the cluster's settings.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "absl/status/statusor.h"
#include "src/base/pki/authorities.h"
#include "src/command/runner.h"

namespace stele::cluster {

// Fails unless the cluster was started with --init.
absl::StatusOr<pki::Registry> ReadRegistry(const client::Caller& caller);

// With `if_version`, Aborted unless the setting has that version.
absl::Status PutSetting(const client::Caller& caller, const std::string& name,
                        const std::string& value,
                        std::optional<std::uint64_t> if_version = std::nullopt);

// The step of a rotation, and whom it waits for. Safe to print.
absl::StatusOr<std::string> DescribeRotation(const client::Caller& caller,
                                             const pki::Registry& registry);

// Whether a change of users would reach a cluster that this one follows or keeps current.
absl::StatusOr<bool> SharesUsersWithSource(const client::Caller& caller);
// Tells the user about such a change.
void AnnounceAtSource(const client::Caller& caller, const std::string& change);

// Fails while some members have yet to adopt managed TLS.
absl::Status CheckNotAdopting(const client::Caller& caller);

}  // namespace stele::cluster
