// The record of the reboot lock. All groups are in one record, so that one comparison of its
// revision guards a decision that depends on the holders of every group.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "src/fleet/model/job.h"

namespace stele::fleet::reboot {

inline constexpr char kLockKey[] = "/stele/fleet/reboot/lock";
inline constexpr char kDefaultGroup[] = "default";
inline constexpr char kNoMember[] = "none";

// The host that asks for the lock.
struct Claim {
  std::string id;
  // The name or hexadecimal ID of the store member on the host, or kNoMember. If it is empty,
  // members are matched by `id` and `addresses`.
  std::string member = {};
  Strings addresses = {};  // IP addresses and host names

  bool operator==(const Claim&) const = default;
};

struct Holder {
  Claim claim;
  Strings members = {};  // the names of those that matched when it got the lock
  absl::Time since = absl::UnixEpoch();

  bool operator==(const Holder&) const = default;
};

struct Group {
  std::string name;
  int64_t max = 1;
  Strings windows = {};  // see window.h
  std::string time_zone = "UTC";
  std::vector<Holder> holders = {};

  bool IsHeldBy(const std::string& id) const;
  bool operator==(const Group&) const = default;
};

struct LockState {
  std::vector<Group> groups = {};

  // Null if there is no such group.
  const Group* Find(const std::string& name) const;
  Group& FindOrAdd(const std::string& name);
  bool operator==(const LockState&) const = default;
};

absl::Status ValidateGroupName(const std::string& name);
absl::Status ValidateHolderId(const std::string& id);
// NotFound, with advice.
absl::Status UnknownGroup(const std::string& name);

std::string EncodeLockState(const LockState& state);
absl::StatusOr<LockState> DecodeLockState(std::string_view text);

}  // namespace stele::fleet::reboot
