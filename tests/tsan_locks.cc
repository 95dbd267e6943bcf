// Tells the thread sanitizer about the agent's locks that it cannot see, mainly Abseil's, which
// Debian builds without it. Each function replaces that of a shared library.
#include <dlfcn.h>

#include "absl/synchronization/mutex.h"
#include "absl/synchronization/notification.h"
#include "absl/time/time.h"

namespace {

// The function in the libraries that has the same name as the caller.
template <class Signature>
[[gnu::noinline]] Signature* Replaced() {
  Dl_info caller{};
  dladdr(__builtin_return_address(0), &caller);
  return reinterpret_cast<Signature*>(dlsym(RTLD_NEXT, caller.dli_sname));
}

}  // namespace

void NoteAcquire(const void* address) asm("__tsan_acquire");
void NoteRelease(const void* address) asm("__tsan_release");

// gRPC also hands OpenSSL's state and Abseil's statuses between threads, and loads a time zone
// behind a guard that the sanitizer cannot see. tsan.supp would hide the daemon's use of these
// libraries too.
const char* AgentSuppressions() asm("__tsan_default_suppressions");
const char* AgentSuppressions() {
  return "race:libssl.so\nrace:libcrypto.so\nrace:libabsl_status.so\nrace:libabsl_time_zone.so\n";
}

namespace absl {

void Mutex::Lock() {
  static auto* const real = Replaced<void(Mutex*)>();
  real(this);
  NoteAcquire(this);
}

void Mutex::Unlock() {
  static auto* const real = Replaced<void(Mutex*)>();
  NoteRelease(this);
  real(this);
}

bool Mutex::AwaitWithDeadline(const Condition& cond, Time deadline) {
  static auto* const real = Replaced<bool(Mutex*, const Condition&, Time)>();
  NoteRelease(this);
  const bool result = real(this, cond, deadline);
  NoteAcquire(this);
  return result;
}

void CondVar::Wait(Mutex* mu) {
  static auto* const real = Replaced<void(CondVar*, Mutex*)>();
  NoteRelease(mu);
  real(this, mu);
  NoteAcquire(mu);
}

bool CondVar::WaitWithDeadline(Mutex* mu, Time deadline) {
  static auto* const real = Replaced<bool(CondVar*, Mutex*, Time)>();
  NoteRelease(mu);
  const bool result = real(this, mu, deadline);
  NoteAcquire(mu);
  return result;
}

void Notification::Notify() {
  static auto* const real = Replaced<void(Notification*)>();
  NoteRelease(&notified_yet_);
  real(this);
}

bool Notification::WaitForNotificationWithTimeout(Duration timeout) const {
  static auto* const real = Replaced<bool(const Notification*, Duration)>();
  const bool result = real(this, timeout);
  NoteAcquire(&notified_yet_);
  return result;
}

}  // namespace absl
