// Tells a user who was denied which permissions the command needs.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "src/client/requests.h"
#include "src/command/stele_calls.h"

namespace stele::cli {

struct KeyGrant {
  // Do not advise kWrite: a grant replaces the role's permission to read the same range.
  enum class Access : std::uint8_t { kRead, kWrite, kReadWrite };

  Access access = Access::kRead;
  client::KeyRange range;

  static KeyGrant Read(const std::string& prefix) {
    return {Access::kRead, client::KeyRange::Prefix(prefix)};
  }
  static KeyGrant ReadWrite(const std::string& prefix) {
    return {Access::kReadWrite, client::KeyRange::Prefix(prefix)};
  }
};

// What follows a refusal, before the commands that end it.
inline constexpr char kGrantAdviceStart[] =
    "\nAs root, allow it for a role of this user; every user of that role gains it:";

// `stele role grant-permission ROLE ...`, quoted for a shell.
std::string GrantCommand(const KeyGrant& grant);

// Adds the commands to a PermissionDenied, in place of any that it has.
absl::Status WithGrantAdvice(const absl::Status& status, const std::vector<KeyGrant>& grants);

// Those that the store denies to the user. It changes nothing, and finds none while the store is
// down.
std::vector<KeyGrant> MissingGrants(const client::Caller& caller,
                                    const std::vector<KeyGrant>& needed);

// WithGrantAdvice for all of `needed` that are missing, so that one round of grants is enough.
absl::Status WithMissingGrants(const absl::Status& status, const client::Caller& caller,
                               const std::vector<KeyGrant>& needed);

// For a call that only the root role may make.
absl::Status WithRootAdvice(const absl::Status& status);

// What a server answers to a request without permission.
inline absl::Status DeniedError() {
  return absl::PermissionDeniedError("etcdserver: permission denied");
}

}  // namespace stele::cli
