#include "src/stele/supervisor/decisions.h"

#include <algorithm>
#include <csignal>
#include <utility>

namespace stele::supervisor {
namespace {

constexpr absl::Duration kPauseBetweenRuns = absl::Seconds(1);
// After a delete or a revoke, the successor does not wait.
constexpr absl::Duration kGraceAfterLoss = absl::Seconds(1);
// A filter may still be writing the output of a program that has ended.
constexpr absl::Duration kPauseForLeftovers = absl::Seconds(5);

absl::Duration GraceOf(const Policy& policy, const ClaimFacts& claim) {
  return policy.grace.value_or(claim.ttl / 5);
}

bool HasFailed(const ClaimFacts& claim) {
  return claim.state == ClaimState::kLost || claim.state == ClaimState::kRefused;
}

}  // namespace

stele::fence::Deadline DeadlineOf(const Policy& policy, const ClaimFacts& claim) {
  // The margin is for the kill itself, and for clocks that run at different rates.
  const absl::Duration kill_at = claim.certain_until - claim.ttl / 10;
  return {absl::ToInt64Milliseconds(kill_at - GraceOf(policy, claim)),
          absl::ToInt64Milliseconds(kill_at)};
}

Orders Decisions::Step(const Facts& facts) {
  Orders orders;
  const Phase before = phase_;
  if (facts.signal != 0) TakeSignal(facts, orders);
  if (IsExclusive() && (phase_ == Phase::kRunning || phase_ == Phase::kStopping)) {
    FollowLease(facts);
  }
  switch (phase_) {
    case Phase::kWaiting:
      WhileWaiting(facts, orders);
      break;
    case Phase::kRunning:
      WhileRunning(facts, orders);
      break;
    case Phase::kStopping:
      WhileStopping(facts, orders);
      break;
    case Phase::kReleasing:
      if (facts.claim.state != ClaimState::kNone) break;
      orders.exits = is_last_run();
      if (!orders.exits) phase_ = Phase::kWaiting;
  }
  orders.wants_claim = WantsClaim(facts);
  orders.deadline = run_.deadline;
  orders.is_stopping = phase_ == Phase::kStopping;
  if (phase_ != before) orders.wake_at = facts.now;
  return orders;
}

bool Decisions::WantsClaim(const Facts& facts) const {
  if (phase_ == Phase::kReleasing) return false;
  if (policy_.role == Role::kRegister) {
    return phase_ != Phase::kStopping &&
           facts.program.value_or(Health::kHealthy) == Health::kHealthy;
  }
  return IsExclusive() && (phase_ != Phase::kWaiting ||
                           (facts.precondition == Health::kHealthy && facts.now >= paused_until_));
}

void Decisions::TakeSignal(const Facts& facts, Orders& orders) {
  const bool asks_to_stop = facts.signal == SIGTERM || facts.signal == SIGINT;
  const bool is_etcdctl = policy_.role == Role::kEtcdctlLock;
  if (phase_ == Phase::kWaiting || phase_ == Phase::kReleasing) {
    // A standby outlives the reload signal that goes to all replicas.
    is_interrupted_ |=
        asks_to_stop || facts.is_from_terminal || (is_etcdctl && facts.signal != SIGWINCH);
    return;
  }
  run_.had_stop_signal |= asks_to_stop || facts.signal == SIGQUIT || facts.signal == SIGHUP;
  run_.had_terminal_signal |= facts.is_from_terminal;
  if (!asks_to_stop) {
    if (!facts.is_from_terminal) orders.program_signal = facts.signal;
    return;
  }
  // An interactive program may take Ctrl-C as input and go on. etcdctl never passes SIGINT on.
  if (facts.signal == SIGINT && facts.tree.state == TreeState::kRunning &&
      (is_etcdctl || facts.is_from_terminal)) {
    return;
  }
  is_interrupted_ = true;
  Stop(Cause::kStopped, SIGTERM);
}

void Decisions::FollowLease(const Facts& facts) {
  if (facts.claim.state == ClaimState::kHeld && !facts.tree.is_fenced) {
    run_.deadline = DeadlineOf(policy_, facts.claim);
    return;
  }
  if (run_.cause == Cause::kLost) return;
  // From here on the deadline stops the tree.
  phase_ = Phase::kStopping;
  run_.cause = Cause::kLost;
  run_.is_tree_signaled = true;
  if (facts.tree.is_fenced) return;
  const absl::Duration grace = std::min(GraceOf(policy_, facts.claim), kGraceAfterLoss);
  run_.deadline = {absl::ToInt64Milliseconds(facts.now),
                   std::min(run_.deadline.kill_at, absl::ToInt64Milliseconds(facts.now + grace))};
}

void Decisions::WhileWaiting(const Facts& facts, Orders& orders) {
  if (is_interrupted_) return Finish(Cause::kCancelled, facts, orders);
  if (HasFailed(facts.claim)) return Finish(Cause::kNotAcquired, facts, orders);
  if (facts.now < paused_until_ && !facts.wants_restart) {
    orders.wake_at = paused_until_;
    return;
  }
  if (facts.precondition != Health::kHealthy) {
    if (facts.claim.state != ClaimState::kNone) phase_ = Phase::kReleasing;
    return;
  }
  if (WantsClaim(facts) && facts.claim.state != ClaimState::kHeld) return;
  const stele::fence::Deadline deadline = DeadlineOf(policy_, facts.claim);
  if (absl::ToInt64Milliseconds(facts.now) >= deadline.terminate_at) return;
  run_ = {.deadline = deadline};
  phase_ = Phase::kRunning;
  orders.starts = true;
}

void Decisions::WhileRunning(const Facts& facts, Orders& orders) {
  const bool has_just_ended = facts.tree.state == TreeState::kLeftovers && !run_.awaits_leftovers;
  if (has_just_ended || facts.tree.state == TreeState::kGone) {
    TakeEnd(facts, orders);
  } else if (HasFailed(facts.claim)) {
    Stop(Cause::kNotAcquired, SIGTERM);
  } else if (IsExclusive() &&
             (facts.precondition == Health::kFailing || facts.program == Health::kFailing)) {
    Stop(Cause::kUnhealthy, SIGTERM);
  } else if (facts.wants_restart) {
    run_.had_terminal_signal = false;
    Stop(Cause::kRestart, SIGTERM);
  } else if (run_.awaits_leftovers && facts.now >= paused_until_) {
    paused_until_ = absl::InfiniteDuration();
    orders.note = "has left processes running; waiting for them (--end-leftovers would end them)";
  }
}

void Decisions::TakeEnd(const Facts& facts, Orders& orders) {
  paused_until_ = facts.now + kPauseForLeftovers;
  // A script that exits from a trap does not mean to leave anything running.
  const bool may_leave =
      facts.tree.state == TreeState::kLeftovers && !policy_.ends_leftovers && !run_.had_stop_signal;
  orders.spares_leftovers =
      may_leave && (policy_.role == Role::kEtcdctlLock || policy_.role == Role::kTask);
  run_.awaits_leftovers = may_leave && facts.tree.has_succeeded && !orders.spares_leftovers;
  if (run_.awaits_leftovers) {
    orders.wake_at = facts.now;
  } else {
    Stop(Cause::kEnded, 0);
  }
}

void Decisions::WhileStopping(const Facts& facts, Orders& orders) {
  if (facts.tree.state == TreeState::kGone) return Finish(run_.cause, facts, orders);
  // Clients must stop coming before the server stops.
  if (policy_.role == Role::kRegister && facts.claim.state != ClaimState::kNone) return;
  if (run_.cause == Cause::kEnded && facts.now < paused_until_ && !is_interrupted_ &&
      !run_.had_terminal_signal) {
    orders.wake_at = paused_until_;
    return;
  }
  const bool has_ended = facts.tree.state == TreeState::kLeftovers;
  if (has_ended && !run_.is_tree_signaled) {
    run_.due_signal = SIGTERM;
    if (run_.cause == Cause::kEnded) orders.note = "has left processes running; ending them";
  }
  // The program gets the chance to stop its children in its own order.
  if (const int signal = std::exchange(run_.due_signal, 0); signal != 0) {
    (has_ended ? orders.tree_signal : orders.program_signal) = signal;
  }
  run_.is_tree_signaled |= has_ended;
  if (run_.cause != Cause::kLost) {
    const bool needs_limit = has_ended && policy_.stop_timeout == absl::InfiniteDuration();
    run_.kill_at = std::min(run_.kill_at,
                            facts.now + (needs_limit ? kDefaultStopTimeout : policy_.stop_timeout));
  }
  if (facts.now >= run_.kill_at) {
    orders.tree_signal = SIGKILL;
  } else {
    orders.wake_at = run_.kill_at;
  }
}

void Decisions::Stop(Cause cause, int signal) {
  if (phase_ == Phase::kRunning) run_.cause = cause;
  run_.due_signal = signal;
  phase_ = Phase::kStopping;
}

void Decisions::Finish(Cause cause, const Facts& facts, Orders& orders) {
  const bool is_standby = cause == Cause::kNotAcquired && policy_.role == Role::kElect;
  const bool goes_on = policy_.repeats || is_standby || cause == Cause::kRestart;
  is_last_run_ = !goes_on || facts.claim.state == ClaimState::kRefused || facts.tree.cannot_start;
  is_interrupted_ |= run_.had_terminal_signal;
  paused_until_ = cause == Cause::kRestart ? facts.now : facts.now + kPauseBetweenRuns;
  phase_ = Phase::kReleasing;
  orders.finished = cause;
}

}  // namespace stele::supervisor
