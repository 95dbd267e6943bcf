#include "src/features/pods/pod_watch.h"

#include <set>
#include <utility>

#include "src/base/pki/address.h"
#include "src/server/flags/pod_names.h"
#include "src/server/recovery/node_parts.h"

namespace stele::server {

PodWatch::PodWatch(const Dependencies& deps)
    : deps_(deps),
      task_(
          deps.replica.host, "cannot update the peer URL of a pod", absl::Seconds(1),
          [this] { return RunOnce(); }, "pods") {}

absl::Status PodWatch::RunOnce() {
  const BlockingReplica& replica = deps_.replica;
  const std::vector<stelepb::MemberRecord> members = replica.reader->Serializable()->Members();
  const std::uint64_t leader = replica.facts->Status().leader_id;
  for (const std::string& url : PodsOutOfTouch(members)) {
    if (*deps_.lifecycle->stopping()) return absl::CancelledError();
    const absl::Status status =
        deps_.guard->CheckHosts({url}, leader != 0 ? Quorum::kLeader : Quorum::kMajority);
    if (!status.ok()) deps_.lifecycle->StopWith(status);
  }
  const std::uint64_t self = replica.facts->member_id();
  for (const stelepb::MemberRecord& member : members) {
    const std::vector<std::string> urls = member.id() == self
                                              ? deps_.options->initial_advertise_peer_urls
                                              : CurrentUrls(*deps_.options, member);
    // Only a member itself knows its ordinal if its stored URL has none.
    const bool is_in_charge = leader == self || urls != CurrentUrls(*deps_.options, member);
    if (leader == 0 || !is_in_charge || HasPeerUrls(member, urls)) continue;
    stelepb::Command change;
    change.mutable_member_update()->set_member_id(member.id());
    change.mutable_member_update()->mutable_peer_urls()->Assign(urls.begin(), urls.end());
    return replica.ChangeMembers(std::move(change));
  }
  return absl::OkStatus();
}

// Another cluster refuses a link at once, so a steady link needs no question. --replicas is the
// size at this pod's start, so later pods are known only as members or as callers.
std::vector<std::string> PodWatch::PodsOutOfTouch(
    const std::vector<stelepb::MemberRecord>& members) {
  std::set<std::uint64_t> steady = {deps_.replica.facts->member_id()};
  for (const PeerValues& peer : deps_.peers->transport().Values()) {
    const bool has_held =
        std::exchange(disconnects_[peer.member_id], peer.disconnects) == peer.disconnects;
    if (has_held && peer.connected) steady.insert(peer.member_id);
  }
  std::set<std::string> urls;
  for (const std::string& url : OtherInitialUrls(*deps_.options)) urls.insert(url);
  for (const HistoryConflict& conflict : deps_.peers->history_guard().conflicts()) {
    if (!conflict.peer_urls.empty() && pki::PodOrdinalOf(conflict.peer_urls.front())) {
      urls.insert(conflict.peer_urls.front());
    }
  }
  for (const stelepb::MemberRecord& member : members) {
    for (const std::string& url : CurrentUrls(*deps_.options, member)) {
      urls.insert(url);
      if (steady.contains(member.id())) urls.erase(url);
    }
  }
  return {urls.begin(), urls.end()};
}

}  // namespace stele::server
