#include "src/server/member/leadership.h"

#include <optional>
#include <utility>

#include "spdlog/spdlog.h"
#include "src/base/pki/setting_names.h"
#include "src/raft/check.h"
#include "src/server/membership/cluster_settings.h"
#include "src/server/recovery/node_parts.h"
#include "src/server/rpc/setting_port.h"

namespace stele::server {
namespace {

constexpr absl::Duration kPollInterval = absl::Milliseconds(20);
constexpr absl::Duration kCampaignAgainAfter = absl::Milliseconds(50);
constexpr int kTransferAttempts = 8;
// By then a new leader has heard from the others.
constexpr absl::Duration kFirstHandOverAfter = absl::Milliseconds(50);

}  // namespace

Leadership::Leadership(const Common* common, TaskLoop* peer_loop, Replica* replica)
    : options_(common->options), host_(common->host), peer_loop_(*peer_loop), replica_(*replica) {
  OnSettingsChanged();
}

void Leadership::OnSettingsChanged() {
  const ClusterSettings settings = ClusterSettings::Read(*replica_.View());
  std::set<raft::NodeId> never_leading;
  for (const auto& [id, placement] : settings.placements) {
    if (placement.never_leads()) never_leading.insert({id});
  }
  replica_.set_never_leading(std::move(never_leading));
  const stelepb::MemberPlacement& own = settings.PlacementOf(replica_.member_id());
  is_published_ = own.zone() == options_.zone && own.never_leads() == options_.never_lead;
}

void Leadership::OnLeaderKnown() {
  if (!options_.never_lead) return;
  peer_loop_.RunAfter(kFirstHandOverAfter,
                      [this] { HandOver(TransferReason::kNeverLeads, "--never-lead"); });
}

void Leadership::EverySecond() {
  PublishPlacement();
  if (options_.never_lead) HandOver(TransferReason::kNeverLeads, "--never-lead");
}

void Leadership::PublishPlacement() {
  if (is_published_ || !replica_.has_leader() || is_publishing_.exchange(true)) return;
  stelepb::MemberPlacement placement;
  placement.set_zone(options_.zone);
  placement.set_never_leads(options_.never_lead);
  stelepb::SettingChange change;
  change.set_name(pki::MemberSetting(pki::kPlacementsPrefix, replica_.member_id()));
  change.set_value(placement.SerializeAsString());
  ProposeSetting(&replica_.proposals(), std::move(change),
                 [this](const auto& /*version*/) { is_publishing_ = false; });
}

bool Leadership::Transfer(const raft::RawNode& raft, TransferReason reason, const char* why,
                          const std::optional<std::set<raft::NodeId>>& among) {
  STELE_CHECK(raft.IsLeader());
  const raft::NodeId successor =
      ChooseLeader(reason, raft.GetStatus(), replica_.peer_fitness(), among);
  if (successor == raft::kNoNode) return false;
  spdlog::log(reason == TransferReason::kNeverLeads ? spdlog::level::info : spdlog::level::warn,
              "{}: transferring leadership to member {:x}", why, successor.value);
  replica_.raft_loop().Post(TransferInput{successor});
  return true;
}

void Leadership::HandOver(TransferReason reason, const char* why,
                          std::optional<std::set<raft::NodeId>> among) {
  if (!replica_.facts().is_leader) return;
  replica_.raft_loop().Post(
      NodeInput{[this, reason, why, among = std::move(among)](const raft::RawNode& raft) {
        if (raft.IsLeader()) Transfer(raft, reason, why, among);
      }});
}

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
    const absl::Duration pause = Transfer(raft, TransferReason::kCannotServe, why)
                                     ? 3 * ElectionTimeout(options_)
                                     : ElectionTimeout(options_) / 3;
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
    const raft::NodeId best = ChooseLeader(TransferReason::kLeaves, *now, replica_.peer_fitness());
    if (!now->Reaches(target) && best != raft::kNoNode) {
      target = best;
      replica_.raft_loop().Post(TransferInput{target});
    }
    host_.Sleep(kPollInterval / 4);
  }
}

}  // namespace stele::server
