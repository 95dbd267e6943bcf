// Decides who a member is when its data directory is empty, from its flags and from what the other
// members say, and checks that the flags fit data that is there (docs/repair.md).
//
// Of the thread that starts the node. Methods may wait for other members.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "proto/peer.pb.h"
#include "src/member/founding.h"
#include "src/server/flags/options.h"
#include "src/server/peer/peer_network.h"
#include "src/server/recovery/advice.h"
#include "src/server/recovery/boot_state.h"
#include "src/storage/state_machine/state_machine.h"

namespace stele::server {

// A member that has data knows who it is, whatever the flags say of its name and URLs by now.
absl::Status CheckIsNamed(const Options& options);

std::vector<std::string> UrlsOfOthers(const std::vector<stelepb::MemberRecord>& members,
                                      raft::NodeId self);

// Who belongs to the cluster of the member at `url`; none if that is `cluster_id`, or not known.
std::optional<stelepb::MemberList> ListOfOtherCluster(const std::string& url, PeerNetwork* network,
                                                      std::uint64_t cluster_id);

class Bootstrapper {
 public:
  // All outlive this object.
  Bootstrapper(const Options* options, PeerNetwork* network, BootState* boot)
      : options_(*options), network_(network), boot_(*boot) {}

  // kDataLoss, here and below: the cluster has a member with these URLs, whose data is gone. The
  // boot record then names that member.
  absl::StatusOr<BootstrapPlan> PlanBeginning();
  absl::Status CheckIsFirstStart(const BootstrapPlan& plan);
  absl::Status FindLostSelf(const std::vector<stelepb::MemberRecord>& members);

  // With data, the --initial-* flags are ignored, as in etcd; this warns if they do not fit.
  absl::Status CheckCluster(const PeerIdentity& identity, const storage::ReadView& view,
                            const Advice& advice) const;
  // Fails if this member and another of --initial-cluster were each restored as a cluster of one.
  // REQUIRES: the peer port is open, so that of two that start at once, one finds the other.
  absl::Status CheckIsOnlyRestore() const;
  absl::Status AnotherCluster(const PeerIdentity& identity, const BootstrapPlan& plan) const;

 private:
  absl::Status FindLostSelf(const stelepb::MemberList& cluster);
  absl::Status LostSelf(raft::NodeId self, const std::vector<stelepb::MemberRecord>& members);
  absl::Status CheckRestored(raft::NodeId self, const Advice& advice) const;

  const Options& options_;
  PeerNetwork* const network_;
  BootState& boot_;
};

}  // namespace stele::server
