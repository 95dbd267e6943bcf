#include "src/server/recovery/fetch_members.h"

#include <string>
#include <utility>

#include "fmt/format.h"

namespace stele::server {
namespace {

constexpr absl::Duration kFetchTimeout = absl::Seconds(10);

absl::StatusOr<stelepb::MemberList> FetchFrom(const std::string& url, PeerNetwork* network,
                                              absl::Duration timeout,
                                              const stelepb::MemberListQuestion& question) {
  const absl::StatusOr<std::string> bytes =
      network->CallOnce(url, "/stelepb.Peer/ListMembers", question.SerializeAsString(), timeout);
  if (!bytes.ok()) return bytes.status();
  stelepb::MemberList list;
  if (!list.ParseFromString(*bytes)) return absl::InternalError("malformed answer");
  return list;
}

}  // namespace

absl::StatusOr<stelepb::MemberList> FetchMembers(const std::vector<std::string>& urls,
                                                 PeerNetwork* network, absl::Duration timeout,
                                                 const stelepb::MemberListQuestion& question) {
  absl::Status failure = absl::UnavailableError("no other member is named");
  for (const std::string& url : urls) {
    absl::StatusOr<stelepb::MemberList> list = FetchFrom(url, network, timeout, question);
    if (list.ok()) return list;
    failure = absl::Status(list.status().code(),
                           fmt::format("{}: {}", url, std::string(list.status().message())));
  }
  return failure;
}

absl::StatusOr<JoinPlan> PlanJoin(const Options& options, PeerNetwork* network) {
  std::vector<std::string> urls;
  for (const InitialMember& member : options.initial_members) {
    if (member.name == options.name) continue;
    urls.insert(urls.end(), member.peer_urls.begin(), member.peer_urls.end());
  }
  absl::Status unreachable = absl::UnavailableError("no other member is named");
  absl::Status unmatched;
  // One of them may have become a cluster of its own, by a restore or --force-new-cluster.
  for (const std::string& url : urls) {
    const absl::StatusOr<stelepb::MemberList> cluster = FetchMembers({url}, network, kFetchTimeout);
    if (!cluster.ok()) {
      unreachable = cluster.status();
      continue;
    }
    absl::StatusOr<JoinPlan> plan = MatchMembers(options, *cluster);
    if (plan.ok()) return plan;
    unmatched.Update(plan.status());
  }
  if (!unmatched.ok()) return unmatched;
  return absl::Status(unreachable.code(),
                      fmt::format("--initial-cluster: cannot fetch cluster info from peer urls: {}",
                                  std::string(unreachable.message())));
}

}  // namespace stele::server
