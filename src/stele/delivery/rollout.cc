#include "src/stele/delivery/rollout.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"

namespace stele::delivery {
namespace {

constexpr absl::Duration kPauseAfterSkip = absl::Seconds(30);
// Each attempt at a rejected configuration restarts a healthy program twice, so the pauses grow.
constexpr absl::Duration kRetryPauseMin = absl::Minutes(5);
constexpr absl::Duration kRetryPauseMax = absl::Hours(24);
constexpr char kDisappeared[] = "the replica disappeared during its turn";

bool IsAttemptAt(const std::optional<Attempt>& attempt, const std::string& digest) {
  return attempt && attempt->digest == digest;
}

void Reject(const Attempt& attempt, RolloutState& state) {
  if (state.RejectionOf(attempt.group) == nullptr) state.rejections.push_back(attempt);
}

absl::Status FailureOf(const Attempt& attempt) {
  const std::string what =
      attempt.revision == 0 ? "the change" : absl::StrCat("revision ", attempt.revision);
  return absl::AbortedError(
      absl::StrCat(what, " failed on ", attempt.replica, ": ", attempt.reason));
}

void Rename(std::string& digest, const Configuration& latest) {
  if (latest.IsKnownAs(digest)) digest = latest.digest;
}

// The revision for people stays, because the values are still those of that revision.
void Rename(Configuration& configuration, const Configuration& latest) {
  if (!std::ranges::contains(latest.aliases, configuration.digest)) return;
  configuration.digest = latest.digest;
  configuration.read_at = latest.read_at;
}

}  // namespace

bool Configuration::IsKnownAs(const std::string& other) const {
  return other == digest || std::ranges::contains(aliases, other);
}

bool Configuration::HasValuesOf(const Configuration& other) const {
  return keys && other.keys && layers == other.layers &&
         (keys == other.keys || *keys == *other.keys);
}

const Attempt* RolloutState::RejectionOf(const std::string& group) const {
  const auto found = std::ranges::find(rejections, group, &Attempt::group);
  return found == rejections.end() ? nullptr : &*found;
}

Configuration RolloutView::GoodOf(const std::string& group) const {
  const auto found = good.find(group);
  return found == good.end() || found->second.is_expired ? Configuration() : found->second;
}

RolloutView RolloutView::Renamed(const std::string& group, const Configuration& latest) const {
  RolloutView view = *this;
  const auto rename = [&](Attempt& attempt) {
    if (attempt.group == group) Rename(attempt.digest, latest);
  };
  if (view.state.turn) rename(*view.state.turn);
  std::ranges::for_each(view.state.rejections, rename);
  if (view.good.contains(group)) Rename(view.good.at(group), latest);
  for (auto& [id, replica] : view.replicas) {
    if (replica.group == group) Rename(replica.digest, latest);
    if (replica.skipped) rename(*replica.skipped);
  }
  return view;
}

text::Strings RolloutView::LostOf(const std::string& group) const {
  text::Strings lost;
  for (const auto& [id, replica] : roster) {
    if (replica.group == group && !replicas.contains(id)) lost.push_back(id);
  }
  return lost;
}

ReplicaDecisions::ReplicaDecisions(std::string id, std::string group)
    : id_(std::move(id)), group_(std::move(group)) {}

ReplicaDecisions::Orders ReplicaDecisions::Step(const RolloutView& stored,
                                                const Configuration& latest,
                                                const Condition& condition, absl::Duration now) {
  const RolloutView view = stored.Renamed(group_, latest);
  RenameOwn(latest);
  Orders orders;
  if (running_.digest.empty()) {
    Begin(view, latest, orders);
    return orders;
  }
  Configuration good = view.GoodOf(group_);
  if (good.digest != stored.GoodOf(group_).digest && !view.IsForeign(good)) orders.good = good;
  if (good.saved_revision == unused_copy_) {
    good.is_expired = true;
    orders.good = std::exchange(good, {});
  }
  if (good.cluster_id == view.cluster_id && !good.is_copy) saved_for_ = view.cluster_id;
  condition_ = condition;
  if (running_.digest == good.digest) running_.revision = good.revision;
  if (now >= skipped_until_) skipped_.reset();
  JudgeTrial(good, now, orders);
  RolloutState state = view.state;
  UpdateRejections(view, latest, good, state);
  RetryRejected(view, now, state);
  const bool is_rejected = state.RejectionOf(group_) != nullptr;
  const bool is_healthy = condition_.health == Health::kHealthy;
  if (is_rejected && good.is_lost && !skipped_) {
    skipped_ = {id_, group_, good.digest, good.revision, "its keys are no longer in the history"};
  }
  if (good.digest.empty() && is_healthy && !(is_rejected && running_.digest == latest.digest)) {
    orders.good = running_;
  }
  // Only once for each cluster, because a follower and its source share their keys.
  if (is_healthy && running_.digest == good.digest && saved_for_ != view.cluster_id) {
    orders.good = running_;
  }
  UseTurn(view, is_rejected ? good : latest, state, orders);
  if (is_healthy && !is_rejected && !state.turn && running_.digest == latest.digest &&
      latest.digest != good.digest && HaveOthersTaken(view, latest.digest)) {
    orders.good = running_;
  }
  if (orders.good || state != stored.state) orders.state = std::move(state);
  return orders;
}

ReplicaRecord ReplicaDecisions::Record() const {
  return {.group = group_,
          .digest = running_.digest,
          .revision = running_.revision,
          .health = condition_.health,
          .reason = condition_.reason,
          .skipped = skipped_};
}

void ReplicaDecisions::RenameOwn(const Configuration& latest) {
  // A store that was set up again can have other values at the same revisions.
  if (running_.digest == latest.digest && running_.keys && !running_.HasValuesOf(latest)) {
    running_.digest += "-replaced";
  }
  Rename(running_, latest);
  Rename(retry_.digest, latest);
  if (fallback_) Rename(*fallback_, latest);
  if (unreported_) Rename(unreported_->digest, latest);
  if (skipped_) Rename(skipped_->digest, latest);
}

// A good configuration that is not in use may be long out of date, and name a database that has
// moved.
void ReplicaDecisions::Begin(const RolloutView& view, const Configuration& latest, Orders& orders) {
  const Configuration good = view.GoodOf(group_);
  if (good.digest.empty()) return Run(latest, orders);
  const Attempt* const rejection = view.state.RejectionOf(group_);
  const bool is_in_doubt = (rejection != nullptr && rejection->digest == latest.digest) ||
                           IsAttemptAt(view.state.turn, latest.digest);
  const bool is_another_behind = std::ranges::any_of(view.replicas, [&](const auto& each) {
    return each.second.group == group_ && each.second.digest != latest.digest;
  });
  const bool is_in_use = (is_in_doubt || is_another_behind) && !view.IsForeign(good);
  const bool is_current = is_in_use || latest.digest == good.digest;
  if (!is_current) unused_copy_ = good.saved_revision;
  Run(is_current && !good.is_lost ? good : latest, orders);
}

void ReplicaDecisions::Run(const Configuration& configuration, Orders& orders) {
  orders.run = running_ = configuration;
  condition_ = {};
}

// A trial lasts until the whole group has taken the configuration.
void ReplicaDecisions::JudgeTrial(const Configuration& good, absl::Duration now, Orders& orders) {
  const bool is_good = running_.digest == good.digest;
  if (is_good && condition_.health == Health::kHealthy) fallback_.reset();
  if (!fallback_ || condition_.health != Health::kFailing) return;
  const Attempt failure = {id_, group_, running_.digest, running_.revision, condition_.reason};
  // A replica that was broken before must not hold back the others.
  if (was_healthy_ && !is_good) {
    unreported_ = failure;
  } else {
    skipped_ = failure;
    skipped_until_ = now + kPauseAfterSkip;
  }
  orders.note = absl::StrCat("revision ", failure.revision, " has failed (", failure.reason,
                             "); returning to revision ", fallback_->revision);
  Run(*fallback_, orders);
  fallback_.reset();
}

void ReplicaDecisions::UpdateRejections(const RolloutView& view, const Configuration& latest,
                                        const Configuration& good, RolloutState& state) {
  // The configuration may have taken the whole machine down.
  if (state.turn && !view.replicas.contains(state.turn->replica)) {
    state.turn->reason = kDisappeared;
    Reject(*state.turn, state);
    state.turn.reset();
  }
  const auto is_obsolete = [&](const Attempt& attempt) {
    return attempt.group == group_ &&
           (attempt.digest != latest.digest || attempt.digest == good.digest);
  };
  std::erase_if(state.rejections, is_obsolete);
  const Attempt* const stored = view.state.RejectionOf(group_);
  if (unreported_ &&
      (is_obsolete(*unreported_) || (stored != nullptr && stored->digest == unreported_->digest))) {
    unreported_.reset();
  }
  if (unreported_) Reject(*unreported_, state);
}

// The cause may have been outside the keys. The same write gives this replica the turn.
void ReplicaDecisions::RetryRejected(const RolloutView& view, absl::Duration now,
                                     RolloutState& state) {
  const Attempt* const rejection = state.RejectionOf(group_);
  if (rejection == nullptr || rejection->reason == kDisappeared) return;
  if (retry_.digest != rejection->digest) retry_ = {rejection->digest, now};
  if (std::exchange(retry_.state_revision, view.state_revision) != view.state_revision) {
    retry_.due =
        now + std::clamp(3 * (now - retry_.rejected_since), kRetryPauseMin, kRetryPauseMax);
  }
  if (now < retry_.due || condition_.health == Health::kStarting || state.turn || unreported_ ||
      !view.replicas.contains(id_)) {
    return;
  }
  std::erase_if(state.rejections, [this](const Attempt& each) { return each.group == group_; });
}

void ReplicaDecisions::UseTurn(const RolloutView& view, const Configuration& target,
                               RolloutState& state, Orders& orders) {
  if (condition_.health == Health::kStarting) return;
  const bool is_behind = !target.digest.empty() && target.digest != running_.digest &&
                         !target.is_lost && !IsAttemptAt(skipped_, target.digest);
  if (!state.turn) {
    if (is_behind && view.replicas.contains(id_)) {
      state.turn = {id_, group_, target.digest, target.revision};
    }
    return;
  }
  if (state.turn->replica != id_) return;
  // The turn is used once. A view that still shows it afterwards is out of date.
  if (!is_behind || state.turn->digest != target.digest || used_turn_ == view.state_revision) {
    state.turn.reset();
    return;
  }
  used_turn_ = view.state_revision;
  fallback_ = running_;
  was_healthy_ = condition_.health == Health::kHealthy;
  Run({target.digest, state.turn->revision, target.keys, target.layers, target.last_put,
       target.read_at},
      orders);
}

bool ReplicaDecisions::HaveOthersTaken(const RolloutView& view, const std::string& digest) const {
  return std::ranges::all_of(view.replicas, [&](const auto& each) {
    const ReplicaRecord& replica = each.second;
    return each.first == id_ || replica.group != group_ || IsAttemptAt(replica.skipped, digest) ||
           (replica.digest == digest && replica.health == Health::kHealthy);
  });
}

std::optional<absl::Status> ResultOf(const RolloutView& view, const std::string& group,
                                     const std::string& digest) {
  if (view.state.turn && !view.replicas.empty()) return std::nullopt;
  const Attempt* const rejection = view.state.RejectionOf(group);
  const bool is_rejected = rejection != nullptr && rejection->digest == digest;
  const std::string good = view.GoodOf(group).digest;
  const std::string& target = is_rejected ? good : digest;
  absl::Status result = is_rejected ? FailureOf(*rejection) : absl::OkStatus();
  bool has_replica = false;
  for (const auto& [id, replica] : view.replicas) {
    if (replica.group != group || target.empty()) continue;
    has_replica = true;
    if (replica.skipped && replica.skipped->digest == target) {
      result.Update(FailureOf(*replica.skipped));
    } else if (replica.digest != target || replica.health == Health::kStarting) {
      return std::nullopt;
    } else if (replica.health == Health::kFailing) {
      result.Update(FailureOf({id, group, target, replica.revision, replica.reason}));
    }
  }
  if (has_replica && result.ok() && good != digest) return std::nullopt;
  if (const text::Strings lost = view.LostOf(group); !lost.empty()) {
    result.Update(
        absl::UnavailableError(absl::StrCat("no contact with ", absl::StrJoin(lost, ", "),
                                            ", which may still run an older configuration")));
  }
  if (!has_replica) result.Update(absl::NotFoundError("no replica is running"));
  return result;
}

}  // namespace stele::delivery
