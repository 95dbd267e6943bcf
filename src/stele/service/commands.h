// The commands `stele service list`, `watch` and `register`.
#pragma once

#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "src/base/text/json_fields.h"
#include "src/command/command.h"
#include "src/command/records/client_calls.h"

namespace stele::fleet {

std::vector<cli::Command> ServiceCommands();

// The instances of all services with their health, for the console. Leaves out malformed records.
absl::StatusOr<text::Json> ServicesJson(client::Client& client, const std::string& domain);

}  // namespace stele::fleet
