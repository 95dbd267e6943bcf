#include "src/command/runner.h"

#include <unistd.h>

#include <iostream>

#include "absl/strings/str_cat.h"
#include "src/base/text/printable.h"
#include "src/base/text/time_text.h"

namespace stele::cli {

absl::Status BlameFlag(const std::string& flag, const absl::Status& status) {
  if (!absl::IsInvalidArgument(status) || !client::EndpointOf(status).empty()) return status;
  return Failure(kExitBadArguments, absl::StrCat(flag, ": ", status.message()));
}

void Warn(const std::string& message) {
  std::cerr << "Warning: " + text::Printable(message) + "\n";
}

bool OutputIsTerminal() { return ::isatty(STDOUT_FILENO) != 0; }

std::string OutputTime(absl::Time time) {
  return text::TimeText(time, text::LocalZone(), OutputIsTerminal());
}

}  // namespace stele::cli
