// Makes large answers, one at a time and away from the thread that makes the small ones, which so
// never wait for them. Clients take turns, however much one of them asks for.
//
// While client memory is over its limit, a quarter more is left, and a response may take half of
// what remains of that. A larger one waits until others have been read, and smaller ones pass.
// A host that holds little need not wait for the others: it may use the memory that is kept for the
// largest read, once for each report of who holds what.
//
// Thread-safe.
#pragma once

#include <cstddef>
#include <cstdint>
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
  // Answers its call within `bytes_max` of memory, or returns false if that is too little. It must
  // answer when it gets read_bytes_max().
  using Read = absl::AnyInvocable<bool(std::size_t bytes_max)>;

  struct Surroundings {
    std::shared_ptr<AnswerMemory> memory;
    std::function<void(Task)> in_turn;  // runs a task on the thread for large answers
    std::function<void(absl::Duration, std::function<void()>)> after;
    std::shared_ptr<LimitHits> hits;
    std::size_t read_bytes_max = kMessageBytesMax;  // the memory for one read
    // Of all clients together. Beyond it, a client may have only one waiting call.
    std::size_t waiting_max = 10'000;
  };

  explicit LargeAnswers(Surroundings surroundings) : surroundings_(std::move(surroundings)) {}

  // `read` is not run if the call has ended. If too many wait, `refuse` gets the error, or the
  // call.
  void AddRead(const std::shared_ptr<Call>& call, Read read,
               const std::function<void(const absl::Status&)>& refuse = nullptr);
  // The same for long work whose response is of a modest size.
  void Add(const std::shared_ptr<Call>& call, Task make);

  AnswerMemory& memory() const { return *surroundings_.memory; }
  std::size_t read_bytes_max() const { return surroundings_.read_bytes_max; }

 private:
  struct Waiting {
    std::shared_ptr<Call> call;
    Read read;
    std::size_t needs;  // it is not tried with less memory
    bool is_delayed = false;
  };
  struct Client {
    std::string peer;
    std::uint64_t host = 0;
    std::deque<Waiting> queue;  // never empty
  };
  using Clients = std::list<Client>;
  // The memory that the next read may take.
  struct Allowance {
    bool is_restricted = false;
    std::size_t usual = 0;
    std::size_t if_light = 0;
    std::vector<std::uint64_t> heavy_hosts;

    std::size_t Of(const Client& client) const;
  };

  // Posts Go.
  void GoOn();
  // Makes the next answer if there is memory for it. On the thread for large answers.
  void Go();
  Allowance Allow();
  // The first client whose next call is within `allowance`, after calls that have ended
  // were moved to `ended`; end() if there is none. REQUIRES: mutex_ is held.
  Clients::iterator Next(const Allowance& allowance, std::vector<Waiting>* ended);
  // The client's first call; a client that has no other is forgotten. REQUIRES: mutex_ is held.
  Waiting Take(Clients::iterator client);
  // The calls of the client, which is added if necessary. REQUIRES: mutex_ is held.
  std::deque<Waiting>& QueueOf(const Call& call);

  const Surroundings surroundings_;
  // Of Go: what was used after the last unrestricted read, or less since. One response may be far
  // larger than the limit, and its reader must not hold up all others.
  std::size_t base_bytes_ = 0;

  std::mutex mutex_;  // guards all below
  Clients waiting_;   // in the order of their turns
  std::map<std::string, Clients::iterator> by_peer_;
  std::size_t count_ = 0;
  bool going_ = false;  // Go is posted or runs
};

}  // namespace stele::server
