#include "src/server/replication/reads.h"

#include <algorithm>
#include <iterator>
#include <mutex>
#include <optional>
#include <utility>

#include "src/server/front/loop_mailbox.h"
#include "src/server/rpc/errors.h"

namespace stele::server {
namespace {

// Apply is usually faster than a search of the log.
constexpr absl::Duration kRenewalAwaitsApply = absl::Milliseconds(100);

template <class T>
void MoveAll(std::vector<T>* from, std::vector<T>* to) {
  if (to->empty()) {
    to->swap(*from);
  } else {
    to->insert(to->end(), std::make_move_iterator(from->begin()),
               std::make_move_iterator(from->end()));
  }
  from->clear();
}

}  // namespace

Reads::Reads(const Options& options, const Clock* clock, TakeView take_view)
    : options_(options), clock_(clock), take_view_(std::move(take_view)) {}

void Reads::set_wakes(Wake raft, Wake self) {
  wake_raft_ = std::move(raft);
  wake_self_ = std::move(self);
}

void Reads::Linearizable(Done done) { ConfirmRenewal(0, std::move(done)); }

void Reads::ConfirmRenewal(std::int64_t lease_id, Done done, OnHeld on_held, Witness witness) {
  // Who decides alone has nothing to confirm.
  alone_.load(std::memory_order_acquire)
      ? Enqueue(std::move(done), &ready_, wake_self_)
      : Enqueue(std::move(done), &wanting_, wake_raft_, lease_id, std::move(on_held), witness);
}

void Reads::SerializableLater(Done done) { Enqueue(std::move(done), &ready_, wake_self_); }

void Reads::Enqueue(Done done, std::vector<Read>* queue, const Wake& wake,
                    std::int64_t renewed_lease, OnHeld on_held, Witness witness) {
  std::unique_lock lock(mutex_);
  if (stopped_) {
    lock.unlock();
    return done(StoppedError());
  }
  const bool first = queue->empty();
  const absl::Duration now = clock_->Now();
  queue->push_back({std::move(done), now, now, now, renewed_lease, std::move(on_held), witness});
  has_witnesses_ |= witness.member != raft::kNoNode;
  lock.unlock();
  if (first && wake) wake();
}

Reader::View Reads::LinearizableNow() {
  return alone_.load(std::memory_order_acquire) ? take_view_() : nullptr;
}

void Reads::ConfirmByWitnesses(const raft::RawNode& node) {
  std::vector<Read> confirmed;
  raft::Index read_index;
  for (Read& read : std::exchange(wanting_, {})) {
    const std::optional<raft::Index> index =
        node.ReadIndexWith(read.witness.member, read.witness.term);
    read_index = index.value_or(read_index);
    (index ? confirmed : wanting_).push_back(std::move(read));
  }
  AwaitApplied(read_index, std::move(confirmed));
}

std::uint64_t Reads::StartRound(const raft::RawNode* node) {
  const std::lock_guard lock(mutex_);
  if (std::exchange(has_witnesses_, false) && node != nullptr) ConfirmByWitnesses(*node);
  if (!std::exchange(repeat_due_, false) && wanting_.empty()) return 0;
  const std::uint64_t round_id = next_round_id_++;
  Round& round = rounds_[round_id];
  round.reads.swap(wanting_);
  round.asked_at = clock_->Now();
  return round_id;
}

void Reads::RoundRefused(std::uint64_t round_id) {
  const std::lock_guard lock(mutex_);
  while (!rounds_.empty() && rounds_.begin()->first <= round_id) {
    MoveAll(&rounds_.begin()->second.reads, &refused_);
    rounds_.erase(rounds_.begin());
  }
}

// A round also confirms the earlier ones, because it began after their reads had arrived.
void Reads::OnReadState(const raft::ReadState& state) {
  if (state.rejected) return RoundRefused(state.request_id);
  const std::lock_guard lock(mutex_);
  const absl::Duration now = clock_->Now();
  std::vector<Read> reads;
  while (!rounds_.empty() && rounds_.begin()->first <= state.request_id) {
    Round& round = rounds_.begin()->second;
    for (Read& read : round.reads) {
      read.asked = round.asked_at;
      read.confirmed = now;
    }
    MoveAll(&round.reads, &reads);
    rounds_.erase(rounds_.begin());
  }
  AwaitApplied(state.read_index, std::move(reads));
}

void Reads::AwaitApplied(raft::Index read_index, std::vector<Read> reads) {
  if (reads.empty()) return;
  const bool hurries = raft::Planted(options_.mutation, raft::Mutation::kReadBeforeApplied);
  if (read_index <= applied_index_ || hurries) {
    MakeReady(std::move(reads));
  } else {
    confirmed_.emplace(read_index, std::move(reads));
  }
}

bool Reads::waiting() const {
  const std::lock_guard lock(mutex_);
  return !wanting_.empty() || !refused_.empty() || !rounds_.empty() || !confirmed_.empty();
}

void Reads::OnTick() {
  std::vector<Read> overdue;
  bool wanting = false;
  {
    const std::lock_guard lock(mutex_);
    const absl::Duration now = clock_->Now();
    MoveAll(&refused_, &wanting_);
    const auto drop_overdue = [&](std::vector<Read>* reads) {
      std::vector<Read> kept;
      for (Read& read : *reads) {
        const bool is_overdue = now - read.since >= options_.request_timeout ||
                                (read.since < expired_before_ && read.renewed_lease == 0);
        (is_overdue ? overdue : kept).push_back(std::move(read));
      }
      reads->swap(kept);
    };
    for (auto& [id, round] : rounds_) drop_overdue(&round.reads);
    while (!rounds_.empty() && rounds_.begin()->second.reads.empty())
      rounds_.erase(rounds_.begin());
    for (auto& [id, round] : rounds_) {
      // Its question or answer may be lost. If it is only late, the answer still counts.
      if (round.is_repeated || now - round.asked_at < options_.retry_interval) continue;
      slow_rounds_.Add();
      round.is_repeated = true;
      repeat_due_ = true;
    }
    if (!wanting_.empty()) drop_overdue(&wanting_);
    for (auto group = confirmed_.begin(); group != confirmed_.end();) {
      drop_overdue(&group->second);
      group = group->second.empty() ? confirmed_.erase(group) : std::next(group);
    }
    wanting = !wanting_.empty() || repeat_due_;
  }
  failed_.Add(overdue.size());
  for (Read& read : overdue) read.done(TimeoutError());
  if (wanting && wake_raft_) wake_raft_();
}

std::vector<Reads::OnHeld> Reads::ReleaseRenewals(const RevokedAfter& revoked) {
  std::unique_lock lock(mutex_);
  const auto is_overdue = [due = clock_->Now() - kRenewalAwaitsApply](const Read& read) {
    return read.renewed_lease != 0 && read.confirmed <= due;
  };
  if (std::ranges::none_of(confirmed_, [&](const auto& group) {
        return std::ranges::any_of(group.second, is_overdue);
      })) {
    return {};
  }
  const raft::Index applied = applied_index_;
  lock.unlock();
  const std::optional<std::set<std::int64_t>> leases = revoked(applied);
  if (!leases) return {};
  lock.lock();
  std::vector<Read> released;
  std::vector<OnHeld> held;
  for (auto& [index, reads] : confirmed_) {
    for (Read& read : std::exchange(reads, {})) {
      const std::int64_t lease = std::exchange(read.renewed_lease, 0);
      const bool is_released = lease != 0 && !leases->contains(lease);
      if (!is_released && read.on_held) held.push_back(std::exchange(read.on_held, nullptr));
      (is_released ? released : reads).push_back(std::move(read));
    }
  }
  MakeReady(std::move(released));
  return held;
}

void Reads::OnApplied(raft::Index applied_index) {
  const std::lock_guard lock(mutex_);
  applied_index_ = applied_index;
  while (!confirmed_.empty() && confirmed_.begin()->first <= applied_index) {
    MakeReady(std::move(confirmed_.begin()->second));
    confirmed_.erase(confirmed_.begin());
  }
}

void Reads::MakeReady(std::vector<Read> reads) {
  const bool first = ready_.empty();
  MoveAll(&reads, &ready_);
  if (first && wake_self_) wake_self_();
}

bool Reads::RunOnce() {
  std::vector<Read> ready;
  {
    const std::lock_guard lock(mutex_);
    ready.swap(ready_);
  }
  if (ready.empty()) return false;
  const View view = take_view_();
  std::vector<SlowRequest> slow;
  const absl::Duration now = clock_->Now();
  constexpr std::size_t kSentHereMax = 4;
  std::optional<RunSleepingLoops> sends_here;
  if (ready.size() <= kSentHereMax) sends_here.emplace();
  for (Read& read : ready) {
    if (now - read.since >= options_.slow_after) slow.push_back(Describe(read, now));
    read.done(view);
  }
  if (!slow.empty()) WarnOfSlow(slow);
  return true;
}

SlowRequest Reads::Describe(const Read& read, absl::Duration now) {
  return {"a linearizable read",
          now - read.since,
          {{"until its read index request started", read.asked - read.since},
           {"until the index was confirmed", read.confirmed - read.asked},
           {"until that was applied", now - read.confirmed}}};
}

void Reads::ExpireWaiting() {
  const std::lock_guard lock(mutex_);
  expired_before_ = clock_->Now();
}

void Reads::Shutdown() {
  std::vector<Read> abandoned;
  {
    const std::lock_guard lock(mutex_);
    stopped_ = true;
    MoveAll(&wanting_, &abandoned);
    MoveAll(&refused_, &abandoned);
    MoveAll(&ready_, &abandoned);
    for (auto& [id, round] : rounds_) MoveAll(&round.reads, &abandoned);
    for (auto& [index, reads] : confirmed_) MoveAll(&reads, &abandoned);
    rounds_.clear();
    confirmed_.clear();
  }
  for (Read& read : abandoned) read.done(StoppedError());
}

}  // namespace stele::server
