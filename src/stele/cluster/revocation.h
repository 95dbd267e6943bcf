// The writes that revoke certificates. Each function can be repeated after an interruption.
#pragma once

#include <string>

#include "absl/status/statusor.h"
#include "src/base/pki/revocation_changes.h"
#include "src/command/stele_calls.h"

namespace stele::cluster {

// Makes the changes in their order. Those that revoke fail with FailedPrecondition if the cluster
// is not finalized.
absl::Status ChangeCertificates(const client::Caller& caller, const pki::SettingChanges& changes);

// Also covers the certificates of which `registry` has no record.
absl::Status RevokeUser(const client::Caller& caller, const pki::Registry& registry,
                        const std::string& user);

// RevokeUser if the user does not exist, because a deletion revokes nothing until the upgrade from
// 0.7.0 is finalized. Returns whether it has revoked. FailedPrecondition if the cluster cannot.
absl::StatusOr<bool> RevokeIfDeleted(const client::Caller& caller, const pki::Registry& registry,
                                     const std::string& user);

}  // namespace stele::cluster
