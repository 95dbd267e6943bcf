#include "src/server/api/large_answers.h"

#include <optional>

#include "src/server/rpc/errors.h"

namespace stele::server {
namespace {

// The trickle while memory is short: one answer more than were taken, in so long.
constexpr absl::Duration kTrickle = absl::Seconds(1);
constexpr absl::Duration kLookAgainAfter = absl::Milliseconds(5);

}  // namespace

void LargeAnswers::Add(const std::shared_ptr<Call>& call, Task make) {
  call->StepAside();
  bool is_first = false;
  {
    const std::lock_guard lock(mutex_);
    if (count_ == kWaitingMax) return Refuse(call.get());
    const auto [place, is_new] = by_peer_.try_emplace(call->peer());
    if (is_new) {
      place->second = waiting_.emplace(waiting_.end());
      place->second->peer = place->first;
    }
    place->second->queue.push_back({call, std::move(make), surroundings_.now()});
    ++count_;
    is_first = !std::exchange(going_, true);
  }
  if (is_first) GoOn();
}

void LargeAnswers::Refuse(Call* call) const {
  surroundings_.hits->Note(Limit::kLargeAnswers);
  call->Finish(TooManyRequestsError());
}

void LargeAnswers::GoOn() {
  surroundings_.in_turn([self = shared_from_this()] { self->Go(); });
}

LargeAnswers::Clients::iterator LargeAnswers::Next(bool most_modest, std::vector<Waiting>* ended) {
  auto best = waiting_.end();
  for (auto rest = waiting_.begin(); rest != waiting_.end();) {
    const auto client = rest++;
    std::size_t asked = client->queue.size();
    for (; asked > 0 && client->queue.front().call->ended(); --asked) {
      ended->push_back(Take(client));
    }
    if (asked == 0) continue;
    if (!most_modest || asked == 1) return client;
    if (best == waiting_.end() || asked < best->queue.size()) best = client;
  }
  return best;
}

LargeAnswers::Waiting LargeAnswers::Take(Clients::iterator client) {
  Waiting first = std::move(client->queue.front());
  client->queue.pop_front();
  --count_;
  if (client->queue.empty()) {
    by_peer_.erase(client->peer);
    waiting_.erase(client);
  }
  return first;
}

void LargeAnswers::Go() {
  const absl::Duration now = surroundings_.now();
  // Under a memory limit, the largest read must still fit beside the unread responses.
  const bool is_full = memory().IsFull() || (read_bytes_max() < kMessageBytesMax &&
                                             memory().bytes() > read_bytes_max() / 3);
  const bool has_grown = memory().IsShort() && memory().bytes() > bytes_before_last_;
  const bool must_wait = is_full || (has_grown && now - last_made_ < kTrickle);
  const bool for_modest = !must_wait && memory().IsShort() && !last_was_for_modest_;
  std::vector<Waiting> ended;  // destroyed when the lock is not held any more
  std::optional<Waiting> next;
  {
    const std::lock_guard lock(mutex_);
    const auto client = Next(for_modest, &ended);
    if (client == waiting_.end()) {
      going_ = false;
      return;
    }
    if (!must_wait || (is_full && now - client->queue.front().since > kPatience)) {
      waiting_.splice(waiting_.end(), waiting_, client);
      next = Take(client);
    }
  }
  if (!next) {
    return surroundings_.after(kLookAgainAfter, [self = shared_from_this()] { self->GoOn(); });
  }
  if (is_full) {
    Refuse(next->call.get());
  } else {
    last_made_ = now;
    last_was_for_modest_ = for_modest;
    bytes_before_last_ = memory().bytes();
    next->make();
  }
  GoOn();
}

}  // namespace stele::server
