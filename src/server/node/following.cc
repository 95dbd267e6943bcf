#include "src/server/node/following.h"

#include <utility>

#include "spdlog/spdlog.h"
#include "src/server/recovery/node_parts.h"

namespace stele::server {

BlockingReplica BlockingReplicaOf(const Common& common, const ClusterMember& member) {
  Replica& replica = member.replica();
  return {&replica, &replica.reads(), &replica.proposals(), &member.peers().membership(),
          &common.host};
}

Follower::Surroundings FollowerSurroundings(const Common& common, ClusterMember* member,
                                            Source* source) {
  return {
      .replica = BlockingReplicaOf(common, *member),
      .leases = &member->replica().lease_keeper(),
      .source = source,
      .is_leader = [member] { return member->replica().facts().is_leader.load(); },
      .is_disk_short =
          [member] { return member->storage().disk_space()->level() != DiskSpace::Level::kEnough; },
      .after =
          [member](absl::Duration delay, std::function<void()> task) {
            member->threads().peer_loop().RunAfter(delay, std::move(task));
          },
      .request_timeout = RequestTimeout(common.options),
      .check_interval = common.options.follow_check_interval,
      .quota_bytes = QuotaBytes(common.options),
      .hand_over =
          [member](std::uint64_t id) {
            spdlog::warn("follow: only other members reach the source: handing leadership to {:x}",
                         id);
            member->replica().raft_loop().Post(TransferInput{raft::NodeId{id}});
          },
      .has_root_password = !common.options.initial_root_password_file.empty(),
      .set_source_lost = [member](bool is_lost) { member->service().SetSourceLost(is_lost); }};
}

}  // namespace stele::server
