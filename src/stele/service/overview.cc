// What `stele status` and the console show of services.
#include <iterator>
#include <set>

#include "absl/strings/str_split.h"
#include "absl/time/clock.h"
#include "src/base/status_macros.h"
#include "src/stele/service/command_parts.h"
#include "src/stele/service/commands.h"
#include "src/stele/service/service_text.h"
#include "src/stele/service/timeline.h"

namespace stele::service {
namespace {

using text::Json;

// The key of a report ends with a service and an instance, so the rest is a domain.
std::set<std::string> DomainsInUse(const client::Caller& caller) {
  const std::string root = kHealthRoot + std::string("/skydns/");
  const std::string usual = kHealthRoot + ServicePrefix(kDefaultDomain);
  std::set<std::string> domains = {std::string(kDefaultDomain)};
  const VisibleKeys reports =
      ReadVisible(caller, root, 0, /*keys_only=*/true).value_or(VisibleKeys());
  for (const Entry& entry : reports.keys.entries) {
    Strings path = absl::StrSplit(entry.key.substr(root.size()), '/');
    if (entry.key.starts_with(usual) || entry.key.ends_with(kDrainSuffix) || path.size() < 3) {
      continue;
    }
    path.resize(path.size() - 2);
    if (ValidateDnsName(NameOfPath(path)).ok()) domains.insert(NameOfPath(path));
  }
  return domains;
}

}  // namespace

std::vector<status::Finding> ServiceFindings(const client::Caller& caller) {
  std::vector<status::Finding> findings;
  for (const std::string& domain : DomainsInUse(caller)) {
    const absl::StatusOr<ServiceSurvey> survey = SurveyServices(caller, {domain});
    if (!survey.ok()) continue;
    std::ranges::move(DownFindings(survey->instances, domain), std::back_inserter(findings));
  }
  return findings;
}

absl::StatusOr<Json> ServicesJson(const client::Caller& caller, const std::string& domain) {
  STELE_TRY_ASSIGN(const auto survey,
                   SurveyServices(caller, {.domain = domain, .reads_stamps = true}));
  Json answer = {{"services", Json::array()},
                 {"instances", StatesJson(survey.instances)},
                 {"drained_hosts", Json::array()},
                 {"is_partial", survey.is_partial},
                 {"warnings", WarningsOf(survey)}};
  for (const auto& [name, summary] : Summarize(survey.instances)) {
    Json counts = Json::object();
    for (const auto& [state, count] : summary.counts) counts[NameOf(state)] = count;
    answer["services"].push_back(
        {{"name", name}, {"is_down", summary.is_down}, {"counts", counts}});
  }
  for (const auto& [host, drain] : survey.keys.host_drains) {
    answer["drained_hosts"].push_back({{"host", Printable(host)},
                                       {"note", Printable(drain.note)},
                                       {"since", text::ToJson(drain.since)}});
  }
  return answer;
}

absl::StatusOr<Json> HealthJson(const client::Caller& caller, const std::string& domain) {
  STELE_TRY_ASSIGN(const auto survey, SurveyServices(caller, {domain}));
  Json list = Json::array();
  for (const InstanceStatus& each : survey.instances) {
    if (each.state > State::kFailing) continue;
    Json& item = list.emplace_back(RecordJson(each.record));
    if (!survey.keys.instances.at(each.key).report) continue;
    const bool is_ready = each.state == State::kReady;
    item["health"] = is_ready                        ? "healthy"
                     : each.state == State::kFailing ? "unhealthy"
                                                     : "starting";
    item["reason"] = is_ready ? "" : each.reason;
  }
  return list;
}

absl::StatusOr<Json> TimelineJson(const client::Caller& caller, const std::string& domain,
                                  const std::string& service) {
  constexpr std::size_t kShown = 100;
  STELE_TRY_ASSIGN(const auto survey, SurveyServices(caller, {domain, service}));
  STELE_TRY_ASSIGN(const auto recent,
                   ReadRecentChanges(caller, survey, absl::Now() - absl::Hours(24), 3));
  Json changes = Json::array();
  for (const StateChange& change : TimelineOf(survey.keys, recent)) {
    if (!service.empty() && change.status.record.service() != service) continue;
    if (!survey.MayRead(change.status.key) || changes.size() == kShown) continue;
    Json& item = changes.emplace_back(StatesJson({change.status})[0]);
    item["since"] = text::ToJson(change.stamp.time);
    item["user"] = Printable(change.stamp.user);
    item["revision"] = change.revision;
  }
  return Json{{"changes", changes}, {"has_history", !recent.is_unsupported}};
}

}  // namespace stele::service
