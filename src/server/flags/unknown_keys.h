// Keys of the configuration file that name no setting. etcd ignores them, and so does Stele, with a
// warning, unless the key was meant to restrict who may connect.
#pragma once

#include <string>
#include <vector>

#include "absl/status/status.h"
#include "src/server/flags/given_flag.h"

namespace stele::server {

struct UnknownKey {
  std::string section;  // empty, or with a trailing dot
  std::string key;
  std::string origin;   // "/etc/x.yml:3: section.key"
  bool is_set = false;  // its value is neither empty nor false
};

// Adds a warning that names the nearest known key. Fails if the key asks for a check of
// certificates that none of `flags` turns on.
absl::Status CheckUnknownKey(const UnknownKey& unknown, const std::vector<GivenFlag>& flags,
                             std::vector<std::string>* warnings);

}  // namespace stele::server
