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
  absl::StatusOr<stelepb::MemberList> cluster = FetchMembers(urls, network, kFetchTimeout);
  if (!cluster.ok()) {
    return absl::Status(
        cluster.status().code(),
        fmt::format("--initial-cluster: cannot fetch cluster info from peer urls: {}",
                    std::string(cluster.status().message())));
  }
  return MatchMembers(options, *cluster);
}

}  // namespace stele::server
