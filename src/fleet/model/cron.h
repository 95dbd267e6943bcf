// The schedules of crontab(5): `30 3 * * mon-fri`, `*/5 * * * *`, `@daily`. Times are in UTC,
// unless `CRON_TZ=Europe/Berlin` comes first.
#pragma once

#include <string>

#include "absl/status/statusor.h"
#include "absl/time/time.h"

namespace stele::fleet {

// The first time of the schedule after `time`. An error if it is malformed or never comes.
absl::StatusOr<absl::Time> NextRun(const std::string& schedule, absl::Time time);

}  // namespace stele::fleet
