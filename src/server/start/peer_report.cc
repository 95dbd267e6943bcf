#include "src/server/start/peer_report.h"

#include <algorithm>
#include <tuple>
#include <utility>

#include "absl/strings/match.h"
#include "fmt/format.h"
#include "src/server/flags/pod_names.h"
#include "src/server/recovery/fetch_members.h"
#include "src/storage/member/data_origin.h"
#include "src/storage/member/member_ids.h"

namespace stele::server {
namespace {

constexpr absl::Duration kLocalListTimeout = absl::Seconds(1);
constexpr absl::Duration kLeaderListTimeout = absl::Seconds(2);

// Whether `cluster` has a member at the address of the pod that gave `answer`.
bool ListsPod(const Options& options, const stelepb::MemberList& cluster,
              const stelepb::MemberList& answer) {
  const auto pod =
      std::ranges::find(answer.members(), answer.member_id(), &stelepb::MemberRecord::id);
  return pod != answer.members().end() &&
         std::ranges::any_of(cluster.members(), [&](const auto& member) {
           return CurrentUrls(options, member) == CurrentUrls(options, *pod);
         });
}

// Of two clusters in one StatefulSet, the higher one stays. Both sides compute the same order.
auto RankAmongPods(const Options& options, const stelepb::MemberList& cluster, bool has_leader,
                   const stelepb::MemberList& rival) {
  const DataOrigin origin = DataOrigin::OfSalt(cluster.id_salt());
  const bool is_child = origin.IsChildOf(rival.history().id());
  const bool has_taken_pod = origin.IsRecovery() && ListsPod(options, rival, cluster);
  return std::tuple(is_child, has_taken_pod, has_leader, cluster.members_size(),
                    cluster.history().id());
}

bool IsSuccessor(const AskingMember& self, const stelepb::MemberList& other) {
  const Options& options = self.options;
  if (options.replicas > 0) {
    return RankAmongPods(options, other, true, self.own) >
           RankAmongPods(options, self.own, self.has_leader, other);
  }
  // The cluster's own CAs prove the descent.
  if (options.manages_certificates && options.former == nullptr) return true;
  // With etcd's flags, forcing is also the way to split a member off while the others go on.
  const DataOrigin origin = DataOrigin::OfSalt(other.id_salt());
  return origin.kind == DataOrigin::Kind::kRestored && origin.IsChildOf(self.own.history().id());
}

// The flags may have grown with the cluster, and do not give the IDs of a restored one. Two members
// that lost their data would then find each other, and begin again.
PeerAnswer ClassifyForFounder(const Options& options, const stelepb::MemberList& other) {
  const bool is_derived = DataOrigin::OfSalt(other.id_salt()).IsDerived();
  const auto has_started = [](const auto& member) { return member.boot_epoch() > 0; };
  if (!is_derived && std::ranges::none_of(other.members(), has_started)) return PeerAnswer::kEmpty;
  const auto has_token = [&](const auto& founder) {
    return founder.id() == MemberIdOf(PeerUrlsOf(founder), options.initial_cluster_token);
  };
  const auto is_self = [&](const auto& member) {
    return HasPeerUrls(member, options.initial_advertise_peer_urls);
  };
  const bool is_meant = is_derived || std::ranges::any_of(other.founders(), has_token);
  return is_meant && std::ranges::any_of(other.members(), is_self) ? PeerAnswer::kKnowsSelf
                                                                   : PeerAnswer::kOtherCluster;
}

std::string DetailsOf(const Options& options, PeerAnswer answer, const std::string& url,
                      const stelepb::MemberList& other) {
  if (answer == PeerAnswer::kOriginal) {
    return fmt::format("another process runs as member {:x} at {}", other.member_id(), url);
  }
  for (const InitialMember& member : options.initial_members) {
    if (answer != PeerAnswer::kTwin || !std::ranges::contains(member.peer_urls, url)) continue;
    return fmt::format("was restored as a cluster of one member, and so was '{}'", member.name);
  }
  const bool succeeds = answer == PeerAnswer::kSuccessor;
  return fmt::format("the member at {} {} {:x}", url,
                     succeeds ? "has continued as the new cluster" : "belongs to another cluster,",
                     other.cluster_id());
}

}  // namespace

void PeerReport::Add(PeerReport other) {
  if (other.answer == answer && answer <= PeerAnswer::kSilent) {
    details += (details.empty() ? "" : "; ") + other.details;
  }
  if (other.answer > answer) *this = std::move(other);
}

void PeerReport::AddFailure(const absl::Status& status) {
  const bool is_empty = absl::EndsWith(status.message(), kMemberIsEmpty) ||
                        absl::EndsWith(status.message(), kHostIsEmpty);
  Add({is_empty ? PeerAnswer::kEmpty : PeerAnswer::kSilent, std::string(status.message())});
}

PeerAnswer Classify(const AskingMember& self, const stelepb::MemberList& other,
                    bool other_has_leader) {
  const bool is_own = other.cluster_id() == self.own.cluster_id();
  if (self.own.member_id() == 0) {
    return is_own ? PeerAnswer::kOwnCluster : ClassifyForFounder(self.options, other);
  }
  if (self.is_restored_alone && other.members_size() == 1 &&
      DataOrigin::OfSalt(other.id_salt()).kind == DataOrigin::Kind::kRestored) {
    return PeerAnswer::kTwin;
  }
  // Two restores of one backup have the same IDs.
  const bool is_rival_pod = self.options.replicas > 0 &&
                            DataOrigin::OfSalt(other.id_salt()).IsRecovery() &&
                            LiveApart(self.own.history().id(), other.history().id());
  if (is_own && !is_rival_pod) {
    return other.member_id() == self.own.member_id() ? PeerAnswer::kOriginal
                                                     : PeerAnswer::kOwnCluster;
  }
  return other_has_leader && IsSuccessor(self, other) ? PeerAnswer::kSuccessor
                                                      : PeerAnswer::kOtherCluster;
}

PeerReport AskPeers(const AskingMember& self, const std::vector<std::string>& urls,
                    PeerNetwork* network) {
  stelepb::MemberListQuestion question;
  question.set_serializable(true);
  PeerReport report;
  for (const std::string& url : urls) {
    const auto list = FetchMembers({url}, network, kLocalListTimeout, question);
    if (!list.ok()) {
      report.AddFailure(list.status());
      continue;
    }
    // A cluster without a leader is slow to say so, so it is asked only if that matters.
    const bool has_leader = Classify(self, *list, true) == PeerAnswer::kSuccessor &&
                            FindLeader({url}, network).answer == PeerAnswer::kLeader;
    const PeerAnswer answer = Classify(self, *list, has_leader);
    report.Add({answer, DetailsOf(self.options, answer, url, *list), url, *list});
  }
  return report;
}

PeerReport FindLeader(const std::vector<std::string>& urls, PeerNetwork* network) {
  PeerReport report;
  for (const std::string& url : urls) {
    const auto list = FetchMembers({url}, network, kLeaderListTimeout);
    if (list.ok()) return {PeerAnswer::kLeader, "", url, *list};
    report.AddFailure(list.status());
  }
  return report;
}

}  // namespace stele::server
