#include "src/server/member/conflict_watch.h"

#include <set>

#include "fmt/format.h"
#include "src/server/recovery/advice.h"

namespace stele::server {

ConflictWatch::ConflictWatch(const Dependencies& deps)
    : common_(*deps.common),
      options_(common_.options),
      data_dir_(*deps.data_dir),
      lifecycle_(*deps.lifecycle),
      boot_(*deps.boot),
      repair_(*deps.repair),
      replica_(*deps.replica),
      peers_(*deps.peers) {}

ConflictAction ConflictWatch::JudgeConflicts() const {
  if (peers_.history_guard().conflict_count() == 0) return ConflictAction::kContinue;
  return ChooseAction({replica_.identity().self, replica_.View()->Members(), replica_.has_leader(),
                       peers_.KnowsOnlyItself()},
                      peers_.history_guard().conflicts(), common_.clock.Now());
}

void ConflictWatch::WatchConflicts() {
  if (peers_.history_guard().conflict_count() == 0) return;
  std::set<raft::NodeId> absent;
  for (const PeerAddress& other : OthersOf(replica_.View()->Members(), replica_.identity().self)) {
    const PeerLink* link = peers_.transport().Link(other.id);
    if (link == nullptr || !link->connected()) absent.insert(other.id);
  }
  peers_.history_guard().Expire(absent);
  switch (JudgeConflicts()) {
    case ConflictAction::kContinue:
      return;
    case ConflictAction::kRejoin:  // admission finds out which member this one is there
      return lifecycle_.StartOver(
          "restarting: this member bootstrapped alone, but its original cluster has a leader");
    case ConflictAction::kExit:
      lifecycle_.StopWith(ConflictError());
  }
}

// Its answers would be another truth than those of the others. Which one is wanted is not for this
// member to say.
void ConflictWatch::StopContradicted(raft::Index committed) const {
  if (peers_.history_guard().conflict_count() > 0) lifecycle_.StopWith(ConflictError());
  lifecycle_.StopWith(ErrorOf(fmt::format(
      "history conflict: the leader's log contradicts what is committed here, up to entry {} and "
      "revision {}; `stele endpoint status` shows the revision of the other members. They lost "
      "their data, or were put back to older copies",
      committed.value, replica_.View()->current_revision())));
}

// This member began alone, having lost its data, before it could reach the others.
void ConflictWatch::OnSuperseded() {
  if (!boot_.AddHelpers(peers_.transport().Strangers())) return;
  repair_.EnterQuarantine(absl::DataLossError(fmt::format(
      "data directory {}: was empty or an old copy when this member bootstrapped alone, and "
      "its original cluster is still running",
      options_.data_dir)));
}

absl::Status ConflictWatch::ConflictError() const {
  return ErrorOf(peers_.history_guard().Describe());
}

absl::Status ConflictWatch::ErrorOf(const std::string& conflict) const {
  return absl::FailedPreconditionError(fmt::format(
      "data directory {}: {}. The data of this member is unchanged, and `stele snapshot save "
      "--data-dir DIR FILE` saves that of either side. {}",
      options_.data_dir, conflict, Advice::For(options_, data_dir_).KeepOrJoin()));
}

}  // namespace stele::server
