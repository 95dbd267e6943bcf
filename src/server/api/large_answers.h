// Makes large answers, one at a time and away from the thread that makes the small ones, which so
// never wait for them. Clients take turns, however much one of them asks for.
//
// While memory is short, because answers made before were not taken yet, another is made
// for each that is taken, and a trickle besides; when it is full, nothing, and whoever has waited
// too long is refused.
// Turns are slow while memory is short, so every second answer is then for whoever asks for least.
//
// Thread-safe.
#pragma once

#include <cstddef>
#include <deque>
#include <functional>
#include <list>
#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <utility>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/time/time.h"
#include "src/server/metrics/limit_hits.h"
#include "src/server/rpc/answer_memory.h"
#include "src/server/rpc/call.h"

namespace stele::server {

class LargeAnswers : public std::enable_shared_from_this<LargeAnswers> {
 public:
  using Task = absl::AnyInvocable<void()>;

  struct Surroundings {
    std::shared_ptr<AnswerMemory> memory;
    std::function<void(Task)> in_turn;  // runs a task on the thread for large answers
    std::function<void(absl::Duration, std::function<void()>)> after;
    std::function<absl::Duration()> now;
    std::shared_ptr<LimitHits> hits;
    std::size_t read_bytes_max = kMessageBytesMax;  // the memory for one read
  };

  // Of all clients together; more is refused.
  static constexpr std::size_t kWaitingMax = 10'000;
  static constexpr absl::Duration kPatience = absl::Seconds(7);

  explicit LargeAnswers(Surroundings surroundings) : surroundings_(std::move(surroundings)) {}

  // `make` answers the call. It is not run if the call has ended.
  void Add(const std::shared_ptr<Call>& call, Task make);

  AnswerMemory& memory() const { return *surroundings_.memory; }
  std::size_t read_bytes_max() const { return surroundings_.read_bytes_max; }

 private:
  struct Waiting {
    std::shared_ptr<Call> call;
    Task make;
    absl::Duration since;
  };
  struct Client {
    std::string peer;
    std::deque<Waiting> queue;  // never empty
  };
  using Clients = std::list<Client>;

  // Posts Go.
  void GoOn();
  // Makes the next answer if it is time for it. On the thread for large answers.
  void Go();
  // Whose turn it is, or who asks for least, after calls that have ended were moved to `ended`;
  // end(): nobody waits. REQUIRES: mutex_ is held.
  Clients::iterator Next(bool most_modest, std::vector<Waiting>* ended);
  // The client's first call; a client that has no other is forgotten. REQUIRES: mutex_ is held.
  Waiting Take(Clients::iterator client);
  void Refuse(Call* call) const;

  const Surroundings surroundings_;
  absl::Duration last_made_ = -absl::InfiniteDuration();  // of Go
  std::size_t bytes_before_last_ = 0;                     // of Go: the memory just before then
  bool last_was_for_modest_ = false;                      // of Go

  std::mutex mutex_;  // guards all below
  Clients waiting_;   // in the order of their turns
  std::map<std::string, Clients::iterator> by_peer_;
  std::size_t count_ = 0;
  bool going_ = false;  // Go is posted or runs
};

}  // namespace stele::server
