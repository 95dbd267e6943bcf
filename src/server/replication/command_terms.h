// Under which apply rule a command is proposed, and how large it may be. Pure.
#pragma once

#include <cstddef>

#include "absl/status/status.h"
#include "proto/command.pb.h"
#include "src/storage/state_machine/apply_rules.h"

namespace stele::server {

struct CommandTerms {
  storage::ApplyRule rule = storage::ApplyRule::kFirst;
  bool is_stamped = false;      // it carries the time
  std::size_t extra_bytes = 0;  // that do not count against the limit on a request's size
  absl::Status refusal = {};    // if it needs a newer rule
};

// `known` is the newest rule that all members know, and `allowed` the one that they may use.
CommandTerms TermsOf(const stelepb::Command& command, storage::ApplyRule known,
                     storage::ApplyRule allowed);

}  // namespace stele::server
