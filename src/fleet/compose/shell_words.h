// Splits a command line into words by the quoting rules of a POSIX shell. Nothing is expanded.
#pragma once

#include <string_view>

#include "absl/status/statusor.h"
#include "src/fleet/model/job.h"

namespace stele::fleet::compose {

struct ShellWords {
  Strings words;
  bool has_operator = false;  // one of `;&|<>` is not quoted, so the author may expect a shell
};

absl::StatusOr<ShellWords> SplitShellWords(std::string_view line);

}  // namespace stele::fleet::compose
