#include "src/server/runtime/system_host.h"

#include <sys/random.h>

#include <cstdlib>
#include <utility>

#include "absl/time/clock.h"
#include "src/raft/check.h"
#include "src/server/runtime/logging.h"
#include "src/server/runtime/thread_runner.h"

namespace stele::server {

void SystemHost::Sleep(absl::Duration time) { absl::SleepFor(time); }

void SystemHost::Wait(absl::Duration time) {
  std::unique_lock lock(mutex_);
  changed_.wait_for(lock, absl::ToChronoMicroseconds(time), [this] { return notified_; });
  notified_ = false;
}

void SystemHost::Notify() {
  const std::lock_guard lock(mutex_);
  notified_ = true;
  changed_.notify_one();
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
