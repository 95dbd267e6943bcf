// Reads what a user may read of a prefix, for lists that must not fail beside another team.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/statusor.h"
#include "src/command/stele_calls.h"

namespace stele::client {

struct VisibleRanges {
  std::int64_t revision = 0;
  std::vector<KeyRange> ranges = {};  // that were read; empty if the user may read none
  bool is_whole = false;
};

// Gives `take` each key under `prefix` that the user may read, at one revision; 0 is the newest.
absl::StatusOr<VisibleRanges> ScanVisible(const Caller& caller, const std::string& prefix,
                                          std::int64_t revision, bool keys_only,
                                          absl::FunctionRef<void(mvccpb::KeyValue&)> take);

}  // namespace stele::client
