// The keys in which Stele keeps the state of rollouts, services and the fleet. They describe one
// cluster at one time, and some hold copies of secrets, so they are not configuration.
#pragma once

#include <string>
#include <string_view>

#include "src/base/service_names.h"
#include "src/command/fleet_root.h"

namespace stele::history {

inline constexpr char kRolloutsRoot[] = "/stele/rollouts/";

inline constexpr char kOwnRecordsNote[] =
    "Stele's own records were left out; the prefix /stele/ includes them.\n";

// Whether a command for `prefix` passes over the key.
inline bool IsUnnamedOwnRecord(std::string_view prefix, std::string_view key) {
  static const std::string kHealthPrefix = std::string(kHealthRoot) + '/';
  return !prefix.starts_with("/stele") &&
         (key.starts_with(kRolloutsRoot) || key.starts_with(kHealthPrefix) ||
          key.starts_with(fleet::kRoot));
}

}  // namespace stele::history
