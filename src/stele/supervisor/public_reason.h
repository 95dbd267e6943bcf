// A failure may quote a value or the output of a program. That goes only to the command's own log.
// The store gets the public reason, because other users can read it there.
#pragma once

#include <string>

#include "absl/status/status.h"

namespace stele::supervisor {

inline constexpr char kPublicReasonPayload[] = "stele.public_reason";

inline absl::Status WithPublicReason(absl::Status status, const std::string& reason) {
  status.SetPayload(kPublicReasonPayload, absl::Cord(reason));
  return status;
}

// The message itself if the failure has no other.
inline std::string PublicReasonOf(const absl::Status& status) {
  return std::string(
      status.GetPayload(kPublicReasonPayload).value_or(absl::Cord(status.message())));
}

}  // namespace stele::supervisor
