// What the server and the command line share about finalizing an upgrade (docs/upgrading.md).
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "absl/status/status.h"

namespace stele {

// Writing this setting finalizes the cluster. Its value has no meaning.
inline constexpr char kFinalizeSetting[] = "release/finalized";

// For a cluster that is not finalized: the newest earlier release to which it can go back.
// `allowed_rule` is that of a member's report, where releases before 0.7.0 give 0.
inline const char* ReleaseToGoBackTo(std::uint32_t allowed_rule) {
  if (allowed_rule >= 6) return "0.7.0";
  return allowed_rule >= 5 ? "0.6.0" : "0.3.0";
}

// For a cluster that is finalized: the newest release that cannot open its data.
inline const char* ReleaseLeftBehind(std::uint32_t allowed_rule) {
  if (allowed_rule >= 7) return "0.7.0";
  return allowed_rule >= 6 ? "0.6.0" : "0.3.0";
}

// Whether the previous release would ignore this setting, with harm.
inline bool NeedsFinalizedCluster(std::string_view setting) {
  return setting.starts_with("pki/revoked/");
}

// `feature` is the subject of a sentence, such as "revoking a certificate".
inline absl::Status NotFinalizedError(std::string_view feature) {
  return absl::FailedPreconditionError(
      "stele: " + std::string(feature) +
      " needs a finalized upgrade: upgrade all members, then run `stele cluster finalize`");
}

}  // namespace stele
