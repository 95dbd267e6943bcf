// The node's way through damage (docs/repair.md): how it has itself replaced.
#include <algorithm>
#include <utility>

#include "absl/time/clock.h"
#include "fmt/format.h"
#include "spdlog/spdlog.h"
#include "src/member/boot_record.h"
#include "src/server/node.h"
#include "src/server/recovery/node_parts.h"
#include "src/server/recovery/replace_self.h"
#include "src/server/rpc/errors.h"
#include "src/storage/file_system.h"

namespace stele::server {
namespace {

// For how long another process must run as this member to call this one a copy. The leader may
// count its time by ticks, and a slow disk makes those late.
constexpr absl::Duration kCopyPatience = absl::Seconds(10);

// Who could help.
bool HasOthers(const stelepb::BootRecord& record) {
  return std::any_of(record.members().begin(), record.members().end(), [&](const auto& member) {
    return member.id() != record.member_id() && member.peer_urls_size() > 0;
  });
}

}  // namespace

// A disk may fail to read for a moment, as when a storage network changes its path: what was
// written is still there then, and so are this member's promises.
bool Node::IsReadableSoon(const absl::Status& damage) {
  const auto file = damage.GetPayload(storage::kUnreadableFile);
  if (!file) return false;
  spdlog::error("{}; trying again", std::string(damage.message()));
  const absl::Duration until = clock_.Now() + kUnreadablePatience;
  absl::Status read;
  do {
    absl::SleepFor(absl::Milliseconds(500));
    read = file_system_.ReadAll(std::string(*file)).status();
  } while (absl::IsDataLoss(read) && clock_.Now() < until);
  return !absl::IsDataLoss(read);
}

void Node::EnterQuarantine(const absl::Status& damage) {
  // This thread may be the one that applies, and a leader that does not is none to its clients.
  if (raft_runs_ && raft_loop_->facts().is_leader) LetAnotherLead("damaged");
  if (IsReadableSoon(damage)) {
    return StartOver("starting over: what could not be read for a moment is whole");
  }
  {
    const std::lock_guard lock(boot_mutex_);
    starts_over_ = true;  // before anybody can fail because of it
    absl::Status status = quarantined_ ? absl::OkStatus() : NoteDamage(damage);
    if (!status.ok()) FailStop(status);
    quarantined_ = true;
  }
  StartOver(fmt::format("quarantine: starting over: {}", std::string(damage.message())));
}

void Node::StartOver(const std::string& why) {
  starts_over_ = true;
  spdlog::critical("{}", why);
  start_over_();
}

// Writes down that this member must be replaced; from then on every start goes on with that.
absl::Status Node::NoteDamage(const absl::Status& damage) {
  if (boot_.has_repair() && !boot_.repair().replaced()) return absl::OkStatus();
  if (boot_.member_id() == 0) {
    if (absl::Status unnamed = CheckIsNamed(); !unnamed.ok()) return unnamed;
    GuessIdentity();
  }
  if (!HasOthers(boot_)) {
    return absl::Status(damage.code(),
                        fmt::format("{}; no other member is known that could repair this one: "
                                    "restore a backup",
                                    std::string(damage.message())));
  }
  boot_.mutable_repair()->set_cause(std::string(damage.message()));
  boot_.mutable_repair()->set_successor_id(RandomId());
  boot_.mutable_repair()->set_replaced(false);
  return WriteBootRecord(&file_system_, data_dir_->member(), boot_);
}

// Without a boot record: who this is by its log, or else by its flags.
void Node::GuessIdentity() {
  const BootstrapPlan plan = PlanBootstrap(options_);
  PeerIdentity identity = plan.identity;
  const auto log = storage::LogStore::Open(&file_system_, data_dir_->wal(), LogOptions());
  if (log.ok()) {
    identity = {(*log)->identity().cluster_id, raft::NodeId{(*log)->identity().member_id}};
  }
  boot_.set_cluster_id(identity.cluster_id);
  boot_.set_member_id(identity.self.value);
  boot_.mutable_members()->Assign(plan.members.begin(), plan.members.end());
  // The flags know this member by the id that it had as a founder.
  for (stelepb::MemberRecord& member : *boot_.mutable_members()) {
    if (member.id() == plan.identity.self.value) member.set_id(identity.self.value);
  }
}

// Gets itself replaced, and makes this directory that of the successor.
absl::Status Node::Heal(const absl::Status& damage, const std::function<bool()>& give_up) {
  log_.reset();
  store_.reset();
  if (absl::Status status = NoteDamage(damage); !status.ok()) return status;
  spdlog::error("quarantine: {}", boot_.repair().cause());
  if (boot_.repair().is_copy()) return CopyError();
  absl::StatusOr<JoinPlan> plan =
      ReplaceSelf(boot_, *dialer_, std::max(kCopyPatience, 4 * ElectionTimeout(options_)), give_up);
  removed_ = IsMemberRemoved(plan.status());
  if (absl::IsAlreadyExists(plan.status())) {
    // For good: the other one may be away for a moment when this is started again.
    boot_.mutable_repair()->set_is_copy(true);
    const absl::Status noted = WriteBootRecord(&file_system_, data_dir_->member(), boot_);
    return noted.ok() ? CopyError() : noted;
  }
  if (!plan.ok()) return plan.status();
  spdlog::info("quarantine: member {:x} takes the place of {:x}", plan->identity.self.value,
               boot_.member_id());
  const absl::Status status = BecomeSuccessor(*plan);
  return status.ok() ? kept_data_->MakeRoom(plan->history) : status;
}

absl::Status Node::CopyError() const {
  return absl::FailedPreconditionError(
      fmt::format("data directory {}: another process runs as member {:x}, whose data or peer URLs "
                  "were copied: "
                  "remove this directory, and give this member a name and peer URLs of its own",
                  options_.data_dir, boot_.member_id()));
}

// Repeated as a whole after a crash: until the boot record is the successor's, the successor has
// not promised anything.
absl::Status Node::BecomeSuccessor(const JoinPlan& plan) {
  if (absl::Status moved = kept_data_->SetAsideDamaged(boot_); !moved.ok()) return moved;
  auto log = storage::LogStore::Create(&file_system_, data_dir_->wal(),
                                       {plan.identity.cluster_id, plan.identity.self.value},
                                       {raft::EntryId{}, plan.conf_state}, LogOptions());
  if (!log.ok()) return log.status();
  boot_.mutable_repair()->set_keeps_damaged(true);
  boot_.set_cluster_id(plan.identity.cluster_id);
  boot_.set_member_id(plan.identity.self.value);
  boot_.set_epoch(0);
  boot_.set_applied_index(0);
  boot_.clear_history();
  boot_.mutable_repair()->set_replaced(true);
  boot_.mutable_members()->Assign(plan.members.begin(), plan.members.end());
  boot_.mutable_founders()->Assign(plan.founders.begin(), plan.founders.end());
  if (!plan.id_salt.empty()) boot_.set_id_salt(plan.id_salt);
  boot_.clear_newly_restored();
  return NoteLogEnd((*log)->end());
}

void Node::MakeScrub() {
  Scrub::Options options;
  options.interval = absl::Seconds(options_.scrub_interval_s);
  options.log_dir = data_dir_->wal();
  options.store_files = [this] { return store_->Files(); };
  options.damaged = [this](const absl::Status& damage) { EnterQuarantine(damage); };
  scrub_ = std::make_unique<Scrub>(std::move(options), &file_system_, &clock_);
}

void Node::MakeStateWatch() {
  StateWatch::Surroundings around;
  around.self = identity_.self;
  around.cluster_id = identity_.cluster_id;
  around.facts = &raft_loop_->facts();
  around.applied_index = [this] { return apply_loop_->applied_index(); };
  around.voters = [this] { return VotersOf(store_->View()->Members()); };
  around.propose_check = [this] {
    stelepb::Command command;
    command.mutable_state_check();
    // Lost, it is followed by another.
    proposals_->Propose(&command, [](const storage::CommandResult&) {});
  };
  around.report = [this](raft::NodeId leader, const stelepb::StateReport& report,
                         StateWatch::Done done) {
    transport_->ReportState(leader, report, std::move(done));
  };
  around.differs = [this](const absl::Status& status) { EnterQuarantine(status); };
  state_watch_ = std::make_unique<StateWatch>(peer_loop_.get(), std::move(around));
}

// This member has caught up and votes again.
absl::Status Node::ConcludeRepair() {
  // First, as nobody would look for it later.
  if (in_repair_) {
    absl::Status removed = kept_data_->RemoveRedundant(store_->View()->history());
    if (!removed.ok()) return removed;
  }
  kept_data_->Report();
  const std::lock_guard lock(boot_mutex_);
  // A repair that the record speaks of by now has only just begun.
  if (starts_over_) return absl::AbortedError("this member is about to restart");
  if (!boot_.has_repair()) return absl::OkStatus();
  spdlog::info("quarantine is over: this member has all that the cluster has");
  boot_.clear_repair();
  in_repair_ = false;
  return WriteBootRecord(&file_system_, data_dir_->member(), boot_);
}

}  // namespace stele::server
