// Keys as environment variables. Pure.
#pragma once

#include "absl/status/statusor.h"
#include "src/text/words.h"

namespace stele::delivery {

struct Environment {
  text::Words variables;  // NAME=value, sorted by name
  text::Words left_out;   // the names of variables that decide which code a program runs
};

// `db/pool-size` becomes DB_POOL_SIZE, or db_pool_size with `keeps_case`. Fails for what no program
// could be started with. Errors name keys, and never show a value.
absl::StatusOr<Environment> EnvironmentOf(const text::StringMap& keys, bool keeps_case);

}  // namespace stele::delivery
