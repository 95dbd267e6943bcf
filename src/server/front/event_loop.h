// One thread, one epoll set: sockets, timers and posted tasks, run one after another without locks.
// The front and the member-to-member connections live on such loops.
//
// A pass is: wait for sockets, deliver their events, run due timers, run posted tasks, then run
// what asked for the end of the pass. Output is written and connections are destroyed only there,
// so many small answers of one pass leave in one system call, and no callback finds a dead object.
//
// Threads: Start and Stop belong to the owner, not to the loop's thread. Post and RunAfter may be
// called by any thread. All else belongs to the loop's thread, or to one that does the loop's work
// while it sleeps (RunSleepingLoops).
#pragma once

#include <sys/epoll.h>
#include <sys/types.h>

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <memory>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "absl/container/btree_map.h"
#include "absl/status/status.h"
#include "absl/time/time.h"
#include "src/server/front/loop_mailbox.h"
#include "src/server/runtime/task_loop.h"

namespace stele::server {

class EventLoop final : public TaskLoop, public LoopMailbox::Host {
 public:
  class FdEvents {
   public:
    virtual ~FdEvents() = default;
    // `events` are epoll's bits.
    virtual void OnFdEvents(std::uint32_t events) = 0;
  };

  class PassEnd {
   public:
    virtual ~PassEnd() = default;
    // May destroy the object itself, and may ask for the end of the next pass.
    virtual void OnPassEnd() = 0;
  };

  // `name` is the thread's.
  explicit EventLoop(std::string name);
  ~EventLoop() override;
  EventLoop(const EventLoop&) = delete;
  EventLoop& operator=(const EventLoop&) = delete;

  void Start() override;
  // Ends the thread after the current pass; later posts are refused. Idempotent.
  void Stop() override;

  // False if the loop has stopped. Tasks posted before Start run after it.
  bool Post(Task task) override { return mailbox_->Post(std::move(task)); }
  // Runs `task` on the loop's thread, not before `delay` has passed.
  bool RunAfter(absl::Duration delay, Task task) override;
  bool InLoopThread() const { return mailbox_->InLoopThread(); }
  // For objects that may outlive the loop.
  const std::shared_ptr<LoopMailbox>& mailbox() const { return mailbox_; }
  // CPU time used by the loop's thread so far; zero when it is not running. Not during Start or
  // Stop, except on the loop's thread.
  absl::Duration CpuTime();

  // Steady clock, nanoseconds, read once a pass.
  std::int64_t now_ns() const override { return now_ns_; }
  // This thread, or the whole process, has been kept from running for a second or more, less than a
  // second ago: much may have come meanwhile that nobody wants any more.
  bool stood_still() const { return now_ns_ < stood_still_until_ns_; }
  // The same clock at this very moment.
  static std::int64_t SteadyNow();
  TimerId SetTimer(absl::Duration delay, Task task) override;
  // Harmless for a timer that fired or for the default id; resets `id`.
  void CancelTimer(TimerId* id) override;

  // Delivers `events` of `fd` to `target` until Unwatch.
  absl::Status Watch(int fd, std::uint32_t events, FdEvents* target);
  // `target` hears nothing more of `fd`, not even events already fetched.
  void Unwatch(int fd, const FdEvents* target);

  // Calls target->OnPassEnd() once at the end of this pass (from within OnPassEnd: of the next,
  // which then does not sleep). The caller avoids asking twice.
  void AtPassEnd(PassEnd* target) { pass_end_.push_back(target); }
  // The same for work that others should not wait for: at the end of this pass or a later one, in
  // the order of asking. A pass does about a tenth of a millisecond of it, kind after kind, and one
  // of each at least: however many newcomers wait, those who have begun go on. A long pass adds an
  // eighth of its length instead.
  enum class Leisure { kWork, kNewcomer, kCleanUp };
  void AtLeisure(PassEnd* target, Leisure kind) {
    leisure_[static_cast<std::size_t>(kind)].push_back(target);
  }
  // Takes the wish back. Not from within OnPassEnd of the target itself.
  void ForgetPassEnd(PassEnd* target);

  // A buffer for reading sockets, shared by everything on the loop; valid until the callee returns.
  static constexpr std::size_t kScratchBytes = 64 * 1024;
  char* scratch() { return scratch_.get(); }

 private:
  void Run();
  bool RunBorrowed() override;
  int WaitMilliseconds();
  void DeliverFdEvents();
  void RunTimers();
  void RunTasks();
  void RunPassEnds();
  bool HasLeisure() const {
    return std::ranges::any_of(leisure_, [](const auto& list) { return !list.empty(); });
  }
  void RunLeisure();

  const std::string name_;
  const std::shared_ptr<LoopMailbox> mailbox_;
  const int epoll_fd_;
  std::jthread thread_;
  bool stopping_ = false;  // loop's thread only
  std::int64_t now_ns_;
  std::int64_t stood_still_until_ns_ = 0;
  std::uint64_t next_timer_number_ = 1;
  absl::btree_map<TimerId, Task> timers_;
  std::vector<Task> running_tasks_;
  std::vector<epoll_event> fd_events_;  // fetched; the first fd_event_count_ are being delivered
  std::size_t fd_event_count_ = 0;
  bool borrowed_ = false;
  std::vector<const FdEvents*> gone_;  // unwatched while borrowed_: their events may be fetched
  std::int64_t sleeps_until_ns_ = 0;
  std::vector<PassEnd*> pass_end_;
  std::vector<PassEnd*> running_pass_end_;
  std::array<std::deque<PassEnd*>, 3> leisure_;  // by kind
  const std::unique_ptr<char[]> scratch_;
};

}  // namespace stele::server
