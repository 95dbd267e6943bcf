#include "src/stele/status/backup_text.h"

#include "absl/strings/str_cat.h"
#include "nlohmann/json.hpp"
#include "src/base/text/time_text.h"

namespace stele::status {

std::string BackupLine(const stelepb::BackupReport& report) {
  if (report.oldest_revision() == 0) return "Backup: the first checkpoint is not complete\n";
  const auto point = [](std::int64_t revision, std::int64_t time_ms) {
    return absl::StrCat(text::TimeText(absl::FromUnixMillis(time_ms)), " (revision ", revision,
                        ")");
  };
  std::string line = absl::StrCat("Backup: restorable from ",
                                  point(report.oldest_revision(), report.oldest_time_ms()), " to ",
                                  point(report.newest_revision(), report.newest_time_ms()));
  if (report.gaps() > 0) absl::StrAppend(&line, ", gaps: ", report.gaps());
  if (report.uploads()) absl::StrAppend(&line, ", lag ", BackupLagText(report));
  return line + "\n";
}

nlohmann::json BackupJson(const stelepb::BackupReport& report) {
  nlohmann::json json = {{"archive_id", report.archive_id()},
                         {"interval_ms", report.interval_ms()},
                         {"oldest_revision", report.oldest_revision()},
                         {"oldest_time_ms", report.oldest_time_ms()},
                         {"newest_revision", report.newest_revision()},
                         {"newest_time_ms", report.newest_time_ms()},
                         {"gaps", report.gaps()},
                         {"proven_time_ms", report.proven_time_ms()},
                         {"proven_revision", report.proven_revision()},
                         {"holds_cas", report.holds_cas()}};
  if (report.uploads()) json["lag_ms"] = report.lag_ms();
  if (!report.error().empty()) json["error"] = report.error();
  for (const std::string& problem : report.problems()) json["problems"].push_back(problem);
  return json;
}

}  // namespace stele::status
