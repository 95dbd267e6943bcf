#include "src/server/recovery/moved_member.h"

#include <algorithm>

#include "fmt/format.h"
#include "spdlog/spdlog.h"
#include "src/server/recovery/join_plan.h"

namespace stele::server {

const stelepb::MemberRecord* EntryIfMoved(const Options& options,
                                          const std::vector<stelepb::MemberRecord>& members,
                                          raft::NodeId self) {
  const auto own = std::ranges::find(members, self.value, &stelepb::MemberRecord::id);
  const bool has_moved = own != members.end() && options.Given("initial-advertise-peer-urls") &&
                         !HasPeerUrls(*own, options.initial_advertise_peer_urls);
  return has_moved ? &*own : nullptr;
}

std::vector<std::string> OwnPeerUrls(const Options& options,
                                     const std::vector<stelepb::MemberRecord>& members,
                                     raft::NodeId self) {
  const auto own = std::ranges::find(members, self.value, &stelepb::MemberRecord::id);
  std::vector<std::string> urls;
  if (own == members.end() || EntryIfMoved(options, members, self) != nullptr) {
    urls = options.initial_advertise_peer_urls;
  }
  if (own != members.end()) {
    urls.insert(urls.end(), own->peer_urls().begin(), own->peer_urls().end());
  }
  return urls;
}

std::vector<PeerAddress> OthersByFlags(const Options& options,
                                       const std::vector<stelepb::MemberRecord>& members,
                                       raft::NodeId self) {
  std::vector<PeerAddress> others;
  if (EntryIfMoved(options, members, self) == nullptr) return others;
  for (const stelepb::MemberRecord& member : members) {
    // --join does not say who is where. A member refuses a link that is meant for another one, but
    // learns the caller's address from it.
    if (std::vector<std::string> urls = options.join_peer_urls; !urls.empty()) {
      std::stable_partition(urls.begin(), urls.end(),
                            [&](const auto& url) { return HasPeerUrls(member, {url}); });
      others.push_back({{member.id()}, std::move(urls)});
      continue;
    }
    const auto listed =
        std::ranges::find(options.initial_members, member.name(), &InitialMember::name);
    if (listed == options.initial_members.end() || member.name().empty()) continue;
    others.push_back({{member.id()}, listed->peer_urls});
  }
  return others;
}

void WarnIfMoved(const Options& options, const std::vector<stelepb::MemberRecord>& members,
                 raft::NodeId self) {
  const stelepb::MemberRecord* const own = EntryIfMoved(options, members, self);
  if (own == nullptr) return;
  if (options.replicas > 0) {
    return spdlog::info("this volume comes from {}; it now belongs to this StatefulSet",
                        fmt::join(own->peer_urls(), ","));
  }
  if (options.manages_certificates) {
    return spdlog::info(
        "this member has moved from {} to {}. If the others have moved too, give their new "
        "addresses with --join",
        fmt::join(own->peer_urls(), ","), fmt::join(options.initial_advertise_peer_urls, ","));
  }
  spdlog::warn(
      "--initial-advertise-peer-urls is {0}, but the cluster lists this member at {1}. Both are "
      "used. If it has moved, run `stele member update {2:x} --peer-urls={0}`",
      fmt::join(options.initial_advertise_peer_urls, ","), fmt::join(own->peer_urls(), ","),
      own->id());
}

}  // namespace stele::server
