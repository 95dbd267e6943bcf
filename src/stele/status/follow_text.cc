#include "src/stele/status/follow_text.h"

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "nlohmann/json.hpp"
#include "src/base/text/printable.h"
#include "src/base/text/time_text.h"

namespace stele::status {
namespace {

using stelepb::FollowPlan;
using stelepb::FollowReport;

bool Follows(const FollowPlan& plan) {
  return plan.phase() == FollowPlan::FOLLOWING || plan.phase() == FollowPlan::FREEZING;
}

bool HasLag(const FollowReport& report) {
  return report.leads() && report.has_copy() && report.plan().halt().empty() &&
         (Follows(report.plan()) || report.plan().keeps_source());
}

// An earlier comparison says nothing about a copy that has a problem now.
bool IsProvenEqual(const FollowReport& report) {
  return HasLag(report) && report.problems().empty() && report.plan().equal_revision() > 0;
}

std::string FollowState(const FollowReport& report) {
  const FollowPlan& plan = report.plan();
  const std::string source = absl::StrCat("cluster ", absl::Hex(plan.source_cluster_id()));
  if (plan.phase() == FollowPlan::DEMOTED) return "frozen by " + source;
  if (plan.has_fallen_back() && plan.halt().empty()) {
    return "following " + source + " again, because clients had returned to it";
  }
  if (Follows(plan)) return (plan.halt().empty() ? "following " : "stopped following ") + source;
  std::string promoted = absl::StrCat(plan.is_forced() ? "promoted by force" : "promoted",
                                      " at revision ", plan.promoted_revision());
  if (plan.is_finished()) return promoted;
  const bool is_kept = plan.keeps_source() && plan.halt().empty();
  return absl::StrCat(promoted, is_kept ? ", keeping " : ", replacing ", source,
                      is_kept ? " current" : "");
}

std::string FollowLagText(const FollowReport& report) {
  return report.lag_ms() < 10'000 ? absl::StrCat(report.lag_ms(), " ms")
                                  : absl::StrCat(report.lag_ms() / 1000, " s");
}

}  // namespace

std::string FollowActivity(const FollowReport& report) {
  const std::string activity = text::Printable(report.activity());
  return report.percent() == 0 ? activity : absl::StrCat(activity, ", ", report.percent(), "%");
}

std::string FollowLine(const FollowReport& report) {
  if (report.plan().is_finished()) return "";
  std::string line = "Follow: " + FollowState(report);
  if (HasLag(report)) absl::StrAppend(&line, ", lag ", FollowLagText(report));
  if (!report.activity().empty()) absl::StrAppend(&line, ", ", FollowActivity(report));
  return line + "\n";
}

std::string FollowDetails(const FollowReport& report) {
  std::string lines = absl::StrCat("State:    ", FollowState(report), "\n");
  if (report.plan().is_finished()) return lines;
  if (!report.endpoints().empty()) {
    absl::StrAppend(&lines, "Source:   ", text::Printable(absl::StrJoin(report.endpoints(), ",")),
                    "\n");
  }
  if (!report.activity().empty()) {
    absl::StrAppend(&lines, "Working:  ", FollowActivity(report), "\n");
  }
  if (!HasLag(report)) return lines;
  absl::StrAppend(&lines, "Lag:      ", FollowLagText(report));
  if (report.source_revision() > 0) {
    absl::StrAppend(&lines, ", with the source at revision ", report.source_revision());
  }
  const FollowPlan& plan = report.plan();
  absl::StrAppend(&lines, "\nHashes:   ",
                  IsProvenEqual(report)
                      ? absl::StrCat("equal at revision ", plan.equal_revision(), ", ",
                                     text::TimeText(absl::FromUnixMillis(plan.equal_time_ms())))
                      : "not confirmed",
                  "\n");
  if (!Follows(plan)) return lines;
  const std::string signs = text::Printable(absl::StrJoin(report.source_clients(), "; "));
  return absl::StrCat(lines, "Clients:  ",
                      signs.empty() ? "none seen at the source" : "at the source: " + signs, "\n");
}

nlohmann::json FollowJson(const FollowReport& report) {
  const auto list = [](const auto& texts) {
    return std::vector<std::string>(texts.begin(), texts.end());
  };
  const FollowPlan& plan = report.plan();
  nlohmann::json json = {{"phase", absl::AsciiStrToLower(FollowPlan::Phase_Name(plan.phase()))},
                         {"source_cluster_id", absl::StrCat(absl::Hex(plan.source_cluster_id()))},
                         {"endpoints", list(report.endpoints())},
                         {"has_copy", report.has_copy()},
                         {"is_halted", !plan.halt().empty()},
                         {"keeps_source", plan.keeps_source()},
                         {"is_finished", plan.is_finished()},
                         {"promoted_revision", plan.promoted_revision()},
                         {"activity", FollowActivity(report)},
                         {"source_clients", list(report.source_clients())},
                         {"problems", list(report.problems())}};
  if (HasLag(report)) {
    json.update({{"lag_ms", report.lag_ms()}, {"source_revision", report.source_revision()}});
  }
  if (IsProvenEqual(report)) {
    json.update(
        {{"equal_revision", plan.equal_revision()}, {"equal_time_ms", plan.equal_time_ms()}});
  }
  return json;
}

}  // namespace stele::status
