// How often the backup asks its storage, and how long a claim waits (docs/internals/archive.md).
// Providers charge for each request, so an owner with nothing to upload asks less often: it
// *rests*.
#pragma once

#include <cstdint>

#include "proto/archive.pb.h"

namespace stele::archive {

// The comments give the values for an interval of ten seconds or more. A shorter interval
// shortens them.
struct Pace {
  static Pace Of(const stelepb::BackupConfig& config);

  // How long a claim waits for a refusal: long enough for the owner to look, and two polls more.
  std::int64_t ClaimWaitMs(bool owner_may_rest) const;
  // Whether an owner that made an upload at `uploaded_ms` may be resting at `now_ms`.
  bool MayRest(std::int64_t uploaded_ms, std::int64_t now_ms) const;

  std::int64_t claim_poll_ms = 0;       // 1 s: an owner looks for claims
  std::int64_t watch_ms = 0;            // 10 s: it reads the lineage
  std::int64_t rest_after_ms = 0;       // 20 s without work: it rests
  std::int64_t rest_claim_poll_ms = 0;  // 15 s: it looks for claims while it rests
  std::int64_t round_ms = 0;            // 60 s: its other checks then, and those of each member
};

}  // namespace stele::archive
