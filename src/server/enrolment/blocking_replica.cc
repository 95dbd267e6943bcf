#include "src/server/enrolment/blocking_replica.h"

#include <algorithm>
#include <chrono>
#include <future>
#include <memory>

#include "src/server/api/member_rules.h"
#include "src/server/rpc/errors.h"

namespace stele::server {
namespace {

// `start` gets the function that delivers the result.
template <class Result, class Start>
Result AwaitResult(Start start) {
  constexpr std::chrono::seconds kPatience(3);
  const auto promise = std::make_shared<std::promise<Result>>();
  std::future<Result> result = promise->get_future();
  start([promise](Result value) { promise->set_value(std::move(value)); });
  if (result.wait_for(kPatience) != std::future_status::ready) return TimeoutError();
  return result.get();
}

}  // namespace

absl::StatusOr<Reader::View> BlockingReplica::Read() const {
  return AwaitResult<absl::StatusOr<Reader::View>>(
      [this](auto deliver) { reader->Linearizable(std::move(deliver)); });
}

absl::Status BlockingReplica::Propose(stelepb::Command command) const {
  command.mutable_caller()->set_server(true);
  return AwaitResult<absl::Status>([&](const auto& deliver) {
    proposer->Propose(&command,
                      [deliver](const storage::CommandResult& result) { deliver(result.status); });
  });
}

absl::Status BlockingReplica::ChangeMembers(stelepb::Command change) const {
  change.mutable_caller()->set_server(true);
  return AwaitResult<absl::Status>([&](const auto& deliver) {
    members->Change(std::move(change), [deliver](const auto& result) { deliver(result.status()); });
  });
}

absl::Status BlockingReplica::Put(const std::string& name, const std::string& value,
                                  std::optional<std::uint64_t> if_version) const {
  stelepb::Command command;
  stelepb::SettingChange* const change = command.mutable_setting();
  change->set_name(name);
  change->set_value(value);
  change->set_check_version(if_version.has_value());
  change->set_if_version(if_version.value_or(0));
  return Propose(std::move(command));
}

absl::Status BlockingReplica::Remove(const std::string& name) const {
  stelepb::Command command;
  command.mutable_setting()->set_name(name);
  command.mutable_setting()->set_remove(true);
  return Propose(std::move(command));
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
