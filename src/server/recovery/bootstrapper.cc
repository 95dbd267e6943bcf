#include "src/server/recovery/bootstrapper.h"

#include <algorithm>
#include <set>
#include <utility>

#include "fmt/format.h"
#include "spdlog/spdlog.h"
#include "src/member/member_ids.h"
#include "src/member/restore_backup.h"
#include "src/server/recovery/advice.h"
#include "src/server/recovery/fetch_members.h"
#include "src/server/recovery/node_parts.h"

namespace stele::server {
namespace {

constexpr absl::Duration kFirstListTimeout = absl::Seconds(1);

absl::StatusOr<stelepb::MemberList> FetchFirstList(const std::vector<std::string>& urls,
                                                   PeerNetwork* network) {
  stelepb::MemberListQuestion question;
  question.set_serializable(true);  // nobody may lead yet
  return FetchMembers(urls, network, kFirstListTimeout, question);
}

std::vector<std::string> UrlsOf(const stelepb::MemberRecord& member) {
  return {member.peer_urls().begin(), member.peer_urls().end()};
}

// Whether `plan`, made of flags, may speak of the cluster of a member with this data. Names or URLs
// may have changed since it was founded, and not all of them may be known here; a founder's id
// tells the token it was founded with.
bool MayMean(const Options& options, const BootstrapPlan& plan, const storage::ReadView& view,
             raft::NodeId self) {
  std::set<std::string> known;  // names and URLs
  for (const auto& records : {view.Founders(), view.Members()}) {
    for (const stelepb::MemberRecord& record : records) {
      if (!record.name().empty()) known.insert(record.name());
      for (const std::string& url : record.peer_urls()) known.insert(url);
    }
  }
  for (const stelepb::MemberRecord& founder : view.Founders()) {
    if (founder.id() != self.value) continue;
    if (MemberIdOf(UrlsOf(founder), options.initial_cluster_token) != self.value) {
      return false;
    }
  }
  return std::any_of(plan.members.begin(), plan.members.end(), [&known](const auto& member) {
    return known.contains(member.name()) ||
           std::any_of(member.peer_urls().begin(), member.peer_urls().end(),
                       [&known](const std::string& url) { return known.contains(url); });
  });
}

// Restored data is there before anybody has started.
bool HoldsData(const stelepb::MemberList& cluster) {
  return !cluster.id_salt().empty() ||
         std::ranges::any_of(cluster.members(), [](const stelepb::MemberRecord& member) {
           return member.boot_epoch() > 0;
         });
}

}  // namespace

absl::Status CheckIsNamed(const Options& options) {
  if (options.Given("initial-cluster") && !options.initial_cluster_given) {
    return absl::FailedPreconditionError(
        "--initial-cluster: is empty, perhaps a variable that is not set; leave the flag out for a "
        "cluster of this member alone");
  }
  absl::Status status =
      CheckIsFounder(options.initial_members, options.name, options.initial_advertise_peer_urls);
  if (status.ok()) return status;
  return absl::FailedPreconditionError(WithOrigin(options, std::string(status.message())));
}

std::vector<std::string> UrlsOfOthers(const std::vector<stelepb::MemberRecord>& members,
                                      raft::NodeId self) {
  std::vector<std::string> urls;
  for (const PeerAddress& other : OthersOf(members, self)) {
    urls.insert(urls.end(), other.urls.begin(), other.urls.end());
  }
  return urls;
}

std::optional<stelepb::MemberList> ListOfOtherCluster(const std::string& url, PeerNetwork* network,
                                                      std::uint64_t cluster_id) {
  absl::StatusOr<stelepb::MemberList> list = FetchFirstList({url}, network);
  if (!list.ok() || list->cluster_id() == cluster_id) return std::nullopt;
  return *std::move(list);
}

absl::StatusOr<BootstrapPlan> Bootstrapper::PlanBeginning() {
  if (absl::Status status = CheckIsNamed(options_); !status.ok()) return status;
  if (options_.initial_cluster_state != "existing") return PlanBootstrap(options_);
  absl::StatusOr<JoinPlan> join = PlanJoin(options_, network_);
  if (!join.ok()) {
    return absl::Status(
        join.status().code(),
        fmt::format("{}. To join, a cluster must serve. {}. {}",
                    std::string(join.status().message()), Advice::Add(), Advice::Restore()));
  }
  if (join->has_started) {
    boot_.set_cluster_id(join->identity.cluster_id);
    return LostSelf(join->identity.self, join->members);
  }
  boot_.set_members(join->members);
  boot_.set_id_salt(join->id_salt);
  return BootstrapPlan{join->identity, std::move(join->conf_state), std::move(join->founders)};
}

// Flags may have grown with the cluster since this member first started, and they do not know the
// ids of a cluster that was made of another one's data. As those of a founder they name a cluster
// that nobody else wants; two who have lost their data would find each other there, and begin anew.
absl::Status Bootstrapper::CheckIsFirstStart(const BootstrapPlan& plan) {
  for (const std::string& url : UrlsOfOthers(plan.members, plan.identity.self)) {
    const auto list = ListOfOtherCluster(url, network_, plan.identity.cluster_id);
    // Who waits for others to begin with may have been given flags with a mistake.
    if (!list || !HoldsData(*list)) continue;
    if (absl::Status lost = FindLostSelf(*list); !lost.ok()) return lost;
    return absl::FailedPreconditionError(fmt::format(
        "--initial-cluster: the member at {} belongs to another cluster, {:x}, which does not know "
        "this one by its token and peer URLs: correct the flags of either, or join that cluster. "
        "{}",
        url, list->cluster_id(), Advice::Add()));
  }
  return absl::OkStatus();
}

absl::Status Bootstrapper::FindLostSelf(const std::vector<stelepb::MemberRecord>& members) {
  for (const stelepb::MemberRecord& member : members) {
    if (HasPeerUrls(member, options_.initial_advertise_peer_urls)) {
      return LostSelf(raft::NodeId{member.id()}, members);
    }
  }
  return absl::OkStatus();
}

// The same in a cluster that has other ids than the flags say.
absl::Status Bootstrapper::FindLostSelf(const stelepb::MemberList& cluster) {
  // One that was made of another one's data is known by its URLs alone: it may have any token.
  const bool is_meant =
      !cluster.id_salt().empty() ||
      std::ranges::any_of(cluster.founders(), [this](const stelepb::MemberRecord& founder) {
        return founder.id() == MemberIdOf({founder.peer_urls().begin(), founder.peer_urls().end()},
                                          options_.initial_cluster_token);
      });
  if (!is_meant) return absl::OkStatus();
  absl::Status lost = FindLostSelf({cluster.members().begin(), cluster.members().end()});
  if (!lost.ok()) boot_.set_cluster_id(cluster.cluster_id());
  return lost;
}

absl::Status Bootstrapper::LostSelf(raft::NodeId self,
                                    const std::vector<stelepb::MemberRecord>& members) {
  boot_.Assume(self, members);
  return absl::DataLossError(
      fmt::format("data directory {}: has no data of member {:x}, which has these peer URLs",
                  options_.data_dir, self.value));
}

// Flags that speak of another cluster may be a mistake. Not so if the data was made by a restore or
// --force-new-cluster, which often get other flags than the service has.
absl::Status Bootstrapper::CheckCluster(const PeerIdentity& identity, const storage::ReadView& view,
                                        const Advice& advice) const {
  if (absl::Status mixed_up = CheckRestored(identity.self, advice); !mixed_up.ok()) return mixed_up;
  if (!options_.initial_cluster_given || options_.initial_cluster_state == "existing" ||
      !boot_.record().id_salt().empty()) {
    return absl::OkStatus();
  }
  const BootstrapPlan plan = PlanBootstrap(options_);
  if (plan.identity.cluster_id == identity.cluster_id) return absl::OkStatus();
  if (!MayMean(options_, plan, view, identity.self)) {
    spdlog::warn("{}; the flags are ignored",
                 std::string(AnotherCluster(identity, plan).message()));
  }
  return absl::OkStatus();
}

absl::Status Bootstrapper::CheckIsOnlyRestore() const {
  if (!options_.initial_cluster_given || !IsNewlyRestoredAlone(boot_.record())) {
    return absl::OkStatus();
  }
  for (const InitialMember& other : options_.initial_members) {
    if (other.name == options_.name) continue;
    const auto list = FetchFirstList(other.peer_urls, network_);
    if (!list.ok() || list->members_size() != 1 || !IsSaltOfRestore(list->id_salt())) continue;
    return absl::FailedPreconditionError(fmt::format(
        "data directory {}: was restored as a cluster of one member, and so was '{}', which is "
        "running. Restore all members again, each with its --name and "
        "--initial-advertise-peer-urls and the whole --initial-cluster. Or move this directory "
        "away, and add this member there with `stele member add`",
        options_.data_dir, other.name));
  }
  return absl::OkStatus();
}

// Every machine has a copy of the same command when a cluster is restored.
absl::Status Bootstrapper::CheckRestored(raft::NodeId self, const Advice& advice) const {
  if (!boot_.record().newly_restored()) return absl::OkStatus();
  const std::vector<std::string>& own = options_.initial_advertise_peer_urls;
  for (const stelepb::MemberRecord& founder : boot_.record().founders()) {
    if (!HasPeerUrls(founder, own) || founder.id() == self.value) continue;
    return absl::FailedPreconditionError(fmt::format(
        "data directory {}: was restored for another member than '{}', whose peer URL is {}: "
        "restore it with this one's --name and --initial-advertise-peer-urls. {}",
        options_.data_dir, founder.name(), fmt::join(own, ","), advice.JoinOrRestore()));
  }
  const std::size_t named = options_.initial_members.size();
  if (options_.initial_cluster_given && boot_.record().founders_size() == 1 && named > 1 &&
      !boot_.record().forced()) {
    spdlog::warn(
        "this member was restored as the only one of a new cluster, but --initial-cluster names "
        "{}: others that were restored like that are clusters of their own. Restore all with the "
        "same --initial-cluster, or add the others with `stele member add`",
        named);
  }
  return absl::OkStatus();
}

absl::Status Bootstrapper::AnotherCluster(const PeerIdentity& identity,
                                          const BootstrapPlan& plan) const {
  return absl::FailedPreconditionError(fmt::format(
      "data directory {}: belongs to cluster {:x} (member {:x}), but --initial-cluster and "
      "--initial-cluster-token name cluster {:x}",
      options_.data_dir, identity.cluster_id, identity.self.value, plan.identity.cluster_id));
}

}  // namespace stele::server
