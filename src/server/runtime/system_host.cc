#include "src/server/runtime/system_host.h"

#include <sys/random.h>

#include <condition_variable>
#include <cstdlib>
#include <mutex>
#include <thread>
#include <utility>

#include "absl/time/clock.h"
#include "src/raft/check.h"
#include "src/server/runtime/logging.h"
#include "src/server/runtime/thread_runner.h"

namespace stele::server {
namespace {

class SystemWakeup final : public Wakeup {
 public:
  void Wait(absl::Duration time) override {
    std::unique_lock lock(mutex_);
    changed_.wait_for(lock, absl::ToChronoMicroseconds(time), [this] { return notified_; });
    notified_ = false;
  }
  void Notify() override {
    const std::lock_guard lock(mutex_);
    notified_ = true;
    changed_.notify_one();
  }

 private:
  std::mutex mutex_;
  std::condition_variable changed_;
  bool notified_ = false;  // guarded by mutex_
};

class SystemWorker final : public Worker {
 public:
  SystemWorker(const std::string& name, std::function<void()> body) : thread_(std::move(body)) {
    pthread_setname_np(thread_.native_handle(), name.c_str());
  }
  void Join() override { thread_.join(); }

 private:
  std::thread thread_;
};

}  // namespace

void SystemHost::Sleep(absl::Duration time) { absl::SleepFor(time); }

void SystemHost::Wait(absl::Duration time) { main_wakeup_->Wait(time); }

void SystemHost::Notify() { main_wakeup_->Notify(); }

std::shared_ptr<Wakeup> SystemHost::MakeWakeup() { return std::make_shared<SystemWakeup>(); }

std::unique_ptr<Worker> SystemHost::StartWorker(std::string name, std::function<void()> body) {
  return std::make_unique<SystemWorker>(name, std::move(body));
}

std::uint64_t SystemHost::RandomBits() {
  std::uint64_t bits = 0;
  STELE_CHECK(getrandom(&bits, sizeof(bits), 0) == sizeof(bits));
  return bits;
}

std::unique_ptr<Runner> SystemHost::MakeRunner(Pump* pump, std::string name) {
  return std::make_unique<ThreadRunner>(pump, std::move(name));
}

void SystemHost::Exit() {
  StopLogging();
  std::_Exit(1);
}

}  // namespace stele::server
