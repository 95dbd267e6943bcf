// Before it promises anything, the node asks the others what they know of it: whether its data is
// the latest it had, and whether it is who it thinks it is (docs/repair.md).
#include <algorithm>
#include <filesystem>
#include <iterator>
#include <optional>
#include <set>
#include <utility>

#include "fmt/format.h"
#include "proto/peer.pb.h"
#include "spdlog/spdlog.h"
#include "src/member/boot_record.h"
#include "src/member/member_ids.h"
#include "src/raft/check.h"
#include "src/server/node.h"
#include "src/server/peer/admission.h"
#include "src/server/recovery/fetch_members.h"
#include "src/server/recovery/node_parts.h"
#include "src/server/rpc/errors.h"

namespace stele::server {
namespace {

// How long a member that starts waits for answers beyond those of a majority.
constexpr absl::Duration kAdmissionPatience = absl::Milliseconds(500);
// The same of a founder: those who are late may be those who have the data.
constexpr absl::Duration kFoundingPatience = absl::Seconds(3);
constexpr absl::Duration kFirstReportAfter = absl::Seconds(2);
// Members of this member's own history get this long to answer before a conflict ends its start.
constexpr absl::Duration kConflictPatience = absl::Seconds(1);
constexpr absl::Duration kReportInterval = absl::Seconds(30);
// How long a member that was told of its removal waits for somebody who knows the others.
constexpr absl::Duration kRemovedPatience = absl::Seconds(2);
constexpr absl::Duration kCampaignAgainAfter = absl::Milliseconds(50);
constexpr int kFirstCampaigns = 20;
constexpr absl::Duration kListTimeout = absl::Seconds(2);
constexpr absl::Duration kFirstListTimeout = absl::Seconds(1);

std::vector<std::string> UrlsOfOthers(const std::vector<stelepb::MemberRecord>& members,
                                      raft::NodeId self) {
  std::vector<std::string> urls;
  for (const PeerAddress& other : OthersOf(members, self)) {
    urls.insert(urls.end(), other.urls.begin(), other.urls.end());
  }
  return urls;
}

// Who belongs to the cluster of the member at `url`; none if that is `cluster_id`, or not known.
std::optional<stelepb::MemberList> ListOfOtherCluster(const std::string& url,
                                                      const PeerDialer& dialer,
                                                      std::uint64_t cluster_id) {
  stelepb::MemberListQuestion question;
  question.set_serializable(true);  // nobody may lead yet
  absl::StatusOr<stelepb::MemberList> list =
      FetchMembers({url}, dialer, kFirstListTimeout, question);
  if (!list.ok() || list->cluster_id() == cluster_id) return std::nullopt;
  return *std::move(list);
}

// Restored data is there before anybody has started.
bool HoldsData(const stelepb::MemberList& cluster) {
  return !cluster.id_salt().empty() ||
         std::ranges::any_of(cluster.members(), [](const stelepb::MemberRecord& member) {
           return member.boot_epoch() > 0;
         });
}

}  // namespace

// Waiting does not help when the others went on without this member, or began anew.
void Node::TellOtherClusters() {
  for (const std::string& url :
       UrlsOfOthers({boot_.members().begin(), boot_.members().end()}, identity_.self)) {
    const auto list = ListOfOtherCluster(url, *dialer_, identity_.cluster_id);
    if (!list) continue;
    spdlog::warn(
        "the member at {} belongs to another cluster, {:x}, at revision {}, and this member is at "
        "revision {}. To join that cluster, `stele member list` must show this member there. {}",
        url, list->cluster_id(),
        list->has_history() ? fmt::to_string(list->history().revision()) : "unknown",
        store_->View()->current_revision(), Advice());
  }
}

// Before this member promises anything in this life.
absl::Status Node::SeekAdmissionOfOthers(const std::function<bool()>& give_up) {
  Admission::Config config{conf_index_at_start_, {}};
  std::ranges::set_union(conf_at_start_.voters, conf_at_start_.voters_outgoing,
                         std::back_inserter(config.voters));
  const std::uint64_t history_id = store_->View()->history_id();
  const std::optional<BootstrapPlan> founding = PlanOfNewFounder();
  Admission admission(
      {identity_.self, boot_.epoch(), last_at_start_, history_id, boot_.newly_restored(),
       KnowsOnlyItself()},
      std::move(config), clock_.Now(),
      founding && founding->members.size() > 1 ? kFoundingPatience : kAdmissionPatience);
  stelepb::AdmissionQuestion question;
  question.set_cluster_id(identity_.cluster_id);
  question.set_member_id(identity_.self.value);
  question.set_epoch(boot_.epoch());
  question.set_start_id(RandomId());
  question.set_history_id(history_id);
  AdmissionSurroundings around;
  around.others = [this] { return transport_->Peers(); };
  around.ask = [this, question](raft::NodeId peer, auto done) {
    transport_->AskAdmission(peer, question, [this, peer, done](auto answer) {
      if (answer.ok()) {
        const HistoryConflict sender{.peer = peer, .has_leader = answer->knows_leader};
        answer->diverged = !history_guard_->Check(answer->history, sender).ok();
      }
      done(std::move(answer));
    });
  };
  absl::Status is_first;
  bool is_outvoted = false;
  const absl::Duration judge_from = clock_.Now() + kConflictPatience;
  absl::Duration report_at = clock_.Now() + kFirstReportAfter;
  absl::Duration look_at = report_at;
  absl::Duration removed_until = absl::InfiniteDuration();
  const auto stop_waiting = [&] {
    const absl::Duration now = clock_.Now();
    is_outvoted = now >= judge_from && JudgeConflicts() == ConflictAction::kExit;
    if (is_outvoted) return true;
    if (now >= report_at) {
      report_at = now + kReportInterval;
      spdlog::info("waiting for other members: {} of {} voters are there, this one included",
                   admission.voters_satisfied(), admission.config().voters.size());
      if (!founding) TellOtherClusters();
    }
    if (founding && now >= look_at) {
      is_first = CheckIsFirstStart(*founding);
      look_at = clock_.Now() + kFirstReportAfter;
      if (!is_first.ok()) return true;
    }
    // Who says so may be nobody whom this member could ask.
    if (removed_) removed_until = std::min(removed_until, now + kRemovedPatience);
    return now >= removed_until || give_up();
  };
  switch (SeekAdmission(&admission, clock_, around, stop_waiting)) {
    case Admission::Verdict::kAdmitted:
      if (admission.IsBestPlaced()) CampaignSoon(kFirstCampaigns);
      return NoteAdmission();
    case Admission::Verdict::kWait:
      if (is_outvoted) return ConflictError(history_guard_->Describe());
      if (!is_first.ok()) return is_first;
      if (removed_) return FindFormerSelf(admission.config().members);
      return absl::CancelledError("asked to stop");
    case Admission::Verdict::kRemoved:
      return FindFormerSelf(admission.config().members);
    case Admission::Verdict::kForeign:
      return OtherLifeError();
    case Admission::Verdict::kDamaged:
      // Who can help may be known to nobody but those who answered.
      if (HasMember(admission.config().members, identity_.self)) {
        boot_.mutable_members()->Assign(admission.config().members.begin(),
                                        admission.config().members.end());
      }
      return absl::DataLossError(
          fmt::format("data directory {}: {}", options_.data_dir, admission.cause()));
  }
  STELE_CHECK(false);
}

// Others may be admitted a moment later, and do not vote before.
void Node::CampaignSoon(int times) {
  if (times == 0 || raft_loop_->facts().leader != 0) return;
  raft_loop_->Post(CampaignInput{});
  peer_loop_->RunAfter(kCampaignAgainAfter, [this, times] { CampaignSoon(times - 1); });
}

absl::Status Node::NoteAdmission() {
  const std::lock_guard lock(boot_mutex_);
  if (!boot_.newly_restored()) return absl::OkStatus();
  boot_.clear_newly_restored();
  return WriteBootRecord(&file_system_, data_dir_->member(), boot_);
}

absl::Status Node::OtherLifeError() const {
  return absl::FailedPreconditionError(fmt::format(
      "data directory {}: other members were restored from the same backup at another time: remove "
      "the data of those that are not wanted, or restore all with another --initial-cluster-token",
      options_.data_dir));
}

// It is what a founder that begins alone is: whoever has been with others knows of them.
bool Node::KnowsOnlyItself() const {
  const std::shared_ptr<const storage::ReadView> view = store_->View();
  const std::vector only_itself{identity_.self};
  return boot_.id_salt().empty() && conf_at_start_.voters == only_itself &&
         conf_at_start_.learners.empty() && view->RemovedMembers().empty() &&
         VotersOf(view->Members()) == only_itself;
}

ConflictAction Node::JudgeConflicts() const {
  if (history_guard_->conflict_count() == 0) return ConflictAction::kContinue;
  return ChooseAction({identity_.self, store_->View()->Members(), has_leader(), KnowsOnlyItself()},
                      history_guard_->conflicts(), clock_.Now());
}

// On the peer loop, for a member that runs.
void Node::WatchConflicts() {
  if (history_guard_->conflict_count() == 0) return;
  std::set<raft::NodeId> absent;
  for (const PeerAddress& other : OthersOf(store_->View()->Members(), identity_.self)) {
    const PeerLink* link = transport_->Link(other.id);
    if (link == nullptr || !link->connected()) absent.insert(other.id);
  }
  history_guard_->Expire(absent);
  switch (JudgeConflicts()) {
    case ConflictAction::kContinue:
      return;
    case ConflictAction::kRejoin:  // admission finds out which member this one is there
      return StartOver(
          "restarting: this member bootstrapped alone, but its original cluster has a leader");
    case ConflictAction::kExit:
      StopWith(ConflictError(history_guard_->Describe()));
  }
}

std::string Node::Advice() const {
  // The operator's shell has another working directory.
  return ConflictAdvice(std::filesystem::absolute(data_dir_->member()),
                        std::filesystem::absolute(data_dir_->FreeDiscardPath()),
                        options_.from_file);
}

absl::Status Node::ConflictError(const std::string& conflict) const {
  return absl::FailedPreconditionError(
      fmt::format("data directory {}: {}. {}", options_.data_dir, conflict, Advice()));
}

// The others say that this member was removed. If it never met them, that is the founder with
// its URLs; since then another member may have had them, whose data is what is missing here.
absl::Status Node::FindFormerSelf(std::vector<stelepb::MemberRecord> members) {
  removed_ = true;
  const bool has_met_them = raft_loop_->facts().last_index != 0 && !KnowsOnlyItself();
  if (has_met_them && !boot_.newly_restored()) return MemberRemovedError();
  if (members.empty()) {
    const std::vector<std::string> urls =
        UrlsOfOthers({boot_.members().begin(), boot_.members().end()}, identity_.self);
    const absl::StatusOr<stelepb::MemberList> list = FetchMembers(urls, *dialer_, kListTimeout);
    if (list.ok()) members = {list->members().begin(), list->members().end()};
  }
  const absl::Status lost = FindLostSelf(members);
  return lost.ok() ? MemberRemovedError() : lost;
}

// kDataLoss: one of them has this member's URLs. So it is this member, whose data is gone; the boot
// record says so then.
absl::Status Node::FindLostSelf(const std::vector<stelepb::MemberRecord>& members) {
  for (const stelepb::MemberRecord& member : members) {
    if (HasPeerUrls(member, options_.initial_advertise_peer_urls)) {
      return LostSelf(raft::NodeId{member.id()}, members);
    }
  }
  return absl::OkStatus();
}

absl::Status Node::LostSelf(raft::NodeId self, const std::vector<stelepb::MemberRecord>& members) {
  boot_.set_member_id(self.value);
  boot_.mutable_members()->Assign(members.begin(), members.end());
  return absl::DataLossError(
      fmt::format("data directory {}: knows nothing of member {:x}, which belongs here",
                  options_.data_dir, self.value));
}

// The same in a cluster that has other ids than the flags say.
absl::Status Node::FindLostSelf(const stelepb::MemberList& cluster) {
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

// Flags may have grown with the cluster since this member first started, and they do not know the
// ids of a cluster that was made of another one's data. As those of a founder they name a cluster
// that nobody else wants; two who have lost their data would find each other there, and begin anew.
absl::Status Node::CheckIsFirstStart(const BootstrapPlan& plan) {
  for (const std::string& url : UrlsOfOthers(plan.members, plan.identity.self)) {
    const auto list = ListOfOtherCluster(url, *dialer_, plan.identity.cluster_id);
    // Who waits for others to begin with may have been given flags with a mistake.
    if (!list || !HoldsData(*list)) continue;
    if (absl::Status lost = FindLostSelf(*list); !lost.ok()) return lost;
    return absl::FailedPreconditionError(fmt::format(
        "--initial-cluster: the member at {} belongs to another cluster, {:x}, which does not know "
        "this one by its token and peer URLs: correct the flags of either, or add this member "
        "there with `stele member add` and start it with --initial-cluster-state existing",
        url, list->cluster_id()));
  }
  return absl::OkStatus();
}

// The plan of a founder that has not yet heard of anybody: the others may all have been away when
// it made sure that it was one.
std::optional<BootstrapPlan> Node::PlanOfNewFounder() const {
  if (options_.initial_cluster_state == "existing" || raft_loop_->facts().last_index != 0) {
    return std::nullopt;
  }
  BootstrapPlan plan = PlanBootstrap(options_);
  const bool is_of_flags =
      plan.identity.cluster_id == identity_.cluster_id && plan.identity.self == identity_.self;
  return is_of_flags ? std::optional(std::move(plan)) : std::nullopt;
}

// This member began alone, having lost its data, before it could reach the others.
void Node::OnSuperseded() {
  {
    const std::lock_guard lock(boot_mutex_);
    if (quarantined_) return;
    for (const PeerAddress& stranger : transport_->Strangers()) {
      stelepb::MemberRecord* const helper = boot_.add_members();
      helper->set_id(stranger.id.value);
      helper->mutable_peer_urls()->Assign(stranger.urls.begin(), stranger.urls.end());
    }
  }
  EnterQuarantine(absl::DataLossError(
      fmt::format("data directory {}: was empty or an old copy when this member began alone, and "
                  "the cluster has gone on",
                  options_.data_dir)));
}

}  // namespace stele::server
