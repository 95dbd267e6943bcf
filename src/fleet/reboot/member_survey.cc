#include "src/fleet/reboot/member_survey.h"

#include <thread>

#include "absl/strings/str_cat.h"
#include "src/base/status_macros.h"
#include "src/client/client.h"
#include "src/fleet/reboot/host_addresses.h"

namespace stele::fleet::reboot {
namespace {

constexpr client::CallOptions kProbeLimit = {absl::Seconds(2)};

struct ReachedVoter {
  std::unique_ptr<client::Client> client;
  etcdserverpb::StatusResponse status;
};

absl::StatusOr<ReachedVoter> Reach(const ConnectMember& connect, const Voter& voter) {
  std::string problem = "it has not started yet";
  for (const std::string& url : voter.client_urls) {
    auto client = connect(url);
    const auto status = client.ok() ? (*client)->Status(kProbeLimit) : client.status();
    if (status.ok() && status->header().member_id() == voter.id) {
      return ReachedVoter{*std::move(client), *status};
    }
    problem = status.ok() ? "another member answers at " + url
                          : absl::StrCat(url, ": ", status.status().message());
  }
  return absl::UnavailableError(problem);
}

std::string ProblemOf(const ReachedVoter& voter) {
  if (!voter.status.errors().empty()) return voter.status.errors(0);
  // A linearizable read succeeds only on a member that has a leader and has caught up.
  const absl::Status read = voter.client->MemberList(/*linearizable=*/true, kProbeLimit).status();
  return read.ok() ? "" : absl::StrCat("it serves no current reads: ", read.message());
}

}  // namespace

absl::StatusOr<Voters> ListVoters(client::Client& client) {
  STELE_TRY_ASSIGN(const auto list, client.MemberList());
  Voters voters;
  for (const etcdserverpb::Member& member : list.members()) {
    if (member.islearner()) continue;
    Voter& voter = voters.emplace_back();
    voter.id = member.id();
    voter.name = member.name().empty() ? absl::StrCat(absl::Hex(member.id())) : member.name();
    voter.client_urls.assign(member.clienturls().begin(), member.clienturls().end());
    Strings urls = voter.client_urls;
    urls.insert(urls.end(), member.peerurls().begin(), member.peerurls().end());
    for (const std::string& url : urls) {
      for (std::string& host : AddressesOfUrl(url)) voter.hosts.push_back(std::move(host));
    }
  }
  return voters;
}

void ProbeVoters(const ConnectMember& connect, Voters& voters) {
  std::vector<std::thread> probes;
  for (Voter& voter : voters) {
    probes.emplace_back([&connect, &voter] {
      const absl::StatusOr<ReachedVoter> reached = Reach(connect, voter);
      voter.leads = reached.ok() && reached->status.leader() == voter.id;
      voter.problem = reached.ok() ? ProblemOf(*reached) : std::string(reached.status().message());
    });
  }
  for (std::thread& probe : probes) probe.join();
}

absl::Status MoveLeader(const ConnectMember& connect, const LeaderMove& move) {
  const absl::StatusOr<ReachedVoter> leader = Reach(connect, move.from);
  return leader.ok() ? leader->client->MoveLeader(move.to.id).status() : leader.status();
}

}  // namespace stele::fleet::reboot
