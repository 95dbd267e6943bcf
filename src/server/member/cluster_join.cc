#include "src/server/member/cluster_join.h"

#include <algorithm>
#include <iterator>
#include <memory>
#include <string>
#include <utility>

#include "fmt/format.h"
#include "spdlog/spdlog.h"
#include "src/base/status_macros.h"
#include "src/raft/check.h"
#include "src/server/recovery/fetch_members.h"
#include "src/server/recovery/learner_restart.h"
#include "src/server/recovery/node_parts.h"
#include "src/server/rpc/errors.h"
#include "src/server/runtime/awaited.h"
#include "src/server/runtime/mutation.h"
#include "src/server/runtime/pause.h"
#include "src/storage/member/migrate.h"
#include "src/storage/state_machine/apply_rules.h"

namespace stele::server {
namespace {

// How long a member that starts waits for answers beyond those of a majority.
constexpr absl::Duration kAdmissionPatience = absl::Milliseconds(500);
// The same of a founder: those who are late may be those who have the data.
constexpr absl::Duration kFoundingPatience = absl::Seconds(3);
// The leader takes a learner for running until it has been silent for two election timeouts.
constexpr int kLearnerPatienceTimeouts = 10;
constexpr int kFirstCampaigns = 20;
constexpr absl::Duration kListTimeout = absl::Seconds(2);
constexpr absl::Duration kPollInterval = absl::Milliseconds(20);

// An empty record if `members` lacks that ID.
stelepb::MemberRecord RecordOf(const std::vector<stelepb::MemberRecord>& members, raft::NodeId id) {
  const auto found = std::ranges::find(members, id.value, &stelepb::MemberRecord::id);
  return found == members.end() ? stelepb::MemberRecord() : *found;
}

}  // namespace

ClusterJoin::ClusterJoin(const Dependencies& deps)
    : options_(deps.common->options),
      host_(deps.common->host),
      apply_rule_(deps.common->apply_rule),
      network_(deps.network),
      lifecycle_(*deps.lifecycle),
      boot_(*deps.boot),
      bootstrapper_(*deps.bootstrapper),
      guard_(*deps.guard),
      storage_(*deps.storage),
      replica_(*deps.replica),
      peers_(*deps.peers),
      conflicts_(*deps.conflicts),
      leadership_(*deps.leadership),
      identity_(replica_.identity()) {}

Admission ClusterJoin::MakeAdmission(absl::Duration patience) const {
  const Replica::AtStart& at_start = replica_.at_start();
  Admission::Config config{at_start.conf_index, {}};
  std::ranges::set_union(at_start.conf.voters, at_start.conf.voters_outgoing,
                         std::back_inserter(config.voters));
  const stelepb::BootRecord& boot = boot_.record();
  const std::uint64_t admitted_epoch =
      AdmittedEpoch(boot, RecordOf(replica_.View()->Members(), identity_.self).boot_epoch());
  const bool is_empty_learner =
      at_start.last.index.value == 0 && RecordOf(boot_.members(), identity_.self).is_learner();
  return Admission({identity_.self, boot.epoch(), at_start.last, replica_.View()->history_id(),
                    !boot_.origin().is_confirmed, peers_.KnowsOnlyItself(), admitted_epoch,
                    boot.outdated(), 4 * ElectionTimeout(options_), is_empty_learner},
                   std::move(config), host_.Now(), patience);
}

AdmissionSurroundings ClusterJoin::WayToOthers() const {
  stelepb::AdmissionQuestion question;
  question.set_cluster_id(identity_.cluster_id);
  question.set_member_id(identity_.self.value);
  question.set_epoch(boot_.record().epoch());
  question.set_start_id(host_.RandomId());
  question.set_history_id(replica_.View()->history_id());
  question.set_apply_rule(static_cast<std::uint32_t>(apply_rule_));
  AdmissionSurroundings deps;
  deps.others = [this] { return peers_.transport().Peers(); };
  deps.ask = [this, question](raft::NodeId peer, const auto& done) {
    peers_.transport().AskAdmission(peer, question, [this, peer, done](auto answer) {
      if (answer.ok()) {
        const HistoryConflict sender{.peer = peer, .has_leader = answer->knows_leader};
        answer->diverged = !peers_.history_guard().Check(answer->history, sender).ok();
      }
      done(std::move(answer));
    });
  };
  return deps;
}

absl::Status ClusterJoin::SeekAdmissionOfOthers(const std::function<bool()>& give_up) {
  const bool founding = replica_.facts().last_index == 0 && bootstrapper_.IsFounder(identity_);
  if (founding) STELE_TRY(bootstrapper_.AwaitRefusalLifted(give_up));
  Admission admission = MakeAdmission(
      founding && options_.initial_members.size() > 1 ? kFoundingPatience : kAdmissionPatience);
  AdmissionWait wait = AdmissionWait::BeginningAt(host_.Now());
  absl::Status status;
  const Admission::Verdict verdict = SeekAdmission(&admission, &host_, WayToOthers(), [&] {
    const AdmissionStep step = NextAdmissionStep(wait, FactsOf(admission, founding), host_.Now());
    wait = step.next;
    status = CarryOut(step.action, admission, founding);
    return !status.ok() || step.action == AdmissionAction::kStop || give_up();
  });
  if (status.ok() && verdict == Admission::Verdict::kAdmitted && !founding) {
    status = CheckOthers(admission, Quorum::kMajority);
  }
  return status.ok() ? Conclude(verdict, admission, give_up) : status;
}

AdmissionFacts ClusterJoin::FactsOf(const Admission& admission, bool founding) const {
  return {.is_bootstrapping = founding,
          .has_unrecorded_cause = !admission.cause().empty() && boot_.record().outdated().empty(),
          .has_lost_conflict = conflicts_.JudgeConflicts() == ConflictAction::kExit,
          .is_removed = lifecycle_.removed()};
}

absl::Status ClusterJoin::CarryOut(AdmissionAction action, const Admission& admission,
                                   bool founding) {
  switch (action) {
    case AdmissionAction::kWait:
    case AdmissionAction::kStop:
      return absl::OkStatus();
    case AdmissionAction::kRecordOutdated:
      return boot_.NoteOutdated(admission.cause());
    case AdmissionAction::kFailOnConflict:
      return conflicts_.ConflictError();
    case AdmissionAction::kCheckIsNew:
      return bootstrapper_.CheckIsFirstStart();
    case AdmissionAction::kReport:
    case AdmissionAction::kReportAndAdvise:
      if (!founding) STELE_TRY(CheckOthers(admission, Quorum::kNone));
      ReportWaiting(admission);
      if (action != AdmissionAction::kReport) spdlog::warn("{}", storage_.advice().NoQuorum());
      return absl::OkStatus();
  }
  STELE_CHECK(false);
}

absl::Status ClusterJoin::CheckOthers(const Admission& admission, Quorum without_leader) const {
  return guard_.CheckOthers(admission.knows_leader() ? Quorum::kLeader : without_leader);
}

void ClusterJoin::ReportWaiting(const Admission& admission) const {
  spdlog::info("waiting for other members: {} of {} voters have responded, including this one",
               admission.voters_satisfied(), admission.config().voters.size());
  if (!admission.cause().empty()) {
    spdlog::warn(
        "data directory {}: {}. Waiting for a leader that replaces this member, or for all voters",
        options_.data_dir, admission.cause());
  }
}

absl::Status ClusterJoin::Conclude(Admission::Verdict verdict, const Admission& admission,
                                   const std::function<bool()>& give_up) {
  switch (verdict) {
    case Admission::Verdict::kAdmitted:
      if (!Planted(Mutation::kForgetsCommits)) {
        replica_.raft_loop().Post(CommittedInput{admission.committed()});
      }
      if (admission.IsBestPlaced()) leadership_.CampaignSoon(kFirstCampaigns);
      return boot_.NoteAdmission();
    case Admission::Verdict::kAdmittedAboveFloor:
      spdlog::warn(
          "all voters are running and none leads: the cluster continues from the newest copy of "
          "its "
          "data, which ends at entry {}. Later writes, if there were any, are lost",
          admission.floor().last.index.value);
      return boot_.NoteAdmissionAbove(admission.floor(), admission.known_epoch());
    case Admission::Verdict::kAdmittedIfLearner:
      return RestartAsLearner(admission, give_up);
    case Admission::Verdict::kWait:
      if (lifecycle_.removed()) return FindFormerSelf(admission.config().members);
      return absl::CancelledError("asked to stop");
    case Admission::Verdict::kRemoved:
      return FindFormerSelf(admission.config().members);
    case Admission::Verdict::kForeign:
      return OtherLifeError();
    case Admission::Verdict::kDamaged:
      return DamageFoundBy(admission);
  }
  STELE_CHECK(false);
}

absl::Status ClusterJoin::RestartAsLearner(const Admission& admission,
                                           const std::function<bool()>& give_up) {
  const std::vector<stelepb::MemberRecord>& newest = admission.config().members;
  const auto urls = UrlsOfOthers(newest.empty() ? boot_.members() : newest, identity_.self);
  const absl::Duration patience = kLearnerPatienceTimeouts * ElectionTimeout(options_);
  absl::Status status =
      Planted(Mutation::kLearnerAsksNoLeader)
          ? absl::OkStatus()
          : AskToRestartLearner(identity_, urls, &host_, network_, patience, give_up);
  if (absl::IsCancelled(status)) return status;
  if (!status.ok()) {
    spdlog::warn("this member cannot keep its ID: {}", std::string(status.message()));
    return DamageFoundBy(admission);
  }
  spdlog::info("member {:x} was never a voter, so it keeps its ID and gets its data again",
               identity_.self.value);
  // The members that responded may not have applied the last announcement yet.
  const std::uint64_t announced = RecordOf(boot_.members(), identity_.self).boot_epoch();
  return boot_.NoteAdmissionAbove(std::nullopt, std::max(admission.known_epoch(), announced));
}

absl::Status ClusterJoin::DamageFoundBy(const Admission& admission) {
  // Keep the peers' member list, because ours may be outdated.
  if (HasMember(admission.config().members, identity_.self)) {
    boot_.set_members(admission.config().members);
  }
  return absl::DataLossError(
      fmt::format("data directory {}: {}", options_.data_dir, admission.cause()));
}

// The others say that this member was removed. If it never met them, that is the founder with
// its URLs; since then another member may have had them, whose data is what is missing here.
absl::Status ClusterJoin::FindFormerSelf(std::vector<stelepb::MemberRecord> members) {
  lifecycle_.set_removed(true);
  const bool has_met_them = replica_.facts().last_index != 0 && !peers_.KnowsOnlyItself();
  if (has_met_them && boot_.origin().is_confirmed) return MemberRemovedError();
  if (members.empty()) {
    const std::vector<std::string> urls = UrlsOfOthers(boot_.members(), identity_.self);
    const absl::StatusOr<stelepb::MemberList> list = FetchMembers(urls, network_, kListTimeout);
    if (list.ok()) members = {list->members().begin(), list->members().end()};
  }
  STELE_TRY(bootstrapper_.FindLostSelf(members));
  return MemberRemovedError();
}

absl::Status ClusterJoin::OtherLifeError() const {
  return absl::FailedPreconditionError(
      fmt::format("data directory {}: other members were restored from the same backup at another "
                  "time: restore "
                  "all with another --initial-cluster-token, or choose one side. {}",
                  options_.data_dir, storage_.advice().KeepOrJoin()));
}

// The member table has this start: the announcement may have come with a snapshot, whose entries
// nobody hears of one by one.
bool ClusterJoin::IsAnnounced() const {
  for (const stelepb::MemberRecord& member : replica_.View()->Members()) {
    if (member.id() == identity_.self.value) return member.boot_epoch() == boot_.record().epoch();
  }
  return false;
}

absl::Status ClusterJoin::PublishAttributes(const std::function<bool()>& give_up) {
  std::string last_cause;
  while (true) {
    stelepb::Command command;
    stelepb::MemberAttributes* attributes = command.mutable_member_attributes();
    attributes->set_member_id(identity_.self.value);
    attributes->set_name(options_.name);
    attributes->set_boot_epoch(boot_.record().epoch());
    attributes->set_apply_rule(static_cast<std::uint32_t>(apply_rule_));
    const Reader::View view = replica_.View();
    if (storage::CommonApplyRule(*view, identity_.self.value) >=
        storage::ApplyRule::kAnswersBounded) {
      attributes->set_history_id(view->history_id() != 0 ? view->history_id() : host_.RandomId());
    }
    for (const std::string& url : options_.advertise_client_urls) attributes->add_client_urls(url);
    const Awaited<absl::Status> attempt(&host_);
    replica_.proposals().Propose(
        &command, [attempt](const storage::CommandResult& result) { attempt.Set(result.status); });
    std::optional<absl::Status> outcome;
    while (!(outcome = attempt.WaitFor(kPollInterval))) {
      if (IsAnnounced()) return absl::OkStatus();
      if (give_up()) return absl::CancelledError("asked to stop");
    }
    absl::Status status = *outcome;
    if (status.ok()) return status;
    std::string cause(status.message());
    if (cause != last_cause) spdlog::warn("waiting for a leader: {}", cause);
    last_cause = std::move(cause);
    // Some refusals come at once, and would come as often as one asks.
    if (!PauseUnless(give_up, host_, 10 * kPollInterval)) {
      return absl::CancelledError("asked to stop");
    }
  }
}

absl::Status ClusterJoin::AwaitVote(const std::function<bool()>& give_up) const {
  while (true) {
    bool waits = false;
    for (const stelepb::MemberRecord& member : replica_.View()->Members()) {
      waits |=
          member.id() == identity_.self.value && member.is_learner() && member.voter_when_ready();
    }
    if (!waits) return absl::OkStatus();
    if (give_up()) return absl::CancelledError("asked to stop");
    host_.Sleep(kPollInterval);
  }
}

absl::Status ClusterJoin::AwaitApplyOutputs(const std::function<bool()>& give_up) const {
  const Awaited<bool> answered(&host_);
  replica_.apply_loop().Ask([answered] { answered.Set(true); });
  while (!answered.WaitFor(kPollInterval)) {
    if (give_up()) return absl::CancelledError("asked to stop");
  }
  return absl::OkStatus();
}

}  // namespace stele::server
