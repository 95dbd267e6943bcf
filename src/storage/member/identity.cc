#include "src/storage/member/identity.h"

#include <algorithm>
#include <utility>

#include "src/base/url.h"

namespace stele::server {

std::vector<PeerAddress> OthersOf(const std::vector<stelepb::MemberRecord>& members,
                                  raft::NodeId self) {
  std::vector<PeerAddress> others;
  for (const stelepb::MemberRecord& member : members) {
    if (member.id() == self.value) continue;
    PeerAddress address{{member.id()}, {}};
    for (const std::string& url : member.peer_urls()) {
      if (ParseUrl(url).ok()) address.urls.push_back(url);
    }
    if (!address.urls.empty()) others.push_back(std::move(address));
  }
  return others;
}

bool HasMember(const std::vector<stelepb::MemberRecord>& members, raft::NodeId id) {
  return std::any_of(members.begin(), members.end(),
                     [id](const auto& member) { return member.id() == id.value; });
}

std::vector<raft::NodeId> VotersOf(const std::vector<stelepb::MemberRecord>& members) {
  std::vector<raft::NodeId> voters;
  for (const stelepb::MemberRecord& member : members) {
    if (!member.is_learner()) voters.push_back({member.id()});
  }
  return voters;
}

}  // namespace stele::server
