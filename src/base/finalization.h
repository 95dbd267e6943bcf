// What the server and the command line share about finalizing an upgrade (docs/upgrading.md).
#pragma once

#include <string>
#include <string_view>

#include "absl/status/status.h"

namespace stele {

// Writing this setting finalizes the cluster. Its value has no meaning.
inline constexpr char kFinalizeSetting[] = "release/finalized";
// The release to which a cluster can go back until then.
inline constexpr char kPreviousRelease[] = "0.3.0";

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
