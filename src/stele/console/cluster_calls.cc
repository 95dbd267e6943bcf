#include "src/stele/console/cluster_calls.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <iterator>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "absl/time/clock.h"
#include "src/base/status_macros.h"
#include "src/stele/config/visible_keys.h"
#include "src/stele/delivery/rollout_survey.h"
#include "src/stele/status/activity.h"
#include "src/stele/status/list_json.h"
#include "src/stele/status/quota_use.h"
#include "src/stele/status/status_text.h"

namespace stele::console {
namespace {

constexpr int kWatchersOfMember = 200;
constexpr std::size_t kLeasesInPage = 50;
constexpr int kKeysOfLease = 5;
constexpr std::size_t kQueuePlacesMax = 200;

// The store lists leases only to a user who may read all their keys.
absl::StatusOr<std::set<std::int64_t>> VisibleLeases(const client::Caller& caller,
                                                     bool* is_partial) {
  std::set<std::int64_t> ids;
  const auto listed = caller.client->LeaseList(caller.options);
  *is_partial = absl::IsPermissionDenied(listed.status());
  if (*is_partial) {
    const auto visible =
        client::ScanVisible(caller, "", 0, /*keys_only=*/true,
                            [&ids](mvccpb::KeyValue& kv) { ids.insert(kv.lease()); });
    if (!visible.ok()) return visible.status();
    ids.erase(0);
    return ids;
  }
  if (!listed.ok()) return listed.status();
  for (const etcdserverpb::LeaseStatus& lease : listed->leases()) ids.insert(lease.id());
  return ids;
}

}  // namespace

Answer Members::Overview() {
  const std::lock_guard lock(mutex_);
  const status::Survey survey = surveyor_.Run();
  status::Verdict verdict = status::Judge(survey, absl::Now());
  if (survey.has_quorum && !survey.lacks_source) {
    std::ranges::move(delivery::RolloutFindings(surveyor_.BestCaller(survey)),
                      std::back_inserter(verdict.findings));
  }
  Json overview = {{"status", status::StatusJson(survey, verdict)}};
  const auto activity = status::ClusterActivity(surveyor_, survey);
  if (activity.ok()) {
    overview["activity"] = status::ActivityJson(*activity);
  } else {
    overview["activity_error"] = std::string(activity.status().message());
  }
  overview["quotas"] = Json::array();
  if (const auto quotas = status::ClusterQuotas(surveyor_, survey); quotas.ok()) {
    for (const stelepb::QuotaUse& use : *quotas) {
      overview["quotas"].push_back(status::QuotaJson(use));
    }
  }
  return overview;
}

Answer Members::Watchers() {
  const std::lock_guard lock(mutex_);
  const status::Survey survey = surveyor_.Run();
  if (survey.members.empty()) return absl::UnavailableError(survey.error);
  stelepb::WatchersRequest request;
  request.set_limit(kWatchersOfMember);
  Json watchers = Json::array();
  Json silent = Json::array();
  std::int64_t total = 0;
  for (const status::MemberState& member : survey.members) {
    if (!ServesClients(member)) continue;
    if (!member.report) {
      silent.push_back(status::NameOf(member));
      continue;
    }
    STELE_TRY_ASSIGN(const auto listed,
                     status::VisibleWatchers(surveyor_.CallerOf(member), &request));
    total += listed.total();
    for (const stelepb::WatcherInfo& watcher : listed.watchers()) {
      watchers.push_back(status::WatcherJson(member, watcher));
    }
  }
  return Json{{"watchers", std::move(watchers)},
              {"total", total},
              {"silent", std::move(silent)},
              {"is_partial", request.only_own()}};
}

Answer ReadLeases(const client::Caller& caller, Fields& fields) {
  const auto offset = static_cast<std::size_t>(fields.Number("offset"));
  if (!fields.status().ok()) return fields.status();
  bool is_partial = false;
  STELE_TRY_ASSIGN(const std::set<std::int64_t> listed, VisibleLeases(caller, &is_partial));
  const std::vector<std::int64_t> ids(listed.begin(), listed.end());
  Json leases = Json::array();
  for (std::size_t i = offset; i < std::min(ids.size(), offset + kLeasesInPage); ++i) {
    const auto lease = caller.client->LeaseTimeToLive(ids[i], /*keys=*/true, caller.options);
    if (absl::IsPermissionDenied(lease.status())) {
      leases.push_back({{"id", LeaseText(ids[i])}, {"error", "has keys that you may not read"}});
      continue;
    }
    if (!lease.ok()) return lease.status();
    if (lease->ttl() < 0) continue;
    Json keys = Json::array();
    for (int k = 0; k < std::min(lease->keys_size(), kKeysOfLease); ++k) {
      keys.push_back(Encoded(lease->keys(k)));
    }
    leases.push_back({{"id", LeaseText(ids[i])},
                      {"ttl", lease->ttl()},
                      {"granted_ttl", lease->grantedttl()},
                      {"keys", std::move(keys)},
                      {"key_count", lease->keys_size()}});
  }
  return Json{{"leases", std::move(leases)},
              {"total", ids.size()},
              {"page_size", kLeasesInPage},
              {"is_partial", is_partial}};
}

Answer ReadLocks(const client::Caller& caller, Fields& fields) {
  const std::string prefix = fields.Bytes("prefix");
  if (!fields.status().ok()) return fields.status();
  STELE_TRY_ASSIGN(
      const status::Queues queues,
      status::FindQueues(caller, prefix.empty() ? std::nullopt : std::optional(prefix)));
  Json places = Json::array();
  std::size_t total = 0;
  for (const status::Queue& queue : queues.all) {
    for (const mvccpb::KeyValue& kv : queue.keys) {
      if (++total > kQueuePlacesMax) continue;
      places.push_back(status::QueuePlaceJson(caller, queue, kv));
      places.back()["key"] = Encoded(kv.key());
    }
  }
  return Json{{"places", std::move(places)}, {"total", total}, {"is_partial", !queues.is_whole}};
}

}  // namespace stele::console
