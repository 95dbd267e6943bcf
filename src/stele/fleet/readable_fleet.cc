#include "src/stele/fleet/readable_fleet.h"

#include <utility>

#include "src/base/status_macros.h"
#include "src/command/grants.h"
#include "src/command/listing.h"
#include "src/command/own_grants.h"
#include "src/command/records/client_calls.h"
#include "src/command/runner.h"
#include "src/command/terminal.h"
#include "src/fleet/model/keys.h"
#include "src/stele/fleet/needed_grants.h"
#include "src/stele/service/service_access.h"

namespace stele::fleet {

bool ReadRanges::HasKey(const std::string& key) const {
  return !cli::PartsWithin(ranges, client::KeyRange::One(key)).empty();
}

bool ReadRanges::HasAll(const std::string& prefix) const {
  const client::KeyRange whole = client::KeyRange::Prefix(prefix);
  const std::vector<client::KeyRange> parts = cli::PartsWithin(ranges, whole);
  return parts.size() == 1 && parts[0].key == whole.key && parts[0].end == whole.end;
}

bool ReadRanges::HasAny(const std::string& prefix) const {
  return !cli::PartsWithin(ranges, client::KeyRange::Prefix(prefix)).empty();
}

absl::StatusOr<ReadableRecords> ReadReadable(const client::Caller& caller,
                                             const std::string& prefix) {
  STELE_TRY_ASSIGN(service::VisibleKeys visible, service::ReadVisible(caller, prefix));
  return ReadableRecords{std::move(visible.keys), {std::move(visible.ranges)}};
}

bool ReadableFleet::is_whole() const { return HasAll(kRoot); }

absl::StatusOr<ReadableFleet> ReadReadableFleet(const client::Caller& caller,
                                                const std::string& listed, ShownValues shown) {
  STELE_TRY_ASSIGN(const ReadableRecords readable, ReadReadable(caller, kRoot));
  if (!readable.read.HasAny(listed)) return cli::DeniedError();
  ReadableFleet fleet = {readable.read, {}, {}};
  fleet.warnings = fleet.state.Apply(readable.records);
  MaskMessages(fleet.state, shown);
  return fleet;
}

absl::StatusOr<ReadableFleet> LoadReadableFleet(cli::Session& session, const std::string& listed,
                                                bool shows_secrets) {
  STELE_TRY(session.client().status());
  absl::StatusOr<ReadableFleet> fleet =
      ReadReadableFleet(CallerOf(session), listed, ShownValuesFor(shows_secrets));
  if (!fleet.ok()) return cli::CallFailure(session, fleet.status());
  for (const std::string& warning : fleet->warnings) cli::Warn(warning);
  return fleet;
}

absl::Status PrintFleetListing(const cli::Session& session, const ReadableFleet& fleet,
                               const std::vector<Strings>& rows, Json json) {
  if (!fleet.is_whole()) {
    cli::WriteText(stderr, cli::kOnlyReadableNote);
    json["is_partial"] = true;
  }
  return cli::PrintListing(session, rows, json);
}

}  // namespace stele::fleet
