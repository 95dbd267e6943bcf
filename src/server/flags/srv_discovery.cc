#include "src/server/flags/srv_discovery.h"

#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_join.h"
#include "absl/time/clock.h"
#include "fmt/format.h"
#include "spdlog/spdlog.h"
#include "src/base/monotonic_time.h"
#include "src/base/status_macros.h"
#include "src/storage/member/data_dir.h"
#include "src/storage/member/listed_urls.h"

namespace stele::server {
namespace {

// The member whose URL is one of `advertised`, or resolves to the same address; null if none does.
const InitialMember* FindByAdvertisedUrl(const std::vector<InitialMember>& members,
                                         const std::vector<std::string>& advertised) {
  for (const bool resolve : {false, true}) {
    for (const InitialMember& member : members) {
      for (const std::string& url : advertised) {
        const std::vector<std::string> own = {url};
        if ((resolve ? AsListed(members, member.name, own) : own) == member.peer_urls) {
          return &member;
        }
      }
    }
  }
  return nullptr;
}

}  // namespace

absl::Status TakeMembersFromDns(Options* options, const SrvLookup& lookup) {
  // A partial answer would make this member bootstrap another cluster than the others do.
  STELE_TRY_ASSIGN(const std::vector<std::string> urls,
                   DiscoverUrls({.service = "etcd-server",
                                 .suffix = options->discovery_srv_name,
                                 .domain = options->discovery_srv,
                                 .allow_partial = false},
                                lookup));
  std::vector<InitialMember> listed;
  for (const std::string& url : urls) listed.push_back({url, {url}});
  const InitialMember* self = FindByAdvertisedUrl(listed, options->initial_advertise_peer_urls);
  if (self == nullptr) {
    return absl::NotFoundError(fmt::format(
        "cannot find this member's peer URL {} in the SRV records, which list {}",
        absl::StrJoin(options->initial_advertise_peer_urls, ","), absl::StrJoin(urls, ",")));
  }
  const std::string cluster =
      absl::StrJoin(listed, ",", [&](std::string* out, const InitialMember& member) {
        *out += fmt::format("{}={}", &member == self ? options->name : member.name, member.name);
      });
  STELE_TRY_ASSIGN(std::vector<InitialMember> members, ParseInitialCluster(cluster));
  options->initial_advertise_peer_urls = self->peer_urls;
  options->initial_cluster = cluster;
  options->initial_cluster_given = true;
  options->initial_members = std::move(members);
  return absl::OkStatus();
}

absl::Status DiscoverMembers(Options* options, absl::Duration timeout,
                             const std::function<bool()>& stop) {
  if (options->discovery_srv.empty()) return absl::OkStatus();
  // Errors about the initial members name this flag. And as long as the list counts as given but
  // is not filled, the member does not bootstrap a cluster of its own.
  const std::string origin = options->Origin("discovery-srv");
  options->origins["initial-cluster"] = origin;
  if (DataDir::IsBootstrapped(options->data_dir)) return absl::OkStatus();
  constexpr absl::Duration kRetryInterval = absl::Milliseconds(500);
  const auto deadline = MonotonicNow() + timeout;
  absl::Status logged;
  while (!stop()) {
    const absl::Status status = TakeMembersFromDns(options);
    if (status.ok()) {
      spdlog::info("{}: found {} initial members", origin, options->initial_members.size());
      return absl::OkStatus();
    }
    const std::string problem = fmt::format("{}: {}", origin, std::string(status.message()));
    if (MonotonicNow() >= deadline) {
      return absl::FailedPreconditionError(problem + "; correct DNS, or use --initial-cluster");
    }
    if (std::exchange(logged, status) != status) spdlog::warn("{}; retrying", problem);
    absl::SleepFor(kRetryInterval);
  }
  return absl::CancelledError();
}

}  // namespace stele::server
