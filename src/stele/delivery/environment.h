// Keys as environment variables. Pure.
#pragma once

#include "absl/status/statusor.h"
#include "src/base/text/strings.h"
#include "src/stele/delivery/layers.h"

namespace stele::delivery {

struct Environment {
  text::Strings variables;  // NAME=value, sorted by name
  text::Strings left_out;   // the names of variables that decide which code a program runs
};

// Of two keys with one VariableName, that of the later layer counts. Fails for what no program
// could be started with. Errors name keys, and never show a value.
absl::StatusOr<Environment> EnvironmentOf(const text::StringMap& keys, bool keeps_case,
                                          const Layers& layers = {});

}  // namespace stele::delivery
