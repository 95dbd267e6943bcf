#include "src/server/recovery/repair.h"

#include <algorithm>
#include <string>
#include <utility>

#include "fmt/format.h"
#include "spdlog/spdlog.h"
#include "src/base/status_macros.h"
#include "src/server/maintenance/scrub.h"
#include "src/server/recovery/advice.h"
#include "src/server/recovery/fetch_members.h"
#include "src/server/recovery/node_parts.h"
#include "src/server/recovery/replace_self.h"
#include "src/server/rpc/errors.h"

namespace stele::server {
namespace {

constexpr int kRecoveriesMax = 10;  // of a disk that reads one moment and not the next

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

Repair::Repair(Dependencies deps)
    : options_(*deps.options),
      host_(*deps.host),
      network_(deps.network),
      lifecycle_(*deps.lifecycle),
      boot_(*deps.boot),
      storage_(*deps.storage),
      step_down_(std::move(deps.step_down)) {}

absl::Status Repair::RecoverOrHeal(bool forces, const std::function<bool()>& give_up) {
  absl::Status status = storage_.Recover();
  if (absl::IsDataLoss(status) && MayBeIntact()) {
    spdlog::warn("checking the data again, because Stele 0.4.0 took a power cut for corruption");
    status = boot_.CancelRepair();
    if (status.ok()) status = storage_.Recover();
  }
  for (int again = 0; again < kRecoveriesMax && IsReadableSoon(status); ++again) {
    status = storage_.Recover();
  }
  // Who forces a new cluster has given the others up, and damaged data makes no new beginning.
  if (!absl::IsDataLoss(status)) return status;
  if (forces) {
    return absl::DataLossError(
        fmt::format("{}; --force-new-cluster needs intact data: remove the flag. {}",
                    std::string(status.message()), storage_.advice().JoinOrRestore()));
  }
  status = Heal(status, give_up);
  return status.ok() ? storage_.Recover() : status;
}

// Whether the cause of the quarantine is a boot record that is ahead of the WAL, and the cluster
// has not replaced this member yet. Recovery finds the cause again if it is real.
bool Repair::MayBeIntact() const {
  const stelepb::BootRecord& record = boot_.record();
  const bool is_ahead =
      record.history().index() == record.applied_index() &&
      record.repair().cause().ends_with(fmt::format(", but had up to {}", record.applied_index()));
  if (!boot_.NeedsSuccessor() || record.repair().is_copy() || !is_ahead ||
      !storage_.data_dir().HasLog()) {
    return false;
  }
  const auto lists_successor = [&](const std::string& url) {
    const auto list = FetchMembers({url}, network_, absl::Seconds(2));
    return list.ok() && std::ranges::contains(list->members(), record.repair().successor_id(),
                                              &stelepb::MemberRecord::id);
  };
  return std::ranges::none_of(UrlsOfOthers(boot_.members(), {record.member_id()}), lists_successor);
}

// A disk may fail to read for a moment, as when a storage network changes its path: what was
// written is still there then, and so are this member's promises.
bool Repair::IsReadableSoon(const absl::Status& damage) {
  const auto file = damage.GetPayload(storage::kUnreadableFile);
  if (!file) return false;
  spdlog::error("{}; trying again", std::string(damage.message()));
  const absl::Duration until = host_.Now() + kUnreadablePatience;
  absl::Status read;
  do {
    host_.Sleep(absl::Milliseconds(500));
    read = storage_.file_system()->ReadAll(std::string(*file)).status();
  } while (absl::IsDataLoss(read) && host_.Now() < until);
  return !absl::IsDataLoss(read);
}

void Repair::EnterQuarantine(const absl::Status& damage) {
  // This thread may be the one that applies, and a leader that does not is none to its clients.
  if (lifecycle_.raft_runs()) step_down_();
  if (IsReadableSoon(damage)) {
    return lifecycle_.StartOver("starting over: the read error was transient");
  }
  boot_.Quarantine([&] { return NoteDamage(damage); });
  lifecycle_.StartOver(fmt::format("quarantine: starting over: {}", std::string(damage.message())));
}

// Two failures are no reason to stay down. What the store holds is not what was written: others
// have it. A flush found the disk full: the log has all of it, and the next start waits for space.
void Repair::OnStoreFailure(const absl::Status& status) {
  if (absl::IsDataLoss(status)) EnterQuarantine(status);
  if (absl::IsResourceExhausted(status)) {
    lifecycle_.StartOver(
        fmt::format("the disk is full, starting over: {}", std::string(status.message())));
  }
  lifecycle_.FailStop(status);
}

// Writes down that this member must be replaced; from then on every start goes on with that.
absl::Status Repair::NoteDamage(const absl::Status& damage) {
  if (boot_.NeedsSuccessor()) return absl::OkStatus();
  if (boot_.record().member_id() == 0) {
    STELE_TRY(CheckIsNamed(options_));
    GuessIdentity();
  }
  if (!HasOthers(boot_.record())) {
    return absl::Status(
        damage.code(),
        fmt::format("{}; no other member is known that could repair this one: "
                    "restore a backup. {}",
                    std::string(damage.message()), storage_.advice().JoinOrRestore()));
  }
  return boot_.BeginRepair(std::string(damage.message()), host_.RandomId());
}

// Without a boot record: who this is by its log, or else by its flags.
void Repair::GuessIdentity() {
  BootstrapPlan plan = PlanBootstrap(options_);
  PeerIdentity identity = plan.identity;
  const auto log = storage::LogStore::Open(storage_.file_system(), storage_.data_dir().wal(),
                                           storage_.LogOptions());
  if (log.ok()) {
    identity = {(*log)->identity().cluster_id, raft::NodeId{(*log)->identity().member_id}};
  }
  // The flags know this member by the id that it had as a founder.
  for (stelepb::MemberRecord& member : plan.members) {
    if (member.id() == plan.identity.self.value) member.set_id(identity.self.value);
  }
  boot_.set_cluster_id(identity.cluster_id);
  boot_.Assume(identity.self, plan.members);
}

// Gets itself replaced, and makes this directory that of the successor.
absl::Status Repair::Heal(const absl::Status& damage, const std::function<bool()>& give_up) {
  storage_.Close();
  STELE_TRY(NoteDamage(damage));
  spdlog::error("quarantine: {}", boot_.record().repair().cause());
  if (boot_.record().repair().is_copy()) return CopyError();
  absl::StatusOr<JoinPlan> plan = ReplaceSelf(
      boot_.record(), &host_, network_, std::max(kCopyPatience, 4 * ElectionTimeout(options_)),
      storage_.advice(), give_up);
  lifecycle_.set_removed(IsMemberRemoved(plan.status()));
  if (absl::IsAlreadyExists(plan.status())) {
    // For good: the other one may be away for a moment when this is started again.
    STELE_TRY(boot_.NoteCopy());
    return CopyError();
  }
  if (!plan.ok()) return plan.status();
  spdlog::info("quarantine: member {:x} takes the place of {:x}", plan->identity.self.value,
               boot_.record().member_id());
  STELE_TRY(BecomeSuccessor(*plan));
  return storage_.kept_data()->MakeRoom(plan->history);
}

absl::Status Repair::CopyError() const {
  return absl::FailedPreconditionError(fmt::format(
      "data directory {}: another process runs as member {:x}, whose data or peer URLs "
      "were copied: give this member a name and peer URLs of its own. {}",
      options_.data_dir, boot_.record().member_id(), storage_.advice().JoinOrRestore()));
}

// Repeated as a whole after a crash: until the boot record is the successor's, the successor has
// not promised anything.
absl::Status Repair::BecomeSuccessor(const JoinPlan& plan) {
  STELE_TRY(storage_.kept_data()->SetAsideDamaged(boot_.record()));
  auto log = storage_.wal_location()->Create(plan.identity, plan.conf_state);
  return log.ok() ? boot_.BecomeSuccessor(plan, (*log)->end()) : log.status();
}

absl::Status Repair::ConcludeRepair() {
  // First, as nobody would look for it later.
  if (boot_.in_repair()) {
    STELE_TRY(storage_.kept_data()->RemoveRedundant(storage_.View()->history()));
  }
  storage_.kept_data()->Report();
  return boot_.ConcludeRepair();
}

}  // namespace stele::server
