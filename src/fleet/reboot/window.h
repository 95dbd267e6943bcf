// Maintenance windows, which repeat every week by the wall clock of a time zone. Pure.
#pragma once

#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "src/fleet/model/job.h"

namespace stele::fleet::reboot {

class Schedule {
 public:
  // Each window is `[DAYS ]HH:MM-HH:MM`, such as `Mon-Wed,Sat 22:00-02:00`; the days are those on
  // which it opens. Without windows, the schedule is always open.
  static absl::StatusOr<Schedule> Parse(const Strings& windows, const std::string& time_zone);

  bool IsOpen(absl::Time time) const;

  // When it is open next, such as `Sat 2026-12-26 22:00 CET`.
  std::string NextOpening(absl::Time now) const;

 private:
  absl::TimeZone zone_;
  std::vector<bool> open_;  // for each minute of the week, from Monday 00:00
};

}  // namespace stele::fleet::reboot
