// Whether a cluster is all right, and what to do if not. Pure.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "absl/time/time.h"
#include "src/stele/status/survey.h"

namespace stele::status {

// The numbers are the exit codes of `stele status`.
enum class Health : std::uint8_t { kHealthy = 0, kDegraded = 1, kUnavailable = 2 };

// The texts are safe to print.
struct Finding {
  bool is_problem = true;  // false: worth knowing, but the cluster can still be healthy
  std::string text;
  std::string fix;
};

struct Verdict {
  Health health = Health::kHealthy;
  int can_lose = 0;               // more members, and keep a quorum
  std::string headline;           // "healthy, can lose 1 member"
  std::vector<Finding> findings;  // problems first
};

Verdict Judge(const Survey& survey, absl::Time now);

// "1 member", "2 members".
std::string Counted(std::int64_t count, const std::string& noun);

// "leader", "follower", "learner", "down" and so on.
std::string RoleOf(const Survey& survey, const MemberState& member);
// The committed entries that the member has not applied. REQUIRES: it has a report
std::uint64_t LagOf(const Survey& survey, const MemberState& member);

}  // namespace stele::status
