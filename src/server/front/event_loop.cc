#include "src/server/front/event_loop.h"

#include <pthread.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <chrono>
#include <ctime>
#include <limits>
#include <utility>

#include "src/base/room_thread.h"
#include "src/raft/check.h"
#include "src/server/runtime/brief_passes.h"

namespace stele::server {
namespace {

constexpr std::size_t kEventsPerWait = 256;
constexpr std::size_t kFewEvents = 4;
constexpr std::int64_t kLeisureNs = 100'000;  // in a pass
// Without a share of long passes, a saturated loop would admit one connection in each of them.
constexpr std::int64_t kLeisureDivisor = 8;
constexpr std::int64_t kStandstillNs = 1'000'000'000;

}  // namespace

std::int64_t EventLoop::SteadyNow() {
  return std::chrono::duration_cast<std::chrono::nanoseconds>(
             std::chrono::steady_clock::now().time_since_epoch())
      .count();
}

EventLoop::EventLoop(std::string name)
    : name_(std::move(name)),
      mailbox_(std::make_shared<LoopMailbox>(this)),
      epoll_fd_(::epoll_create1(EPOLL_CLOEXEC)),
      now_ns_(SteadyNow()),
      fd_events_(kEventsPerWait),
      scratch_(std::make_unique<char[]>(kScratchBytes)) {
  STELE_CHECK(epoll_fd_ >= 0);
  epoll_event event{};
  event.events = EPOLLIN | EPOLLET;
  event.data.ptr = nullptr;
  STELE_CHECK(::epoll_ctl(epoll_fd_, EPOLL_CTL_ADD, mailbox_->wake_fd(), &event) == 0);
}

EventLoop::~EventLoop() {
  Stop();
  ::close(epoll_fd_);
}

void EventLoop::Start() {
  STELE_CHECK(!thread_.joinable());
  thread_ = std::jthread([this] { Run(); });
}

void EventLoop::Stop() {
  if (!thread_.joinable()) {
    mailbox_->Close();
    return;
  }
  STELE_CHECK(!InLoopThread());
  Post([this] { stopping_ = true; });
  thread_.join();
}

bool EventLoop::RunAfter(absl::Duration delay, Task task) {
  if (InLoopThread()) {
    SetTimer(delay, std::move(task));
    return true;
  }
  return Post(
      [this, delay, task = std::move(task)]() mutable { SetTimer(delay, std::move(task)); });
}

absl::Duration EventLoop::CpuTime() {
  if (!thread_.joinable()) return absl::ZeroDuration();
  clockid_t clock{};
  timespec used{};
  if (::pthread_getcpuclockid(thread_.native_handle(), &clock) != 0) return absl::ZeroDuration();
  if (::clock_gettime(clock, &used) != 0) return absl::ZeroDuration();
  return absl::DurationFromTimespec(used);
}

EventLoop::TimerId EventLoop::SetTimer(absl::Duration delay, Task task) {
  // From the true time, not the pass's: a long pass must not make timers early.
  const std::int64_t wait = std::max<std::int64_t>(0, absl::ToInt64Nanoseconds(delay));
  const std::int64_t now = SteadyNow();
  const std::int64_t latest = std::numeric_limits<std::int64_t>::max();
  const TimerId id{wait > latest - now ? latest : now + wait, next_timer_number_++};
  timers_.emplace(id, std::move(task));
  return id;
}

void EventLoop::CancelTimer(TimerId* id) {
  if (id->second != 0) timers_.erase(*id);
  *id = TimerId{};
}

absl::Status EventLoop::Watch(int fd, std::uint32_t events, FdEvents* target) {
  epoll_event event{};
  event.events = events;
  event.data.ptr = target;
  if (borrowed_) std::erase(gone_, target);  // a new object in the place of an old one
  if (::epoll_ctl(epoll_fd_, EPOLL_CTL_ADD, fd, &event) == 0) return absl::OkStatus();
  return absl::ErrnoToStatus(errno, "watching a socket");
}

void EventLoop::Unwatch(int fd, const FdEvents* target) {
  ::epoll_ctl(epoll_fd_, EPOLL_CTL_DEL, fd, nullptr);
  if (borrowed_) gone_.push_back(target);
  for (std::size_t i = 0; i < fd_event_count_; ++i) {
    if (fd_events_[i].data.ptr == target) fd_events_[i].data.ptr = nullptr;
  }
}

void EventLoop::ForgetPassEnd(PassEnd* target) {
  for (std::vector<PassEnd*>* list : {&pass_end_, &running_pass_end_}) {
    std::replace(list->begin(), list->end(), target, static_cast<PassEnd*>(nullptr));
  }
  for (std::deque<PassEnd*>& list : leisure_) {
    std::replace(list.begin(), list.end(), target, static_cast<PassEnd*>(nullptr));
  }
}

void EventLoop::Run() {
  mailbox_->BindThread();
  BeginRoomThread(name_);
  while (!stopping_) {
    DeliverFdEvents();
    RunTimers();
    RunTasks();
    RunPassEnds();
    RunLeisure();
  }
  mailbox_->Close();
  timers_.clear();
}

// A pass without sockets, on the thread that has borrowed the loop.
bool EventLoop::RunBorrowed() {
  borrowed_ = true;
  now_ns_ = SteadyNow();
  RunTasks();
  RunPassEnds();
  borrowed_ = false;
  const bool is_timer_earlier = !timers_.empty() && timers_.begin()->first.first < sleeps_until_ns_;
  return stopping_ || !pass_end_.empty() || HasLeisure() || is_timer_earlier;
}

int EventLoop::WaitMilliseconds() {
  constexpr std::int64_t kForever = std::numeric_limits<std::int64_t>::max();
  if (!pass_end_.empty() || HasLeisure()) return 0;
  const std::int64_t until_ns = timers_.empty() ? kForever : timers_.begin()->first.first;
  sleeps_until_ns_ = until_ns;
  if (!mailbox_->PrepareSleep()) return 0;
  // From here on all else may be somebody else's.
  if (until_ns == kForever) return -1;
  const std::int64_t wait_ns = until_ns - SteadyNow();
  if (wait_ns <= 0) return 0;
  // Rounded up, or the last millisecond would be spent spinning.
  constexpr std::int64_t kLongestMs = 3'600'000;
  return static_cast<int>(std::min(kLongestMs, (wait_ns + 999'999) / 1'000'000));
}

void EventLoop::DeliverFdEvents() {
  const int count = ::epoll_wait(epoll_fd_, fd_events_.data(), static_cast<int>(fd_events_.size()),
                                 WaitMilliseconds());
  STELE_CHECK(count >= 0 || errno == EINTR);
  mailbox_->EndSleep();
  now_ns_ = SteadyNow();
  const bool is_late = !timers_.empty() && now_ns_ - timers_.begin()->first.first >= kStandstillNs;
  if (is_late) stood_still_until_ns_ = now_ns_ + kStandstillNs;
  fd_event_count_ = static_cast<std::size_t>(std::max(0, count));
  // With many events, other threads should start on the first while this one reads the rest.
  const BriefPasses brief(fd_event_count_ <= kFewEvents ? BriefWork::kNeverBlocks
                                                        : BriefWork::kNone);
  for (std::size_t i = 0; i < fd_event_count_; ++i) {
    auto* target = static_cast<FdEvents*>(fd_events_[i].data.ptr);
    const bool is_gone = std::find(gone_.begin(), gone_.end(), target) != gone_.end();
    if (target == nullptr || is_gone) continue;  // null: just a wake-up
    target->OnFdEvents(fd_events_[i].events);
  }
  fd_event_count_ = 0;
  gone_.clear();
}

void EventLoop::RunTimers() {
  while (!timers_.empty() && timers_.begin()->first.first <= now_ns_) {
    Task task = std::move(timers_.begin()->second);
    timers_.erase(timers_.begin());
    task();
  }
}

void EventLoop::RunTasks() {
  mailbox_->TakeAll(&running_tasks_);
  for (Task& task : running_tasks_) {
    task();
    task = nullptr;  // its captures end with it, not with the whole batch
  }
  running_tasks_.clear();
}

void EventLoop::RunPassEnds() {
  running_pass_end_.swap(pass_end_);
  for (PassEnd*& slot : running_pass_end_) {
    PassEnd* target = std::exchange(slot, nullptr);
    if (target != nullptr) target->OnPassEnd();
  }
  running_pass_end_.clear();
}

void EventLoop::RunLeisure() {
  if (!HasLeisure()) return;
  const std::int64_t from_ns = SteadyNow();
  const std::int64_t until_ns =
      from_ns + std::max(kLeisureNs, (from_ns - now_ns_) / kLeisureDivisor);
  for (std::deque<PassEnd*>& list : leisure_) {
    // Who asks again meanwhile has its turn in the next pass.
    for (std::size_t left = list.size(); left > 0; --left) {
      PassEnd* const target = list.front();
      list.pop_front();
      if (target == nullptr) continue;
      target->OnPassEnd();
      if (SteadyNow() >= until_ns) break;
    }
  }
}

}  // namespace stele::server
