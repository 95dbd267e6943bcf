#include "src/base/status/backup_findings.h"

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "src/base/text/printable.h"

namespace stele::status {

std::string BackupLagText(const stelepb::BackupReport& report) {
  return absl::FormatDuration(absl::Seconds((report.lag_ms() + 999) / 1000));
}

std::optional<stelepb::BackupReport> BackupOf(const Survey& survey) {
  std::optional<stelepb::BackupReport> found;
  std::vector<std::string> problems;
  for (const MemberState& member : survey.members) {
    if (!member.report || !member.report->has_backup()) continue;
    const bool leads = member.report->backup().uploads() && member.report->leader() == member.id;
    if (!found || leads) found = member.report->backup();
    for (const std::string& problem : member.report->backup().problems()) {
      problems.push_back(absl::StrCat(NameOf(member), ": ", text::Printable(problem)));
    }
  }
  if (found) found->mutable_problems()->Assign(problems.begin(), problems.end());
  return found;
}

std::string BackupProblem(const stelepb::BackupReport& report) {
  constexpr std::int64_t kIntervalsMissed = 3;
  constexpr std::int64_t kSlackMs = 2000;
  const bool is_starting = report.oldest_revision() == 0 && report.error().empty();
  if (is_starting || report.lag_ms() <= kIntervalsMissed * report.interval_ms() + kSlackMs) {
    return "";
  }
  return absl::StrCat(
      "the backup lags by ", BackupLagText(report), ": ",
      report.error().empty() ? "the storage is slow" : text::Printable(report.error()));
}

std::vector<Finding> BackupFindings(const stelepb::BackupReport& report) {
  std::vector<Finding> findings;
  if (const std::string lag = BackupProblem(report); !lag.empty()) {
    findings.push_back(Found("backup-lag", "", lag,
                             absl::StrContains(lag, "followed cluster")
                                 ? "let this cluster reach its source; uploads then resume"
                                 : "repair the storage or the access to it; uploads then resume"));
  }
  for (const std::string& problem : report.problems()) {
    findings.push_back(
        Found("backup-at-risk", "", problem, "correct that, then run: stele backup now"));
  }
  return findings;
}

}  // namespace stele::status
