// Keys as environment variables. Pure.
#pragma once

#include "absl/status/statusor.h"
#include "src/base/text/strings.h"
#include "src/stele/delivery/layers.h"

namespace stele::delivery {

// NAME=value, sorted by name. Of two keys with one VariableName, that of the later layer counts.
// Fails for what no program could be started with, and for a variable that decides which code runs,
// unless `allowed` has its name. Errors name keys, and never show a value.
absl::StatusOr<text::Strings> EnvironmentOf(const text::StringMap& keys, bool keeps_case,
                                            const Layers& layers = {},
                                            const text::Strings& allowed = {});

}  // namespace stele::delivery
