#include "src/server/node/leadership.h"

#include <optional>
#include <utility>

#include "spdlog/spdlog.h"
#include "src/server/api/member_rules.h"
#include "src/server/membership/cluster_settings.h"
#include "src/server/recovery/node_parts.h"

namespace stele::server {
namespace {

constexpr absl::Duration kPollInterval = absl::Milliseconds(20);
constexpr absl::Duration kCampaignAgainAfter = absl::Milliseconds(50);
constexpr int kTransferAttempts = 8;

}  // namespace

Leadership::Leadership(const Common* common, TaskLoop* peer_loop, Replica* replica)
    : options_(common->options), host_(common->host), peer_loop_(*peer_loop), replica_(*replica) {}

// Others may be admitted a moment later, and do not vote before.
void Leadership::CampaignSoon(int times) {
  if (times == 0 || replica_.facts().leader != 0) return;
  replica_.raft_loop().Post(CampaignInput{});
  peer_loop_.RunAfter(kCampaignAgainAfter, [this, times] { CampaignSoon(times - 1); });
}

void Leadership::LetAnotherLead(const char* why) {
  TryTransfer(why, raft::Term{replica_.raft_term()}, kTransferAttempts);
}

// No follower counts as active just after a check of the quorum, and a transfer may time out.
void Leadership::TryTransfer(const char* why, raft::Term term, int attempts) {
  if (attempts == 0) return;
  replica_.raft_loop().Post(NodeInput{[this, why, term, attempts](const raft::RawNode& raft) {
    if (!raft.IsLeader() || raft.term() != term) return;
    raft::Status status = raft.GetStatus();
    const PeerReadiness readiness = replica_.peer_readiness();
    std::erase_if(status.peers, [&](const auto& peer) { return !readiness.MayCount(peer.id); });
    const raft::NodeId successor = BestSuccessor(status);
    absl::Duration pause = ElectionTimeout(options_) / 3;
    if (successor != raft::kNoNode) {
      spdlog::warn("{}: handing leadership to {:x}", why, successor.value);
      replica_.raft_loop().Post(TransferInput{successor});
      pause = 3 * ElectionTimeout(options_);
    }
    peer_loop_.RunAfter(pause,
                        [this, why, term, attempts] { TryTransfer(why, term, attempts - 1); });
  }});
}

// Best effort: the others elect a leader without us if this does not work out in time.
void Leadership::TransferLeadership() {
  const absl::Duration patience = absl::Milliseconds(options_.election_timeout_ms);
  const absl::Duration deadline = host_.Now() + patience;
  replica_.lease_keeper().OnStopping();
  raft::NodeId target = raft::kNoNode;
  while (replica_.facts().is_leader && host_.Now() < deadline) {
    const std::optional<raft::Status> now = replica_.AwaitRaftStatus(&host_, patience);
    if (!now || now->conf_state.voters.size() == 1) return;
    // Who is alive may just be being found out anew.
    const raft::NodeId best = PreferredSuccessor(ClusterSettings::Read(*replica_.View()), *now);
    if (!now->Reaches(target) && best != raft::kNoNode) {
      target = best;
      replica_.raft_loop().Post(TransferInput{target});
    }
    host_.Sleep(kPollInterval / 4);
  }
}

}  // namespace stele::server
