#include "src/stele/console/cluster_calls.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <iterator>
#include <optional>
#include <string>
#include <vector>

#include "absl/time/clock.h"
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
    const auto listed = client::Watchers(surveyor_.CallerOf(member), request);
    if (!listed.ok()) return status::ExplainInspectError(listed.status());
    total += listed->total();
    for (const stelepb::WatcherInfo& watcher : listed->watchers()) {
      watchers.push_back(status::WatcherJson(member, watcher));
    }
  }
  return Json{{"watchers", std::move(watchers)}, {"total", total}, {"silent", std::move(silent)}};
}

Answer ReadLeases(const client::Caller& caller, Fields& fields) {
  const auto offset = static_cast<std::size_t>(fields.Number("offset"));
  if (!fields.status().ok()) return fields.status();
  const auto listed = caller.client->LeaseList(caller.options);
  if (!listed.ok()) return listed.status();
  std::vector<std::int64_t> ids;
  for (const etcdserverpb::LeaseStatus& lease : listed->leases()) ids.push_back(lease.id());
  std::ranges::sort(ids);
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
  return Json{{"leases", std::move(leases)}, {"total", ids.size()}, {"page_size", kLeasesInPage}};
}

Answer ReadLocks(const client::Caller& caller, Fields& fields) {
  const std::string prefix = fields.Bytes("prefix");
  if (!fields.status().ok()) return fields.status();
  const absl::StatusOr<std::vector<status::Queue>> queues =
      status::FindQueues(caller, prefix.empty() ? std::nullopt : std::optional(prefix));
  if (!queues.ok()) return queues.status();
  Json places = Json::array();
  std::size_t total = 0;
  for (const status::Queue& queue : *queues) {
    for (const mvccpb::KeyValue& kv : queue.keys) {
      if (++total > kQueuePlacesMax) continue;
      places.push_back(status::QueuePlaceJson(caller, queue, kv));
      places.back()["key"] = Encoded(kv.key());
    }
  }
  return Json{{"places", std::move(places)}, {"total", total}};
}

}  // namespace stele::console
