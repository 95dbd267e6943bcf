#include "src/features/follow/source_clients.h"

#include <algorithm>
#include <set>
#include <utility>

#include "fmt/format.h"
#include "src/features/follow/source_leases.h"

namespace stele::server {
namespace {

constexpr std::size_t kStreamSamples = 3;
constexpr absl::Duration kLookTimeout = absl::Seconds(2);
constexpr char kWatchStreamsMetric[] = "etcd_debugging_mvcc_watch_stream_total";

// Returns the leases that clients may be renewing at the source itself. A frozen etcd goes on
// renewing leases, so their holders would not learn of a promotion. They may be silent for most of
// a TTL, so each lease must show that its last use came through this cluster.
std::vector<std::int64_t> LeasesUsedDirectly(const FollowMember& member) {
  constexpr absl::Duration kTtlPrecision = absl::Seconds(3);
  const Reader::View view = member.View();
  // Only a promotion needs to know, and it costs a call for each lease.
  if (member.source->is_read_only() || view->follow().plan().keeps_source()) return {};
  std::vector<SourceCall> calls;
  for (const storage::LeaseChange& lease : view->Leases()) {
    if (absl::Seconds(lease.ttl_seconds) >= kLongLease ||
        member.board->SinceLeaseUsed(lease.id) < kTtlPrecision) {
      continue;
    }
    const absl::StatusOr<storage::KeyPage> keys =
        view->LeaseKeyPage(lease.id, "", storage::KeyPage::kBytes);
    if (keys.ok() && !keys->keys.empty()) calls.push_back(TimeToLiveCall(lease.id, kLookTimeout));
  }
  const absl::Duration began = member.Now();
  const std::vector<absl::StatusOr<std::string>> results = member.CallAll(std::move(calls));
  const absl::Duration margin = kTtlPrecision + (member.Now() - began);
  std::vector<std::int64_t> leases;
  for (const absl::StatusOr<std::string>& bytes : results) {
    const auto lease = Parsed<etcdserverpb::LeaseTimeToLiveResponse>(bytes);
    if (!lease.ok() || lease->grantedttl() <= 0) continue;
    const absl::Duration age = absl::Seconds(lease->grantedttl() - lease->ttl());
    if (age + margin < member.board->SinceLeaseUsed(lease->id())) leases.push_back(lease->id());
  }
  return leases;
}

}  // namespace

SourceClients::Sample SourceClients::TakeSample(const FollowMember& member, Signs* signs) {
  const std::vector<std::string>& endpoints = member.source->endpoints();
  Sample sample{.time = member.Now(), .calls = {}};
  if (!member.Plan().keeps_source()) sample.watch_streams = -1;  // one is this cluster's
  std::set<std::uint64_t> members;
  std::size_t silent = 0;
  for (std::size_t i = 0; i < endpoints.size(); ++i) {
    const auto barrier = member.Barrier(kLookTimeout, static_cast<int>(i));
    if (!barrier.ok()) {
      ++silent;
      signs->lasting.push_back(fmt::format("unknown, because {} does not answer", endpoints[i]));
    }
    if (!barrier.ok() || !members.insert(barrier->member_id()).second) continue;
    const absl::StatusOr<std::string> page =
        member.source->MetricsPage(static_cast<int>(i), kSourceTimeout);
    if (!page.ok() || page->find(kWatchStreamsMetric) == std::string::npos) {
      signs->lasting.push_back(
          fmt::format("unknown, because {}/metrics cannot be read ({})", endpoints[i],
                      page.ok() ? "it is another page" : std::string(page.status().message())));
      continue;
    }
    const char* const renewal = "grpc_method=\"LeaseKeepAlive\"";
    sample.watch_streams += SumOfMetric(*page, kWatchStreamsMetric);
    sample.renewal_streams += SumOfMetric(*page, "grpc_server_started_total", renewal) -
                              SumOfMetric(*page, "grpc_server_handled_total", renewal);
    sample.calls[i] = CountForeignCalls(*page, member.replica.facts->cluster_id());
    if (!sample.calls[i].is_direct) {
      signs->lasting.push_back(fmt::format("unknown, because {} is a proxy", endpoints[i]));
    }
    signs->quota_bytes = SumOfMetric(*page, "etcd_server_quota_backend_bytes");
  }
  const auto listed = member.Call<etcdserverpb::MemberListResponse>(
      {"/etcdserverpb.Cluster/MemberList", "", kLookTimeout});
  if (!listed.ok()) {
    if (silent == 0) signs->lasting.emplace_back("unknown, because the source does not answer");
  } else if (std::cmp_greater(
                 std::ranges::count(listed->members(), false, &etcdserverpb::Member::islearner),
                 members.size() + silent)) {
    signs->lasting.emplace_back("unknown, because --follow does not list every member");
  }
  if (!listed.ok()) return sample;
  // Without a silent endpoint, the list may be short on purpose, as with a load balancer.
  const std::lock_guard lock(mutex_);
  answered_.insert(members.begin(), members.end());
  signs->unlisted.emplace();
  for (const etcdserverpb::Member& each : listed->members()) {
    if (silent == 0 || each.islearner() || each.clienturls().empty() ||
        answered_.contains(each.id()) ||
        std::ranges::find_first_of(each.clienturls(), endpoints) != each.clienturls().end()) {
      continue;
    }
    signs->unlisted->push_back(each.clienturls(0));
  }
  std::ranges::sort(*signs->unlisted);
  return sample;
}

void SourceClients::Judge(Signs* signs) const {
  const Sample& newest = samples_.back();
  Sample least = newest;
  for (std::size_t i = samples_.size() - std::min(samples_.size(), kStreamSamples);
       i < samples_.size(); ++i) {
    least.watch_streams = std::min(least.watch_streams, samples_[i].watch_streams);
    least.renewal_streams = std::min(least.renewal_streams, samples_[i].renewal_streams);
  }
  signs->has_streams = least.watch_streams > 0 || least.renewal_streams > 0;
  if (least.watch_streams > 0) {
    signs->lasting.push_back(fmt::format("watch streams: {}", least.watch_streams));
  }
  if (least.renewal_streams > 0) {
    signs->lasting.push_back(fmt::format("lease renewal streams: {}", least.renewal_streams));
  }
  const Sample& oldest = samples_.front();
  signs->is_complete =
      newest.time - oldest.time >= kUnusedAfter && oldest.calls.size() >= newest.calls.size();
  bool has_read = false;
  bool has_used_data = false;
  for (const auto& [endpoint, before] : oldest.calls) {
    if (!newest.calls.contains(endpoint)) continue;
    has_read |= newest.calls.at(endpoint).ranges > before.ranges;
    has_used_data |= newest.calls.at(endpoint).HasUsedDataSince(before);
  }
  if (has_read) signs->recent.emplace_back("reads in the last 10 s");
  if (has_used_data && !has_read) signs->recent.emplace_back("requests in the last 10 s");
}

SourceClients::Signs SourceClients::Look(const FollowMember& member) {
  Signs signs;
  Sample sample = TakeSample(member, &signs);
  {
    const std::lock_guard lock(mutex_);
    samples_.push_back(std::move(sample));
    while (samples_.size() > kStreamSamples &&
           samples_.back().time - samples_[1].time >= kUnusedAfter) {
      samples_.pop_front();
    }
    Judge(&signs);
  }
  if (member.board->SinceDirectWrite() < kUnusedAfter) {
    signs.recent.emplace_back("writes in the last 10 s");
  }
  if (const std::vector<std::int64_t> leases = LeasesUsedDirectly(member); !leases.empty()) {
    signs.recent.push_back(fmt::format("leases last granted or renewed there: {}, such as {:016x}",
                                       leases.size(), leases.front()));
  }
  std::vector<std::string> all = signs.recent;
  all.insert(all.end(), signs.lasting.begin(), signs.lasting.end());
  member.board->SetSourceClients(std::move(all));
  return signs;
}

}  // namespace stele::server
