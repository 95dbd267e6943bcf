// Runs a program without a shell, and with a time limit.
#pragma once

#include <functional>
#include <string>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "src/base/text/strings.h"

namespace stele {

// Returns the standard output. `on_output` gets all of it so far, whenever it grows. An error has
// the end of the standard error as its message, and the code Unknown if the program itself failed.
absl::StatusOr<std::string> RunProgram(
    text::Strings words, absl::Duration timeout,
    const std::function<void(const std::string&)>& on_output = {});

// The same, with `input` as the standard input.
absl::StatusOr<std::string> RunProgramOn(const std::string& input, text::Strings words,
                                         absl::Duration timeout);

// For long work. `on_output` gets the standard output in pieces, and an empty piece whenever there
// is none for a moment; its error ends the program. Returns the end of the standard error if the
// exit code is 0 or `tolerated_code`.
using OnBytes = std::function<absl::Status(std::string_view)>;
absl::StatusOr<std::string> StreamProgram(const text::Strings& words, const OnBytes& on_output,
                                          int tolerated_code = 0);

// Whether a directory of $PATH has it.
bool IsInstalled(const std::string& program);

}  // namespace stele
