#include "src/server/lease/lease_keeper.h"

#include <algorithm>
#include <utility>

#include "src/server/replication/entry_effects.h"
#include "src/server/rpc/errors.h"
#include "src/server/runtime/mutation.h"
#include "src/storage/mvcc/errors.h"
#include "src/storage/tables/follow_rules.h"

namespace stele::server {
namespace {

// Between members: the revoke of the lease is on the way, and whoever asked will see it.
absl::Status LeaseEndsError() {
  return absl::FailedPreconditionError("stele: the lease is being revoked");
}

}  // namespace

LeaseKeeper::LeaseKeeper(const Options& options, const Clock* clock, Proposer* proposer,
                         Reader* reader, LeaseForwarder* forwarder)
    : options_(options),
      clock_(clock),
      proposer_(proposer),
      reader_(reader),
      forwarder_(forwarder),
      last_pass_(clock->Now()) {
  Reload();
}

void LeaseKeeper::Ask(std::int64_t lease_id, bool renew, Done done) {
  inputs_.Post(Input(Question{lease_id, renew, false, clock_->Now(), std::move(done)}));
}

void LeaseKeeper::List(ListDone done) { inputs_.Post(Input(ListWish{std::move(done)})); }

void LeaseKeeper::AnswerPeer(std::int64_t lease_id, bool renew, Done done, Reads::Witness witness) {
  inputs_.Post(
      Input(Question{lease_id, renew, true, clock_->Now(), std::move(done), false, witness}));
}

void LeaseKeeper::OnHandover(LeaseHandover handover) { inputs_.Post(Input(std::move(handover))); }

void LeaseKeeper::OnLeaseChanges(std::vector<storage::LeaseChange> changes) {
  inputs_.Post(Input(Facts{std::move(changes)}));
}

void LeaseKeeper::OnStoreReplaced() { inputs_.Post(Input(Replaced{})); }

void LeaseKeeper::OnRoleChange(const RaftLoop::RoleChange& change) { inputs_.Post(Input(change)); }

bool LeaseKeeper::RunOnce() {
  const absl::Duration now = clock_->Now();
  // The planned sleep is not part of a pause, or frequent pauses would stop leases from aging.
  const absl::Duration pause = now - last_pass_ - options_.expiry_interval;
  if (is_leader_ && pause > options_.election_timeout) {
    // The process was stopped or the machine slept: nobody could renew meanwhile.
    deadlines_.ExtendLiving(now, pause);
  }
  // With the planned sleep before it, this much can be long enough for an election.
  if (is_leader_ && deadlines_.size() > 0 && pause > options_.election_timeout / 4) {
    paused_until_ = now;
  }
  last_pass_ = now;
  const bool is_stalled =
      is_leader_ && (options_.is_stalled() || is_following_ || are_renewals_held_);
  FollowStall(is_stalled, now);
  const raft::Index posted{posted_index_.load(std::memory_order_acquire)};
  inputs_.TakeAll(&batch_);
  const bool worked = !batch_.empty();
  for (Input& input : batch_) {
    std::visit([this](auto& each) { Handle(std::move(each)); }, input);
  }
  batch_.clear();
  known_index_ = std::max(known_index_, posted);
  if (!waiting_.empty() && now >= retry_at_) RetryWaiting(now);
  if (is_leader_ && !is_stalled && !is_following_ && now >= expire_at_) ProposeExpired(now);
  if (checkpoints_ != nullptr) checkpoints_->Poll();
  return worked;
}

// The time is given back in steps, because each step visits all leases. While only writes wait,
// renewals are served, so a holder needs just enough time to renew after its write has ended.
void LeaseKeeper::FollowStall(bool is_stalled, absl::Duration now) {
  if (stalled_since_ && (!is_stalled || now - *stalled_since_ >= options_.expiry_interval)) {
    const bool renews = !is_following_ && !std::exchange(has_held_renewals_, false);
    deadlines_.ExtendLiving(now, now - *std::exchange(stalled_since_, std::nullopt),
                            renews ? 3 * options_.election_timeout : absl::InfiniteDuration());
  }
  if (is_stalled && !stalled_since_) stalled_since_ = now;
  has_held_renewals_ |= are_renewals_held_;
}

absl::Duration LeaseKeeper::IdleTime() {
  absl::Duration wake_at = absl::InfiniteDuration();
  if (!waiting_.empty()) wake_at = std::min(wake_at, retry_at_);
  if (is_leader_ && !stalled_since_ && deadlines_.size() > 0)
    wake_at = std::min(wake_at, expire_at_);
  // A leader with leases passes at least this often, so that a pause of the process is noticed.
  const bool watching = is_leader_ && deadlines_.size() > 0;
  return std::clamp(wake_at - clock_->Now(), absl::ZeroDuration(),
                    watching ? options_.expiry_interval : absl::InfiniteDuration());
}

void LeaseKeeper::Handle(Question question) {
  if (is_leader_) {
    if (Planted(Mutation::kRenewWithoutRound)) return Answer(std::move(question));
    // It came in time, however long it takes to find out that this member still leads.
    const absl::Duration now = clock_->Now();
    const LeaseDeadlines::Lease* lease = deadlines_.Find(question.lease_id);
    const bool in_time = lease != nullptr && !lease->expiring && lease->deadline > now;
    if (question.renew && in_time && !Planted(Mutation::kRenewalNotKept)) {
      deadlines_.Renew(question.lease_id, now);
    }
    const bool is_timely_renewal = question.renew && in_time;
    return Confirm(std::move(question), is_timely_renewal);
  }
  if (question.from_peer) {
    if (question.renew || leader_ == raft::kNoNode) return question.done(NotLeaderError());
    return Confirm(std::move(question), /*is_timely_renewal=*/false);
  }
  if (leader_ == raft::kNoNode) {
    if (waiting_.empty()) retry_at_ = clock_->Now() + options_.retry_interval;
    waiting_.push_back(std::move(question));
    return;
  }
  if (forwarded_ >= options_.forwarded_max) return unsent_.push_back(std::move(question));
  Forward(std::move(question));
}

void LeaseKeeper::Confirm(Question question, bool is_timely_renewal) {
  const auto shared = std::make_shared<Question>(std::move(question));
  auto confirmed = [this, shared](const absl::StatusOr<Reader::View>& view) {
    const bool follows = view.ok() && !storage::ServesAlone((*view)->follow().plan());
    inputs_.Post(Input(Confirmed{shared, follows ? storage::NotServingError() : view.status()}));
  };
  if (!is_timely_renewal || !options_.confirm_renewal) {
    return reader_->Linearizable(std::move(confirmed));
  }
  options_.confirm_renewal(
      shared->lease_id, std::move(confirmed),
      [this, shared](const std::vector<raft::NodeId>& voters) {
        inputs_.Post(Input(Held{shared, voters}));
      },
      shared->witness);
}

void LeaseKeeper::Forward(Question question) {
  ++forwarded_;
  const std::int64_t lease_id = question.lease_id;
  const bool renew = question.renew;
  auto shared = std::make_shared<Question>(std::move(question));
  forwarder_->Ask(leader_, lease_id, renew, [this, shared](absl::StatusOr<LeaseAnswer> answer) {
    inputs_.Post(Input(Forwarded{std::move(*shared), std::move(answer)}));
  });
}

void LeaseKeeper::Handle(ListWish wish) { wish.done(deadlines_.IdsByDeadline()); }

void LeaseKeeper::Handle(const Facts& facts) {
  const absl::Duration now = clock_->Now();
  for (const storage::LeaseChange& change : facts.changes) {
    if (change.kind == storage::LeaseChange::Kind::kGranted) {
      deadlines_.Grant(change.id, change.ttl_seconds, now, change.index.value);
      known_index_ = std::max(known_index_, change.index);
    } else {
      deadlines_.Remove(change.id);
      WithdrawFromCheckpoint(change.id);  // a client may use the ID again
    }
  }
  lease_count_ = deadlines_.size();
  if (!waiting_.empty()) retry_at_ = now;  // somebody may wait for one of these revokes
  // What is overdue waits for its turn: not all of it may be proposed at once.
  const absl::Duration next = deadlines_.NextDeadline().value_or(absl::InfiniteDuration());
  if (next > now) expire_at_ = std::min(expire_at_, next);
}

void LeaseKeeper::Handle(Replaced) { Reload(); }

void LeaseKeeper::Handle(RaftLoop::RoleChange change) {
  const bool was_leader = is_leader_;
  const raft::Term former_term = term_;
  is_leader_ = change.role == raft::Role::kLeader;
  leader_ = change.leader;
  term_ = change.term;
  const absl::Duration now = clock_->Now();
  const bool is_deposed = was_leader && (!is_leader_ || term_ != former_term);
  const bool has_transferred = change.is_planned && term_ != former_term;
  if (is_deposed && !is_stopping_ &&
      (has_transferred || now - paused_until_ < 3 * options_.election_timeout)) {
    handover_ = MakeHandover(former_term, now);
  }
  if (is_deposed) checkpoints_.reset();
  if (is_leader_ && (!was_leader || term_ != former_term)) {
    BeginCheckpoints();
    if (!Planted(Mutation::kNewLeaderKeepsDeadlines)) {
      deadlines_.ExtendAll(now, options_.election_timeout);
    }
    expire_at_ = now;
  }
  if (handover_ && leader_ != raft::kNoNode) {
    is_leader_ ? Handle(*handover_) : forwarder_->HandOver(leader_, *std::move(handover_));
    handover_.reset();
  }
  retry_at_ = now;
  // A new leader gives every lease more time.
  for (Question& question : waiting_) question.awaits_revoke = false;
}

void LeaseKeeper::BeginCheckpoints() {
  if (options_.checkpoint_interval == absl::ZeroDuration()) return;
  const auto post = [this](std::function<void()> run) {
    inputs_.Post(Input(Task{std::move(run)}));
  };
  const auto inherit = [this](const LeaseCheckpoint& checkpoint) {
    if (!is_following_ && DirectlyFollows(checkpoint.term)) Inherit(checkpoint);
  };
  checkpoints_ = std::make_shared<CheckpointWriter>(
      term_, options_.checkpoint_interval,
      CheckpointWriter::Dependencies{clock_, proposer_, reader_, &deadlines_,
                                     [this] { return known_index_; }, post, inherit});
}

// The store does not say when a lease was granted. If it was loaded after the checkpoint, only the
// log can tell which IDs have been used again since.
void LeaseKeeper::Inherit(const LeaseCheckpoint& checkpoint) {
  if (loaded_index_ <= checkpoint.index || Planted(Mutation::kCheckpointById)) {
    return Resume(checkpoint);
  }
  options_.ask_raft({[this, rest = checkpoint, term = term_](const raft::RawNode& raft) mutable {
    Regrants regrants(rest.index);
    regrants.Read(raft.log());
    std::erase_if(rest.entries, [&](const auto& entry) { return regrants.MayInclude(entry.id); });
    inputs_.Post(Input(Task{[this, rest, term] {
      if (!is_leader_ || term_ != term) return;
      Resume(rest);
      checkpoints_->Refresh();
    }}));
  }});
}

void LeaseKeeper::Resume(const LeaseCheckpoint& checkpoint) {
  expire_at_ = clock_->Now();
  ResumeLeases(checkpoint, expire_at_ + options_.election_timeout, &deadlines_);
}

bool LeaseKeeper::WithdrawFromCheckpoint(std::int64_t id) {
  if (checkpoints_ == nullptr || !checkpoints_->MayList(id)) return false;
  checkpoints_->Refresh();
  return true;
}

// This member answers no renewal after it was deposed, so these times cover all that it promised.
LeaseHandover LeaseKeeper::MakeHandover(raft::Term term, absl::Duration now) const {
  LeaseHandover handover{term, {}, known_index_};
  for (const std::int64_t id : deadlines_.IdsByDeadline()) {
    handover.remaining.emplace_back(id, deadlines_.Find(id)->deadline - now);
  }
  return handover;
}

void LeaseKeeper::Handle(const LeaseHandover& handover) {
  if (!is_leader_ || !DirectlyFollows(handover.term)) return;
  const absl::Duration now = clock_->Now();
  for (const auto& [id, remaining] : handover.remaining) {
    // A holder that waited for the former leader needs time to reach this one.
    const absl::Duration deadline = now + std::max(remaining, options_.election_timeout);
    // After a restart, this member's own record of the grant is later than the real one.
    const LeaseDeadlines::Lease* const lease = deadlines_.Find(id);
    const bool is_same_grant =
        lease != nullptr && handover.index.value > 0 &&
        std::max(lease->grant_index, loaded_index_.value) <= handover.index.value;
    is_same_grant ? deadlines_.Resume(id, deadline) : deadlines_.Shorten(id, deadline);
  }
  expire_at_ = std::min(expire_at_, deadlines_.NextDeadline().value_or(absl::InfiniteDuration()));
}

// Whether no leader between `term` and this one can have renewed a lease. A leader answers a
// renewal only after it has committed an entry of its term, which would be in this member's
// history.
bool LeaseKeeper::DirectlyFollows(raft::Term term) const {
  if (term.value + 1 == term_.value) return true;
  const stelepb::History history = reader_->Serializable()->history();
  return std::ranges::any_of(history.terms(), [&](const stelepb::TermStart& start) {
    return start.term() == term_.value && start.previous_term() == term.value;
  });
}

void LeaseKeeper::Handle(const Confirmed& confirmed) {
  if (!confirmed.question->done) return;
  Question question = std::exchange(*confirmed.question, {});
  if (!confirmed.status.ok()) return question.done(confirmed.status);
  if (is_leader_) return Answer(std::move(question));
  if (!question.from_peer) return Handle(std::move(question));
  if (deadlines_.Find(question.lease_id) != nullptr) return question.done(NotLeaderError());
  question.done(LeaseAnswer{});
}

// The log alone does not tell whether the lease is gone, because apply may refuse the revoke.
void LeaseKeeper::Handle(const Held& held) {
  if (!held.question->done) return;
  if (!is_leader_) return Handle(std::exchange(*held.question, {}));
  for (const raft::NodeId voter : held.voters) {
    if (voter == leader_ || forwarded_ >= options_.forwarded_max) continue;
    ++forwarded_;
    forwarder_->Ask(voter, held.question->lease_id, /*renew=*/false,
                    [this, question = held.question](const absl::StatusOr<LeaseAnswer>& answer) {
                      inputs_.Post(Input(Consulted{question, answer.ok() && !answer->found}));
                    });
  }
}

void LeaseKeeper::Handle(const Consulted& consulted) {
  --forwarded_;
  if (consulted.is_gone && consulted.question->done) {
    std::exchange(consulted.question->done, nullptr)(LeaseAnswer{});
  }
  ForwardMore();
}

void LeaseKeeper::Handle(Forwarded forwarded) {
  --forwarded_;
  if (forwarded.answer.ok() || forwarded.answer.status() == storage::NotServingError()) {
    forwarded.question.done(std::move(forwarded.answer));
  } else {
    // The leader changed or its connection broke. Asking twice does no harm.
    if (waiting_.empty()) retry_at_ = clock_->Now() + options_.retry_interval;
    forwarded.question.awaits_revoke = forwarded.answer.status() == LeaseEndsError();
    waiting_.push_back(std::move(forwarded.question));
  }
  ForwardMore();
}

void LeaseKeeper::ForwardMore() {
  const absl::Duration now = clock_->Now();
  while (!unsent_.empty() && forwarded_ < options_.forwarded_max) {
    Question next = std::move(unsent_.front());
    unsent_.pop_front();
    HandleInTime(std::move(next), now);
  }
}

void LeaseKeeper::Handle(RevokeFailed failed) {
  deadlines_.RetryExpiry(failed.lease_id, clock_->Now() + options_.expiry_interval);
  expire_at_ = std::min(expire_at_, deadlines_.NextDeadline().value_or(absl::InfiniteDuration()));
}

void LeaseKeeper::Reload() {
  deadlines_.Clear();
  const absl::Duration now = clock_->Now();
  const Reader::View view = reader_->Serializable();
  known_index_ = loaded_index_ = view->applied_index();
  if (checkpoints_ != nullptr) checkpoints_->Refresh();
  is_following_ = !storage::ServesAlone(view->follow().plan());
  expire_at_ = now;
  for (const storage::LeaseChange& lease : view->Leases()) {
    deadlines_.Grant(lease.id, lease.ttl_seconds, now + options_.election_timeout);
  }
  lease_count_ = deadlines_.size();
}

void LeaseKeeper::Answer(Question question) {
  const LeaseDeadlines::Lease* lease = deadlines_.Find(question.lease_id);
  if (lease == nullptr) return question.done(LeaseAnswer{});
  const absl::Duration now = clock_->Now();
  const bool is_expiring = lease->expiring || lease->deadline <= now;
  if (is_expiring && !Planted(Mutation::kExpiringRenewed)) {
    // So that thousands of them do not keep a follower from asking for those that live.
    if (question.from_peer) return question.done(LeaseEndsError());
    // Its revoke is on the way: the answer is what comes of it.
    if (waiting_.empty()) retry_at_ = now + options_.retry_interval;
    waiting_.push_back(std::move(question));
    return;
  }
  // The next leader would otherwise end the lease before the time that this renewal promises.
  if (question.renew && WithdrawFromCheckpoint(question.lease_id)) {
    if (waiting_.empty()) retry_at_ = now + options_.retry_interval;
    waiting_.push_back(std::move(question));
    return;
  }
  LeaseAnswer answer;
  answer.found = true;
  answer.granted_seconds = lease->ttl_seconds;
  if (question.renew) {
    renewals_.Add();
    if (!Planted(Mutation::kRenewalNotKept)) deadlines_.Renew(question.lease_id, now);
    answer.remaining_seconds = lease->ttl_seconds;
  } else {
    answer.remaining_seconds = absl::ToInt64Seconds(lease->deadline - now);
  }
  question.done(answer);
}

void LeaseKeeper::RetryWaiting(absl::Duration now) {
  std::vector<Question> again;
  again.swap(waiting_);
  retry_at_ = now + options_.retry_interval;
  for (Question& question : again) {
    const bool in_time = now - question.since < options_.request_timeout;
    if (in_time && question.awaits_revoke && deadlines_.Find(question.lease_id) != nullptr) {
      waiting_.push_back(std::move(question));
    } else {
      HandleInTime(std::move(question), now);
    }
  }
}

void LeaseKeeper::HandleInTime(Question question, absl::Duration now) {
  if (now - question.since >= options_.request_timeout) return question.done(TimeoutError());
  Handle(std::move(question));
}

void LeaseKeeper::ProposeExpired(absl::Duration now) {
  const std::vector<std::int64_t> expired =
      deadlines_.TakeExpired(now, options_.expiries_per_interval);
  // An expiry counts only in this leader's term, so it follows exactly the log that is read here.
  const auto regrants = std::make_shared<Regrants>(known_index_);
  for (const std::int64_t id : expired) {
    const auto is_same_grant = [regrants, id](const raft::RaftLog& log) {
      regrants->Read(log);
      return !regrants->MayInclude(id) || Planted(Mutation::kExpiryById);
    };
    stelepb::Command command;
    command.mutable_lease_revoke()->set_id(id);
    command.mutable_lease_revoke()->set_expired_in_term(term_.value);
    command.mutable_caller()->set_server(true);
    proposer_->ProposeIf({.on_log = is_same_grant}, &command,
                         [this, id](const storage::CommandResult& result) {
                           if (result.status.ok() || result.status == storage::LeaseNotFoundError())
                             return;
                           inputs_.Post(Input(RevokeFailed{id}));
                         });
  }
  expire_at_ = deadlines_.NextDeadline().value_or(absl::InfiniteDuration());
  if (expired.size() == options_.expiries_per_interval) {
    expire_at_ = std::max(expire_at_, now + options_.expiry_interval);
  }
}

}  // namespace stele::server
