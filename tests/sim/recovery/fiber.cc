#include "tests/sim/recovery/fiber.h"

#include <utility>

#include "src/raft/check.h"

#ifdef __SANITIZE_ADDRESS__
#include <sanitizer/common_interface_defs.h>
#endif

namespace stele::sim {
namespace {

constexpr std::size_t kStackBytes = std::size_t{512} << 10U;

thread_local Fiber* entering_fiber = nullptr;

// The address sanitizer must know which stack is in use.
#ifdef __SANITIZE_ADDRESS__
constexpr auto kBeginSwitch = __sanitizer_start_switch_fiber;
constexpr auto kEndSwitch = __sanitizer_finish_switch_fiber;
#else
constexpr auto kBeginSwitch = [](void**, const void*, std::size_t) {};
constexpr auto kEndSwitch = [](void*, const void**, std::size_t*) {};
#endif

}  // namespace

Fiber::Fiber(std::function<void()> body)
    : body_(std::move(body)), memory_(std::make_unique_for_overwrite<char[]>(kStackBytes)) {
  STELE_CHECK(getcontext(&own_) == 0);
  own_.uc_stack.ss_sp = memory_.get();
  own_.uc_stack.ss_size = kStackBytes;
  own_.uc_link = &caller_;
  makecontext(&own_, &Fiber::Enter, 0);
}

Fiber::~Fiber() {
  unwinds_ = true;
  if (has_begun_ && !has_ended_) Resume();
}

void Fiber::Enter() {
  Fiber* const self = entering_fiber;
  kEndSwitch(nullptr, &self->caller_stack_.bottom, &self->caller_stack_.size);
  try {
    self->body_();
  } catch (...) {
    if (!self->unwinds_) self->thrown_ = std::current_exception();
  }
  self->has_ended_ = true;
  kBeginSwitch(nullptr, self->caller_stack_.bottom, self->caller_stack_.size);
}

void Fiber::Resume() {
  if (has_ended_) return;
  entering_fiber = this;
  has_begun_ = true;
  is_running_ = true;
  void* saved = nullptr;
  kBeginSwitch(&saved, memory_.get(), kStackBytes);
  swapcontext(&caller_, &own_);
  kEndSwitch(saved, nullptr, nullptr);
  is_running_ = false;
  if (thrown_) std::rethrow_exception(std::exchange(thrown_, nullptr));
}

void Fiber::Yield() {
  void* saved = nullptr;
  kBeginSwitch(&saved, caller_stack_.bottom, caller_stack_.size);
  swapcontext(&own_, &caller_);
  kEndSwitch(saved, &caller_stack_.bottom, &caller_stack_.size);
  if (unwinds_) throw Unwind{};
}

}  // namespace stele::sim
