#include "src/stele/delivery/rollout_survey.h"

#include <algorithm>
#include <iterator>
#include <set>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "src/base/status_macros.h"
#include "src/base/text/printable.h"
#include "src/command/own_grants.h"
#include "src/stele/delivery/rollout_store.h"
#include "src/stele/service/service_access.h"

namespace stele::delivery {
namespace {

bool Overlaps(const text::Strings& prefixes, const std::string& prefix) {
  return std::ranges::any_of(prefixes, [&prefix](const std::string& each) {
    return each.starts_with(prefix) || prefix.starts_with(each);
  });
}

std::set<std::string> NamesIn(const stele::Changes& records) {
  std::set<std::string> names;
  for (const stele::Entry& entry : records.entries) {
    const std::string rest = entry.key.substr(std::string_view(kRolloutsRoot).size());
    names.insert(rest.substr(0, rest.find('/')));
  }
  return names;
}

absl::StatusOr<std::set<std::string>> ReadableRollouts(const client::Caller& caller) {
  const auto visible = service::ReadVisible(caller, kRolloutsRoot, 0, /*keys_only=*/true);
  if (!visible.ok()) return visible.status();
  std::set<std::string> names = NamesIn(visible->keys);
  std::erase_if(names, [&visible](const std::string& name) {
    const client::KeyRange whole = client::KeyRange::Prefix(RolloutPrefix(name));
    const std::vector<client::KeyRange> parts = cli::PartsWithin(visible->ranges, whole);
    return parts.size() != 1 || parts[0].key != whole.key || parts[0].end != whole.end;
  });
  return names;
}

// A grant for all rollouts would show the user the hosts and prefixes of other teams.
absl::Status AllRolloutsDenied(const client::Caller& caller) {
  const std::set<std::string> names = ReadableRollouts(caller).value_or(std::set<std::string>());
  if (!names.empty()) {
    return absl::PermissionDeniedError(
        "the user may not read all rollouts, so name one (`apply` takes --rollout NAME); it may "
        "read: " +
        text::Printable(absl::StrJoin(names, ", ")));
  }
  return absl::PermissionDeniedError(
      "the user may not read all rollouts, so name one (`apply` takes --rollout NAME); the "
      "refusal then names the grants");
}

}  // namespace

std::string GroupReport::Headline() const {
  if (result && !result->ok()) {
    return text::Printable(absl::StrCat("Rollout ", name, ": ", result->message()));
  }
  const auto count = std::ranges::count_if(replicas, [this](const auto& each) {
    return each.second.digest == latest.digest && each.second.health == Health::kHealthy;
  });
  return absl::StrCat("Rollout ", text::Printable(name), ": ", count, " of ", replicas.size(),
                      " replicas run the newest configuration");
}

absl::StatusOr<std::vector<GroupReport>> SurveyRollouts(const client::Caller& caller,
                                                        const std::string& only,
                                                        const std::string& prefix,
                                                        std::vector<cli::KeyGrant> needed) {
  const auto records = ReadPrefix(caller, only.empty() ? kRolloutsRoot : RolloutPrefix(only), 0);
  if (only.empty() && absl::IsPermissionDenied(records.status())) return AllRolloutsDenied(caller);
  if (!records.ok()) {
    needed.push_back(cli::KeyGrant::Read(RolloutPrefix(only)));
    return cli::WithMissingGrants(records.status(), caller, needed);
  }
  std::vector<GroupReport> reports;
  for (const std::string& name : NamesIn(*records)) {
    STELE_TRY_ASSIGN(const RolloutView view, DecodeRollout(name, *records));
    std::map<std::string, std::map<std::string, ReplicaRecord>> groups;
    std::map<std::string, ReplicaRecord> known = view.replicas;
    known.insert(view.roster.begin(), view.roster.end());
    for (const auto& [id, replica] : known) {
      if (Overlaps(replica.prefixes, prefix)) groups[replica.group][id] = replica;
    }
    for (auto& [group, replicas] : groups) {
      const text::Strings& prefixes = replicas.begin()->second.prefixes;
      const auto keys = ReadKeys(caller, prefixes, records->revision);
      if (!keys.ok()) {
        std::ranges::transform(prefixes, std::back_inserter(needed), cli::KeyGrant::Read);
        return cli::WithMissingGrants(keys.status(), caller, needed);
      }
      const Configuration good = view.GoodOf(group);
      const Configuration latest = ConfigurationOf(*keys, good);
      // Replicas of release 0.7.0 know the keys by an alias.
      const RolloutView renamed = view.Renamed(group, latest);
      for (auto& [id, replica] : replicas) {
        if (renamed.replicas.contains(id)) replica = renamed.replicas.at(id);
      }
      reports.push_back({name, group, replicas, latest, good,
                         ResultOf(renamed, group, latest.digest), view.LostOf(group)});
    }
  }
  return reports;
}

absl::StatusOr<std::vector<GroupReport>> SurveyVisibleRollouts(const client::Caller& caller,
                                                               bool* is_whole) {
  auto all = SurveyRollouts(caller, "", "");
  *is_whole = !absl::IsPermissionDenied(all.status());
  if (*is_whole) return all;
  STELE_TRY_ASSIGN(const std::set<std::string> names, ReadableRollouts(caller));
  std::vector<GroupReport> reports;
  for (const std::string& name : names) {
    auto own = SurveyRollouts(caller, name, "");
    if (absl::IsPermissionDenied(own.status())) continue;
    if (!own.ok()) return own.status();
    std::ranges::move(*own, std::back_inserter(reports));
  }
  return reports;
}

std::vector<status::Finding> RolloutFindings(const client::Caller& caller) {
  bool is_whole = true;
  const auto reports = SurveyVisibleRollouts(caller, &is_whole);
  if (absl::IsDataLoss(reports.status()) || absl::IsResourceExhausted(reports.status())) {
    return {status::Found("rollout", "",
                          absl::StrCat("the rollouts cannot be read: ", reports.status().message()),
                          "correct that, then run: stele rollout status")};
  }
  std::vector<status::Finding> findings;
  if (!reports.ok()) return findings;
  for (const GroupReport& report : *reports) {
    const auto behind = std::ranges::count_if(report.replicas, [&report](const auto& each) {
      return each.second.digest != report.latest.digest || each.second.health == Health::kFailing;
    });
    if (behind == 0) continue;
    // The name comes from a key, and the fix may be pasted into a shell.
    const std::string name = ValidateRolloutName(report.name).ok() ? report.name : "NAME";
    findings.push_back(
        status::Found("rollout", text::Printable(report.name),
                      absl::StrCat(behind, " of ", report.replicas.size(),
                                   " replicas of the rollout ", text::Printable(report.name),
                                   " do not run the stored keys", report.result ? "" : " yet"),
                      "see why with: stele rollout status " + name));
  }
  return findings;
}

}  // namespace stele::delivery
