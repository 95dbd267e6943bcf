// The users that members add by themselves. Both functions can be repeated after an error.
#pragma once

#include <string>

#include "absl/status/status.h"
#include "src/server/replication/blocking_replica.h"

namespace stele::server {

// With an empty `password_hash`, only a certificate identifies the user. A user that exists keeps
// its password.
absl::Status AddUserWithRole(const BlockingReplica& replica, const std::string& user,
                             const std::string& password_hash, const std::string& role);

// Unless authentication is on, adds root, gives it the password if there is one, and enables it.
// Notes that it was on, so that it stays off if an operator disables it.
absl::Status EnableAuth(const BlockingReplica& replica, const std::string& password_hash);

}  // namespace stele::server
