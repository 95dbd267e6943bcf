#include "src/stele/status/status_text.h"

#include <algorithm>
#include <array>
#include <cstdint>
#include <vector>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "src/command/go_text.h"
#include "src/command/listing.h"
#include "src/stele/config/point.h"
#include "src/stele/status/backup_text.h"
#include "src/stele/status/follow_text.h"

namespace stele::status {
namespace {

std::string SizeText(std::int64_t bytes) {
  return cli::FormatByteSize(static_cast<std::uint64_t>(bytes));
}

// Of the certificate that expires first; 0 if there is none.
std::int64_t CertificateEndMs(const stelepb::ReportResponse& report) {
  const auto [first, last] =
      std::minmax({report.client_certificate_end_ms(), report.peer_certificate_end_ms()});
  return first == 0 ? last : first;
}

text::Strings MemberRow(const Survey& survey, const MemberState& member) {
  text::Strings row = {NameOf(member), member.endpoint, RoleOf(survey, member)};
  if (!member.report) return row;
  const stelepb::ReportResponse& report = *member.report;
  std::string store = SizeText(BytesInUse(report));
  if (report.quota_bytes() > 0) {
    absl::StrAppend(&store, " (", 100 * BytesInUse(report) / report.quota_bytes(), "%)");
  }
  const std::int64_t certificate_end = CertificateEndMs(report);
  row.insert(row.end(), {report.version(), absl::StrCat(LagOf(survey, member)), store,
                         member.is_full_report ? SizeText(report.disk_free_bytes()) : "-",
                         certificate_end == 0
                             ? "-"
                             : absl::FormatTime("%Y-%m-%d", absl::FromUnixMillis(certificate_end),
                                                client::LocalZone())});
  return row;
}

std::string Totals(const Survey& survey) {
  const MemberState* newest = nullptr;
  std::int64_t watchers = 0;
  for (const MemberState& member : survey.members) {
    if (!member.report) continue;
    watchers += member.report->watchers();
    if (newest == nullptr || LagOf(survey, member) < LagOf(survey, *newest)) newest = &member;
  }
  if (newest == nullptr) return "";
  std::string text = absl::StrCat("Revision ", newest->report->header().revision());
  if (newest->is_full_report) {
    absl::StrAppend(&text, ", history from ",
                    std::max<std::int64_t>(1, newest->report->compact_revision()),
                    ", keys: ", newest->report->key_count(), ", watchers: ", watchers);
  }
  return text + (survey.alarms.empty() ? ", no alarms\n" : "\n");
}

nlohmann::json MemberJson(const Survey& survey, const MemberState& member) {
  nlohmann::json json = {{"id", absl::StrCat(absl::Hex(member.id))},
                         {"name", NameOf(member)},
                         {"endpoint", member.endpoint},
                         {"role", RoleOf(survey, member)}};
  if (!member.report) {
    json["error"] = member.error;
    return json;
  }
  const stelepb::ReportResponse& report = *member.report;
  json.update({{"version", report.version()},
               {"revision", report.header().revision()},
               {"lag", LagOf(survey, member)},
               {"store_bytes", report.store_bytes()},
               {"store_bytes_in_use", BytesInUse(report)}});
  if (report.quota_bytes() > 0) json["quota_bytes"] = report.quota_bytes();
  if (CertificateEndMs(report) != 0) json["certificate_end_ms"] = CertificateEndMs(report);
  if (!member.is_full_report) return json;
  json.update({{"keys", report.key_count()},
               {"compact_revision", report.compact_revision()},
               {"disk_free_bytes", report.disk_free_bytes()},
               {"client_connections", report.client_connections()},
               {"watchers", report.watchers()},
               {"slow_watchers", report.slow_watchers()},
               {"set_aside_directories", report.set_aside_directories()}});
  return json;
}

}  // namespace

cli::Colour StatusColour(std::string_view line) {
  using enum cli::Colour;
  if (line.starts_with("healthy, ")) {
    return absl::StrContains(std::string(line), "; but ") ? kYellow : kGreen;
  }
  if (line.starts_with("degraded, ") || line.starts_with("Note: ")) return kYellow;
  if (line.starts_with("unavailable, ") || line.starts_with("Problem: ")) return kRed;
  return line.starts_with("  Fix: ") ? kBold : kNone;
}

std::string StatusText(const Survey& survey, const Verdict& verdict) {
  std::string text = verdict.headline + "\n";
  if (!survey.members.empty()) {
    std::vector<text::Strings> rows = {{"MEMBER", "ENDPOINT", "ROLE", "VERSION", "LAG",
                                        "STORE (OF QUOTA)", "DISK FREE", "CERT EXPIRES"}};
    for (const MemberState& member : survey.members) rows.push_back(MemberRow(survey, member));
    absl::StrAppend(&text, "\n", text::Columns(rows), "\n", Totals(survey));
    if (const auto backup = BackupOf(survey)) text += BackupLine(*backup);
    if (const auto follow = FollowOf(survey)) text += FollowLine(*follow);
  }
  return text + FindingsText(verdict.findings);
}

std::string FindingsText(const std::vector<Finding>& findings) {
  std::string text;
  for (const Finding& finding : findings) {
    absl::StrAppend(&text, finding.is_problem ? "\nProblem: " : "\nNote: ", finding.text,
                    "\n  Fix: ", finding.fix, "\n");
  }
  return text;
}

nlohmann::json StatusJson(const Survey& survey, const Verdict& verdict) {
  constexpr std::array kHealthNames = {"healthy", "degraded", "unavailable"};
  nlohmann::json json = {{"health", kHealthNames.at(static_cast<std::size_t>(verdict.health))},
                         {"headline", verdict.headline},
                         {"can_lose", verdict.can_lose},
                         {"members", nlohmann::json::array()},
                         {"findings", FindingsJson(verdict.findings)}};
  for (const MemberState& member : survey.members) {
    json["members"].push_back(MemberJson(survey, member));
  }
  if (const auto backup = BackupOf(survey)) json["backup"] = BackupJson(*backup);
  if (const auto follow = FollowOf(survey)) json["follow"] = FollowJson(*follow);
  return json;
}

nlohmann::json FindingsJson(const std::vector<Finding>& findings) {
  nlohmann::json json = nlohmann::json::array();
  for (const Finding& finding : findings) {
    json.push_back({{"kind", finding.kind},
                    {"subject", finding.subject},
                    {"is_problem", finding.is_problem},
                    {"text", finding.text},
                    {"fix", finding.fix}});
  }
  return json;
}

}  // namespace stele::status
