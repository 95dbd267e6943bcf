#include "src/server/replication/blocking_replica.h"

#include <algorithm>

#include "src/server/api/member_rules.h"
#include "src/server/rpc/errors.h"
#include "src/server/rpc/setting_port.h"
#include "src/server/runtime/awaited.h"

namespace stele::server {
namespace {

// `start` gets the function that delivers the result.
template <class Result, class Start>
Result AwaitResult(Host* host, Start start) {
  const Awaited<Result> result(host);
  start([result](Result value) { result.Set(std::move(value)); });
  return result.WaitFor(absl::Seconds(3)).value_or(TimeoutError());
}

absl::Status AwaitSetting(const BlockingReplica& replica, const stelepb::SettingChange& change) {
  return AwaitResult<absl::StatusOr<std::uint64_t>>(
             replica.host,
             [&](auto deliver) { ProposeSetting(replica.proposer, change, std::move(deliver)); })
      .status();
}

}  // namespace

absl::StatusOr<Reader::View> BlockingReplica::Read() const {
  if (const ServiceState state = facts->service(); state.refuses_requests()) {
    return absl::UnavailableError(OutageText(state.outage));
  }
  return AwaitResult<absl::StatusOr<Reader::View>>(
      host, [this](auto deliver) { reader->Linearizable(std::move(deliver)); });
}

absl::Status BlockingReplica::Propose(stelepb::Command command) const {
  command.mutable_caller()->set_server(true);
  return AwaitResult<absl::Status>(host, [&](const auto& deliver) {
    proposer->Propose(&command,
                      [deliver](const storage::CommandResult& result) { deliver(result.status); });
  });
}

absl::Status BlockingReplica::ChangeMembers(stelepb::Command change) const {
  change.mutable_caller()->set_server(true);
  return AwaitResult<absl::Status>(host, [&](const auto& deliver) {
    members->Change(std::move(change), [deliver](const auto& result) { deliver(result.status()); });
  });
}

absl::Status BlockingReplica::Put(const std::string& name, const std::string& value,
                                  std::optional<std::uint64_t> if_version) const {
  return AwaitSetting(*this, SettingPut(name, value, if_version));
}

absl::Status BlockingReplica::Remove(const std::string& name) const {
  stelepb::SettingChange change;
  change.set_name(name);
  change.set_remove(true);
  return AwaitSetting(*this, change);
}

std::optional<stelepb::Setting> FindSetting(const storage::ReadView& view,
                                            const std::string& name) {
  std::vector<stelepb::Setting> found = view.Settings(name);
  if (found.empty() || found.front().name() != name) return std::nullopt;
  return std::move(found.front());
}

MemberUrls UrlsOfMembers(std::vector<stelepb::MemberRecord> members, std::uint64_t except) {
  std::stable_partition(members.begin(), members.end(), CountsAsVoter);
  MemberUrls urls;
  for (const stelepb::MemberRecord& member : members) {
    if (member.id() == except) continue;
    urls.peers.insert(urls.peers.end(), member.peer_urls().begin(), member.peer_urls().end());
    if (!member.client_urls().empty()) urls.clients.push_back(member.client_urls(0));
  }
  return urls;
}

}  // namespace stele::server
