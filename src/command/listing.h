// Output of the commands that list something.
#pragma once

#include <vector>

#include "absl/status/status.h"
#include "src/base/text/columns.h"
#include "src/base/text/json_fields.h"
#include "src/command/session.h"

namespace stele::cli {

// Prints `rows` or `json`, as --write-out asks.
absl::Status PrintListing(const Session& session, const std::vector<text::Strings>& rows,
                          const text::Json& json);

}  // namespace stele::cli
