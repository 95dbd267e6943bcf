#include "src/server/recovery/fetch_members.h"

#include <string>
#include <utility>

#include "fmt/format.h"

namespace stele::server {
namespace {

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

absl::Status AskMemberChange(const std::string& url, PeerNetwork* network, std::uint64_t cluster_id,
                             const stelepb::Command& change, absl::Duration timeout) {
  stelepb::MemberChangeQuestion question;
  question.set_cluster_id(cluster_id);
  *question.mutable_change() = change;
  return network
      ->CallOnce(url, "/stelepb.Peer/ChangeMembers", question.SerializeAsString(), timeout)
      .status();
}

}  // namespace stele::server
