#include "src/server/replication/proposals.h"

#include <algorithm>
#include <mutex>
#include <utility>

#include "absl/strings/str_cat.h"
#include "src/server/replication/command_terms.h"
#include "src/server/rpc/errors.h"
#include "src/server/rpc/proposal_type.h"
#include "src/server/runtime/mutation.h"
#include "src/storage/state_machine/command_cost.h"
#include "src/storage/state_machine/packed_txn.h"

namespace stele::server {
namespace {

bool NeedsSpace(const stelepb::Command& command) {
  if (!command.has_follow()) return storage::CostOf(command) > 0;
  const stelepb::FollowCommand& follow = command.follow();
  return follow.has_revision() || follow.has_stage() || follow.has_drain();
}

using storage::kShortKeyBytes;

absl::Status CheckKeys(const stelepb::Command& command,
                       const std::function<std::size_t()>& key_bytes_max) {
  const std::size_t longest = storage::LongestKeyPut(command);
  if (longest <= kShortKeyBytes) return absl::OkStatus();
  const std::size_t most = std::max(kShortKeyBytes, key_bytes_max());
  if (longest <= most) return absl::OkStatus();
  return absl::ResourceExhaustedError(
      absl::StrCat("stele: a key has ", longest, " bytes, and this member has memory for keys of ",
                   most, " now; use shorter keys, or give the members more memory"));
}

storage::CommandResult Failure(std::uint64_t request_id, const absl::Status& status) {
  storage::CommandResult result;
  result.request_id = request_id;
  result.status = status;
  return result;
}

}  // namespace

Proposals::Proposals(Options options, const Clock* clock, std::uint64_t first_request_id)
    : options_(std::move(options)), clock_(clock), next_request_id_(first_request_id) {}

void Proposals::FollowApplyRules(const storage::ReadView& view, std::uint64_t self) {
  common_rule_ = storage::CommonApplyRule(view, self);
  apply_rule_ = std::min(common_rule_.load(), storage::AllowedApplyRule(view));
}

void Proposals::Propose(stelepb::Command* command, Done done) {
  Register(command, std::move(done), &submit_, {});
}

void Proposals::ProposeIf(Conditions&& conditions, stelepb::Command* command, Done done) {
  if (Planted(Mutation::kProposesForEndedCall)) conditions.call = nullptr;
  Register(command, std::move(done), &submit_, std::move(conditions));
}

void Proposals::Propose(stelepb::Command* command, Done done, Submit submit) {
  Register(command, std::move(done), &submit, {});
}

void Proposals::Register(stelepb::Command* command, Done done, Submit* submit,
                         Conditions&& conditions) {
  std::uint64_t request_id = 0;
  absl::Status refusal;
  {
    const std::lock_guard lock(mutex_);
    if (next_request_id_ == 0) next_request_id_ = 1;  // 0 means that nobody waits
    request_id = next_request_id_++;
    if (stopped_) {
      refusal = StoppedError();
    } else if (waiters_.size() + overdue_ >= options_.waiting_max) {
      options_.hits->Note(Limit::kPendingWrites);
      refusal = TooManyRequestsError();
    } else if (options_.space_is_short && options_.space_is_short() && NeedsSpace(*command)) {
      refusal = options_.no_space_error();
    }
  }
  command->set_request_id(request_id);
  command->clear_password();
  const CommandTerms terms = TermsOf(*command, common_rule_, apply_rule_);
  refusal.Update(terms.refusal);
  command->set_apply_rule(static_cast<std::uint32_t>(terms.rule));
  if (terms.is_stamped) command->set_time_ms(clock_->UnixMilliseconds());
  std::string bytes;
  std::size_t size = 0;
  if (refusal.ok()) {
    bytes = command->SerializeAsString();
    size = bytes.size();
    if (size > options_.command_bytes_max + terms.extra_bytes) refusal = RequestTooLargeError();
    if (size > kShortKeyBytes) refusal.Update(CheckKeys(*command, options_.key_bytes_max));
  }
  if (refusal.ok()) {
    const std::lock_guard lock(mutex_);
    const std::size_t others = waiting_bytes_ + overdue_bytes_;
    if (others > 0 && others + size > options_.waiting_bytes_max) {
      options_.hits->Note(Limit::kPendingWrites);
      refusal = TooManyRequestsError();
    }
  }
  if (!refusal.ok()) return done(Failure(request_id, refusal));
  if (terms.rule >= storage::ApplyRule::kPackedTxns) bytes = storage::PackTxn(std::move(bytes));
  {
    const std::lock_guard lock(mutex_);
    const absl::Duration now = clock_->Now();
    waiters_.emplace(request_id, Waiter{std::move(done), std::move(conditions), now,
                                        command->operation_case(), size, ProposalTypeOf(*command)});
    waiting_bytes_ += size;
    by_deadline_.emplace_back(request_id, now + options_.request_timeout);
  }
  (*submit)(request_id, raft::Payload(std::move(bytes)));
}

// The command itself is gone, and its key may be a secret.
SlowRequest Proposals::Describe(const Waiter& waiter, raft::Index index,
                                const BatchTimes& times) const {
  const google::protobuf::FieldDescriptor* field =
      stelepb::Command::descriptor()->FindFieldByNumber(waiter.operation);
  // The time is that of the batch's first entry.
  const absl::Duration committed = std::max(times.committed, waiter.proposed_at);
  SlowRequest slow{absl::StrCat(field == nullptr ? "a command" : field->name(), " of ",
                                waiter.bytes, " bytes (entry ", index.value, ")"),
                   times.applied - waiter.proposed_at,
                   {{"until committed", committed - waiter.proposed_at},
                    {"until applying began", times.began - committed},
                    {"to apply its batch", times.applied - times.began}}};
  slow.steps.push_back({"before Raft accepted it", waiter.queued_for});
  if (options_.wal_time)
    slow.steps.push_back({"for this member's latest WAL sync", options_.wal_time()});
  return slow;
}

void Proposals::Resolve(std::vector<storage::CommandResult> results, const BatchTimes& times) {
  std::vector<SlowRequest> slow;
  std::vector<std::pair<Done, storage::CommandResult*>> resolved;
  const absl::Duration now = clock_->Now();
  {
    const std::lock_guard lock(mutex_);
    for (storage::CommandResult& result : results) {
      auto waiter = waiters_.find(result.request_id);
      if (waiter == waiters_.end()) continue;
      if (times.applied - waiter->second.proposed_at >= options_.slow_after) {
        slow.push_back(Describe(waiter->second, result.index, times));
      }
      resolved.emplace_back(Forget(waiter, /*is_applied=*/true, now), &result);
    }
    while (!by_deadline_.empty() && !waiters_.contains(by_deadline_.front().first)) {
      by_deadline_.pop_front();
    }
  }
  for (auto& [done, result] : resolved) done(std::move(*result));
  if (!slow.empty()) WarnOfSlow(slow);
}

// REQUIRES: mutex_ is held.
Proposals::Done Proposals::Forget(Waiters::iterator waiter, bool is_applied, absl::Duration now) {
  meters_.Observe(waiter->second.type, is_applied, now - waiter->second.proposed_at);
  Done done = std::move(waiter->second.done);
  waiting_bytes_ -= waiter->second.bytes;
  waiters_.erase(waiter);
  return done;
}

void Proposals::Refuse(std::uint64_t request_id, const absl::Status& status) {
  Done done;
  {
    const std::lock_guard lock(mutex_);
    auto waiter = waiters_.find(request_id);
    if (waiter == waiters_.end()) return;
    done = Forget(waiter, /*is_applied=*/false, clock_->Now());
    ++failed_;
  }
  done(Failure(request_id, status));
}

bool Proposals::IsAwaited(std::uint64_t request_id) const {
  const std::lock_guard lock(mutex_);
  return waiters_.contains(request_id);
}

bool Proposals::Take(std::uint64_t request_id, absl::Duration now, const raft::RaftLog& log) {
  std::unique_lock lock(mutex_);
  const auto waiter = waiters_.find(request_id);
  if (waiter == waiters_.end()) return false;
  waiter->second.queued_for = now - waiter->second.proposed_at;
  const Conditions& conditions = waiter->second.conditions;
  const bool is_over = conditions.call != nullptr && conditions.call->IsOver();
  const auto on_log = conditions.on_log;
  lock.unlock();  // `on_log` may read many entries
  if (!is_over && (!on_log || on_log(log))) return true;
  Refuse(request_id, CallOverError());
  return false;
}

void Proposals::OnLeaderLost() {
  const std::lock_guard lock(mutex_);
  leader_lost_at_ = clock_->Now();
}

void Proposals::ExpireOverdue() {
  struct Overdue {
    std::uint64_t request_id;
    Done done;
    bool leader_failed;
  };
  std::vector<Overdue> overdue;
  {
    const std::lock_guard lock(mutex_);
    const absl::Duration now = clock_->Now();
    while (!by_deadline_.empty() && by_deadline_.front().second <= now) {
      auto waiter = waiters_.find(by_deadline_.front().first);
      if (waiter != waiters_.end()) {
        const bool leader_failed = leader_lost_at_ >= waiter->second.proposed_at;
        ++failed_;
        ++overdue_;
        overdue_bytes_ += waiter->second.bytes;
        overdue.push_back(
            {waiter->first, Forget(waiter, /*is_applied=*/false, now), leader_failed});
      }
      by_deadline_.pop_front();
    }
  }
  for (Overdue& each : overdue) {
    each.done(Failure(each.request_id,
                      each.leader_failed ? TimeoutDueToLeaderFailError() : TimeoutError()));
  }
}

void Proposals::OnTaken() {
  const std::lock_guard lock(mutex_);
  overdue_ = 0;
  overdue_bytes_ = 0;
}

void Proposals::Shutdown() {
  Waiters abandoned;
  {
    const std::lock_guard lock(mutex_);
    stopped_ = true;
    abandoned.swap(waiters_);
    waiting_bytes_ = 0;
    by_deadline_.clear();
  }
  for (auto& [request_id, waiter] : abandoned) waiter.done(Failure(request_id, StoppedError()));
}

std::size_t Proposals::waiting() const {
  const std::lock_guard lock(mutex_);
  return waiters_.size();
}

std::uint64_t Proposals::failed() const {
  const std::lock_guard lock(mutex_);
  return failed_;
}

}  // namespace stele::server
