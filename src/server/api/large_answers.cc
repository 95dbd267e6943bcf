#include "src/server/api/large_answers.h"

#include <algorithm>
#include <optional>

#include "src/server/rpc/errors.h"

namespace stele::server {
namespace {

constexpr absl::Duration kLookAgainAfter = absl::Milliseconds(5);
// The share of the limit below which no read is tried.
constexpr std::size_t kLeastShare = 256;

}  // namespace

void LargeAnswers::AddRead(const std::shared_ptr<Call>& call, Read read,
                           const std::function<void(const absl::Status&)>& refuse) {
  call->StepAside();
  const std::size_t least = std::min(memory().limit() / kLeastShare + 1, read_bytes_max());
  bool is_first = false;
  {
    const std::lock_guard lock(mutex_);
    if (count_ >= surroundings_.waiting_max && by_peer_.contains(call->peer())) {
      surroundings_.hits->Note(Limit::kLargeAnswers);
      return refuse ? refuse(TooManyRequestsError()) : call->Finish(TooManyRequestsError());
    }
    QueueOf(*call).push_back({call, std::move(read), least});
    ++count_;
    is_first = !std::exchange(going_, true);
  }
  if (is_first) GoOn();
}

void LargeAnswers::Add(const std::shared_ptr<Call>& call, Task make) {
  AddRead(call, [make = std::move(make)](std::size_t /*bytes_max*/) mutable {
    make();
    return true;
  });
}

std::deque<LargeAnswers::Waiting>& LargeAnswers::QueueOf(const Call& call) {
  const auto [place, is_new] = by_peer_.try_emplace(call.peer());
  if (is_new) {
    place->second = waiting_.emplace(waiting_.end());
    place->second->peer = place->first;
    place->second->host = HostHash(place->first);
  }
  return place->second->queue;
}

void LargeAnswers::GoOn() {
  surroundings_.in_turn([self = shared_from_this()] { self->Go(); });
}

LargeAnswers::Clients::iterator LargeAnswers::Next(const Allowance& allowance,
                                                   std::vector<Waiting>* ended) {
  for (auto rest = waiting_.begin(); rest != waiting_.end();) {
    const auto client = rest++;
    std::size_t asked = client->queue.size();
    for (; asked > 0 && client->queue.front().call->ended(); --asked) {
      ended->push_back(Take(client));
    }
    if (asked == 0) continue;
    Waiting& first = client->queue.front();
    if (first.needs <= allowance.Of(*client)) return client;
    if (!std::exchange(first.is_delayed, true)) surroundings_.hits->Note(Limit::kLargeAnswers);
  }
  return waiting_.end();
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

std::size_t LargeAnswers::Allowance::Of(const Client& client) const {
  return std::ranges::binary_search(heavy_hosts, client.host) ? usual : std::max(usual, if_light);
}

LargeAnswers::Allowance LargeAnswers::Allow() {
  auto heavy_hosts = memory().TakeHeavyHosts();
  const std::size_t used = memory().used() + memory().watch_build_bytes;
  const std::size_t limit = memory().limit();
  base_bytes_ = std::min(base_bytes_, used);
  if (used < limit) return {false, read_bytes_max(), 0, {}};
  const auto half_of_rest = [](std::size_t room, std::size_t taken) {
    return (room - std::min(room, taken)) / 2;
  };
  const std::size_t usual =
      std::min(half_of_rest(limit / 4, used - std::max(base_bytes_, limit)), read_bytes_max());
  if (!heavy_hosts) return {true, usual, 0, {}};
  // On a large machine, the budget of a read is far more than is kept free for it.
  const std::size_t room = read_bytes_max() < kMessageBytesMax ? read_bytes_max() : limit;
  return {true, usual, std::min(half_of_rest(room, used - limit), read_bytes_max()),
          *std::move(heavy_hosts)};
}

void LargeAnswers::Go() {
  const Allowance allowed = Allow();
  std::size_t allowance = 0;
  std::vector<Waiting> ended;  // destroyed when the lock is not held any more
  std::optional<Waiting> next;
  {
    const std::lock_guard lock(mutex_);
    const auto client = Next(allowed, &ended);
    if (client != waiting_.end()) {
      allowance = allowed.Of(*client);
      waiting_.splice(waiting_.end(), waiting_, client);
      next = Take(client);
    } else if (waiting_.empty()) {
      going_ = false;
      return;
    }
  }
  if (!next) {
    return surroundings_.after(kLookAgainAfter, [self = shared_from_this()] { self->GoOn(); });
  }
  memory().is_reading = !allowed.is_restricted;
  const bool is_answered = next->read(allowance);
  memory().is_reading = false;
  if (!is_answered) {
    next->needs = std::min(2 * allowance, read_bytes_max());
    const std::lock_guard lock(mutex_);
    std::deque<Waiting>& queue = QueueOf(*next->call);
    queue.push_front(*std::move(next));
    ++count_;
  } else if (!allowed.is_restricted) {
    base_bytes_ = memory().used();
  }
  GoOn();
}

}  // namespace stele::server
