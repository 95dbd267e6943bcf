// When a supervised program starts, which signals it gets, and when its lock or record is given
// up. Pure. docs/internals/supervisor.md has the design.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "absl/time/time.h"
#include "src/base/text/strings.h"
#include "src/command/system/deadline.h"

namespace stele::supervisor {

enum class Role : std::uint8_t {
  kLock,         // runs while it holds a lock
  kElect,        // runs while it leads
  kRegister,     // has a record while it runs
  kExec,         // holds nothing
  kEtcdctlLock,  // as kLock, but treats signals, input and leftover processes as etcdctl does
  kTask,         // holds nothing, leaves leftover processes alone, and outlives the supervisor
};

inline constexpr absl::Duration kDefaultStopTimeout = absl::Seconds(10);

struct Policy {
  Role role = Role::kExec;
  // From a request to stop until SIGKILL. If it is infinite, leftover processes get the default.
  absl::Duration stop_timeout = kDefaultStopTimeout;
  // From SIGTERM to SIGKILL when the lease runs out. None: a fifth of the TTL.
  std::optional<absl::Duration> grace = {};
  bool repeats = false;         // only a signal or a refusal ends the supervisor
  bool ends_leftovers = false;  // also those of a program that has exited with 0
};

// A claim is a place in a queue, or a service record. kLost and kRefused last until it is given up.
enum class ClaimState : std::uint8_t { kNone, kPending, kHeld, kLost, kRefused };
// kIdle stands in for the program of a claim that has none.
enum class TreeState : std::uint8_t { kGone, kIdle, kRunning, kLeftovers };
enum class Health : std::uint8_t { kStarting, kHealthy, kFailing };

inline text::Strings NamesOf(Health /*health*/) { return {"starting", "healthy", "unhealthy"}; }

struct Condition {
  Health health = Health::kStarting;
  std::string reason = {};   // why it is not healthy, if that is known; this may be stored
  std::string details = {};  // the same with the output of the check, only for the log

  bool operator==(const Condition&) const = default;
};

// Times are by client::BootTime.
struct ClaimFacts {
  ClaimState state = ClaimState::kNone;
  absl::Duration certain_until = absl::InfiniteDuration();  // the lease cannot expire before
  absl::Duration ttl = absl::ZeroDuration();
};

struct TreeFacts {
  TreeState state = TreeState::kGone;
  bool has_succeeded = false;  // the program has exited with 0
  bool is_fenced = false;      // its deadline has come
  bool cannot_start = false;
};

struct Facts {
  absl::Duration now;
  ClaimFacts claim = {};
  TreeFacts tree = {};
  Health precondition = Health::kHealthy;
  std::optional<Health> program = {};  // none: it has no check
  bool wants_restart = false;
  int signal = 0;                 // that has arrived since the last step
  bool is_from_terminal = false;  // which has sent it to the program too
};

// Why a run, or the wait for one, has ended.
enum class Cause : std::uint8_t {
  kCancelled,
  kNotAcquired,
  kEnded,
  kStopped,
  kLost,
  kUnhealthy,
  kRestart
};

struct Orders {
  bool wants_claim = false;
  stele::fence::Deadline deadline = {};
  bool starts = false;
  bool is_stopping = false;
  bool spares_leftovers = false;
  std::string_view note = {};  // for the log, after the program's name
  int program_signal = 0;
  int tree_signal = 0;
  std::optional<Cause> finished = {};  // once for each run or wait, when the tree is gone
  bool exits = false;
  absl::Duration wake_at = absl::InfiniteDuration();
};

stele::fence::Deadline DeadlineOf(const Policy& policy, const ClaimFacts& claim);

class Decisions {
 public:
  explicit Decisions(const Policy& policy) : policy_(policy) {}

  // Call it whenever a fact changes and at `wake_at`, and carry the orders out before the next
  // call.
  Orders Step(const Facts& facts);

  // Whether a signal has asked the supervisor to end.
  bool is_interrupted() const { return is_interrupted_; }
  bool is_last_run() const { return is_last_run_ || is_interrupted_; }

 private:
  enum class Phase : std::uint8_t { kWaiting, kRunning, kStopping, kReleasing };

  // What is forgotten between two runs.
  struct Run {
    Cause cause = Cause::kEnded;
    int due_signal = 0;
    bool is_tree_signaled = false;
    bool had_stop_signal = false;
    bool had_terminal_signal = false;
    bool awaits_leftovers = false;  // the program has succeeded, and they continue its work
    absl::Duration kill_at = absl::InfiniteDuration();
    stele::fence::Deadline deadline = {};
  };

  bool IsExclusive() const {
    return policy_.role == Role::kLock || policy_.role == Role::kElect ||
           policy_.role == Role::kEtcdctlLock;
  }
  bool WantsClaim(const Facts& facts) const;
  void TakeSignal(const Facts& facts, Orders& orders);
  void FollowLease(const Facts& facts);
  void WhileWaiting(const Facts& facts, Orders& orders);
  void WhileRunning(const Facts& facts, Orders& orders);
  void TakeEnd(const Facts& facts, Orders& orders);
  void WhileStopping(const Facts& facts, Orders& orders);
  void Stop(Cause cause, int signal);
  void Finish(Cause cause, const Facts& facts, Orders& orders);

  Policy policy_;
  Phase phase_ = Phase::kWaiting;
  Run run_;
  absl::Duration paused_until_ = -absl::InfiniteDuration();
  bool is_interrupted_ = false;
  bool is_last_run_ = false;
};

}  // namespace stele::supervisor
