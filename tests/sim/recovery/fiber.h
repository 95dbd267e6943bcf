// Runs blocking code on a stack of its own, in turns with the thread that resumes it.
#pragma once

#include <ucontext.h>

#include <cstddef>
#include <exception>
#include <functional>
#include <memory>

namespace stele::sim {

class Fiber {
 public:
  explicit Fiber(std::function<void()> body);
  // Unwinds the stack of a body that has not returned.
  ~Fiber();
  Fiber(const Fiber&) = delete;
  Fiber& operator=(const Fiber&) = delete;

  // Runs the body until it yields or ends, and rethrows what it throws.
  void Resume();
  // Called by the body: returns at the next Resume.
  void Yield();
  bool is_running() const { return is_running_; }

 private:
  struct Unwind {};
  struct Stack {
    const void* bottom = nullptr;
    std::size_t size = 0;
  };

  static void Enter();

  const std::function<void()> body_;
  const std::unique_ptr<char[]> memory_;
  ucontext_t own_{};
  ucontext_t caller_{};
  Stack caller_stack_;  // for the address sanitizer
  std::exception_ptr thrown_;
  bool has_begun_ = false;
  bool has_ended_ = false;
  bool is_running_ = false;
  bool unwinds_ = false;
};

}  // namespace stele::sim
