// Runs the programs that configure the network.
#pragma once

#include <string>

#include "absl/strings/str_cat.h"
#include "src/command/system/program.h"

namespace stele::fleet::network {

// An error names the program, and the package if the program is missing.
inline absl::StatusOr<std::string> RunTool(const char* package, const text::Strings& words,
                                           const std::string& input = "") {
  absl::StatusOr<std::string> output = RunProgramOn(input, words, absl::Seconds(30));
  if (output.ok()) return output;
  if (!IsInstalled(words[0])) {
    return absl::FailedPreconditionError(
        absl::StrCat(words[0], " is missing; install the package ", package));
  }
  return absl::UnknownError(
      absl::StrCat(words[0], " failed: ", output.status().message().substr(0, 300)));
}

// For `ip` and `bridge`.
inline absl::Status RunBatch(const char* program, const std::string& commands) {
  if (commands.empty()) return absl::OkStatus();
  return RunTool("iproute2", {program, "-force", "-batch", "-"}, commands).status();
}

}  // namespace stele::fleet::network
