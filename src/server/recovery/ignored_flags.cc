#include "src/server/recovery/ignored_flags.h"

#include <algorithm>
#include <set>

#include "spdlog/spdlog.h"
#include "src/server/recovery/join_plan.h"
#include "src/server/recovery/node_parts.h"
#include "src/storage/member/member_ids.h"

namespace stele::server {
namespace {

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
    if (MemberIdOf(PeerUrlsOf(founder), options.initial_cluster_token) != self.value) {
      return false;
    }
  }
  return std::any_of(plan.members.begin(), plan.members.end(), [&known](const auto& member) {
    return known.contains(member.name()) ||
           std::any_of(member.peer_urls().begin(), member.peer_urls().end(),
                       [&known](const std::string& url) { return known.contains(url); });
  });
}

}  // namespace

void WarnOfIgnoredFlags(const Options& options, const DataOrigin& origin,
                        const PeerIdentity& identity, const storage::ReadView& view) {
  if (!options.initial_cluster_given) return;
  const std::size_t named = options.initial_members.size();
  if (origin.IsNewlyRestoredAlone() && named > 1) {
    spdlog::warn(
        "this member was restored as the only one of a new cluster, but --initial-cluster names "
        "{}: others that were restored like that are clusters of their own. Restore all with the "
        "same --initial-cluster, or add the others with `stele member add`",
        named);
  }
  // A restore and --force-new-cluster often get other flags than the service has.
  if (options.initial_cluster_state == "existing" || origin.IsDerived()) return;
  const BootstrapPlan plan = PlanBootstrap(options);
  if (plan.identity.cluster_id != identity.cluster_id &&
      !MayMean(options, plan, view, identity.self)) {
    spdlog::warn("{}; the flags are ignored",
                 std::string(AnotherClusterError(options, identity, plan).message()));
  }
}

absl::Status AnotherClusterError(const Options& options, const PeerIdentity& identity,
                                 const BootstrapPlan& plan) {
  return absl::FailedPreconditionError(fmt::format(
      "data directory {}: belongs to cluster {:x} (member {:x}), but --initial-cluster and "
      "--initial-cluster-token name cluster {:x}",
      options.data_dir, identity.cluster_id, identity.self.value, plan.identity.cluster_id));
}

}  // namespace stele::server
