// The part of the fleet's records that a user may read, for lists. It is no basis for a change,
// because a record that is missing may exist.
#pragma once

#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "src/command/session.h"
#include "src/command/stele_calls.h"
#include "src/fleet/model/json_record.h"
#include "src/fleet/store/fleet_state.h"
#include "src/stele/fleet/job_secrets.h"

namespace stele::fleet {

// Sorted, and without overlaps.
struct ReadRanges {
  std::vector<client::KeyRange> ranges;

  // Whether the key would have been read if it existed.
  bool HasKey(const std::string& key) const;
  bool HasAll(const std::string& prefix) const;
  bool HasAny(const std::string& prefix) const;
};

struct ReadableRecords {
  Changes records;
  ReadRanges read;
};

// It has no ranges if the user may read nothing under `prefix`.
absl::StatusOr<ReadableRecords> ReadReadable(const client::Caller& caller,
                                             const std::string& prefix);

struct ReadableFleet : ReadRanges {
  FleetState state;  // the messages have their secrets masked
  Strings warnings;  // of malformed records

  bool is_whole() const;
};

// PermissionDenied if the user may read nothing under `listed`, which has the list's own records.
absl::StatusOr<ReadableFleet> ReadReadableFleet(const client::Caller& caller,
                                                const std::string& listed,
                                                ShownValues shown = ShownValues::kMasked);
// The same for a command. It prints the warnings, and its errors are ready to be returned.
absl::StatusOr<ReadableFleet> LoadReadableFleet(cli::Session& session, const std::string& listed,
                                                bool shows_secrets = false);

// As cli::PrintListing. For a part of the fleet it adds a note, and `is_partial` to the JSON.
absl::Status PrintFleetListing(const cli::Session& session, const ReadableFleet& fleet,
                               const std::vector<Strings>& rows, Json json);

// What a table shows for a fact that the user may not read. JSON has null.
inline constexpr char kUnreadable[] = "?";
// The state of something whose records the user may read only in part.
inline constexpr char kUnknownState[] = "unknown";

}  // namespace stele::fleet
