// The writes that revoke certificates. Each function can be repeated after an interruption.
#pragma once

#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "src/base/pki/authorities.h"
#include "src/command/stele_calls.h"

namespace stele::cluster {

std::vector<std::string> CertificateIdsOf(const pki::Registry& registry, const std::string& user);

// Ends the renewals of a certificate, and nothing else.
absl::Status RemoveRecord(const client::Caller& caller, const pki::Registry& registry,
                          const std::string& id);

// These two fail with FailedPrecondition, and change nothing, if the cluster is not finalized.
absl::Status RevokeCertificate(const client::Caller& caller, const pki::Registry& registry,
                               const pki::ClientIdentity& certificate);
// Also covers the certificates of which `registry` has no record.
absl::Status RevokeUser(const client::Caller& caller, const pki::Registry& registry,
                        const std::string& user);

// RevokeUser if the user does not exist, so that adding the name again revives nothing. Only warns
// if the cluster is not finalized. Returns whether it has revoked.
absl::StatusOr<bool> RevokeIfDeleted(const client::Caller& caller, const pki::Registry& registry,
                                     const std::string& user);

}  // namespace stele::cluster
