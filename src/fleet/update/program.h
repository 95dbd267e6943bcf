// Runs a program without a shell, and with a time limit.
#pragma once

#include <functional>
#include <string>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "src/fleet/model/job.h"

namespace stele::fleet::update {

// Returns the standard output. `on_output` gets all of it so far, whenever it grows. An error has
// the end of the standard error as its message, and the code Unknown if the program itself failed.
absl::StatusOr<std::string> RunProgram(
    Words words, absl::Duration timeout,
    const std::function<void(const std::string&)>& on_output = {});

}  // namespace stele::fleet::update
