// The users that members add by themselves. Both functions can be repeated after an error.
#pragma once

#include <string>

#include "absl/status/status.h"
#include "src/server/enrolment/blocking_replica.h"

namespace stele::server {

// With an empty `password_hash`, only a certificate identifies the user. A user that exists keeps
// its password.
absl::Status AddUserWithRole(const BlockingReplica& replica, const std::string& user,
                             const std::string& password_hash, const std::string& role);

// Adds root and enables authentication, once in the life of a cluster: if the operator disables it
// later, it stays off.
absl::Status InitializeAuth(const BlockingReplica& replica, const std::string& password_hash);

// The hash of the password in the file, without its line end.
absl::StatusOr<std::string> HashPasswordFile(const std::string& path, int bcrypt_cost);

}  // namespace stele::server
