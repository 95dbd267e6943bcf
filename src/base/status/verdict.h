// Whether a cluster is all right, and what to do if not. Pure.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "absl/time/time.h"
#include "src/base/status/finding.h"
#include "src/base/status/survey.h"

namespace stele::status {

// The numbers are the exit codes of `stele status`.
enum class Health : std::uint8_t { kHealthy = 0, kDegraded = 1, kUnavailable = 2 };

struct Verdict {
  Health health = Health::kHealthy;
  int can_lose = 0;               // more members, and keep a quorum
  std::string headline;           // "healthy, can lose 1 member"
  std::vector<Finding> findings;  // problems first
};

Verdict Judge(const Survey& survey, absl::Time now);

// "leader", "follower", "learner", "down" and so on.
std::string RoleOf(const Survey& survey, const MemberState& member);
}  // namespace stele::status
