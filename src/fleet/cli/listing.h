// Output of the commands that list something.
#pragma once

#include <string>
#include <vector>

#include "absl/status/status.h"
#include "src/client/cli/session.h"
#include "src/fleet/model/job.h"
#include "src/fleet/model/json_record.h"

namespace stele::fleet {

// Aligned columns. The first row is the heading. Control characters in cells are escaped.
std::string Columns(const std::vector<Words>& rows);

// Prints `rows` or `json`, as --write-out asks.
absl::Status PrintListing(const cli::Session& session, const std::vector<Words>& rows,
                          const Json& json);

}  // namespace stele::fleet
