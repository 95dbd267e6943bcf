// Lets a simulator check the invariants of all objects of a process after each of its steps.
//
// A class says in its header what must hold, checks that in CheckInvariants, and has a
// CheckedEachStep as its last member. Outside a simulator, that member does nothing.
#pragma once

#include <functional>
#include <list>
#include <memory>
#include <utility>

namespace stele {

// The checks of one simulated process. For one thread.
class Invariants {
 public:
  // While it lives, the objects that this thread makes belong to `invariants`.
  class Scope {
   public:
    explicit Scope(Invariants* invariants) : outer_(std::exchange(active, invariants)) {}
    ~Scope() { active = outer_; }
    Scope(const Scope&) = delete;
    Scope& operator=(const Scope&) = delete;

   private:
    Invariants* const outer_;
  };

  // REQUIRES: none of the objects holds its mutex, or is in the middle of a change.
  void CheckAll() const {
    for (const std::function<void()>& check : *checks_) check();
  }

 private:
  friend class CheckedEachStep;
  using Checks = std::list<std::function<void()>>;

  static inline thread_local Invariants* active = nullptr;
  const std::shared_ptr<Checks> checks_ = std::make_shared<Checks>();
};

// Registers `check` for as long as it lives.
class CheckedEachStep {
 public:
  template <class Check>
  explicit CheckedEachStep(Check check) {
    if (Invariants::active == nullptr) return;
    checks_ = Invariants::active->checks_;
    position_ = checks_->insert(checks_->end(), std::move(check));
  }
  ~CheckedEachStep() {
    if (checks_ != nullptr) checks_->erase(position_);
  }
  CheckedEachStep(const CheckedEachStep&) = delete;
  CheckedEachStep& operator=(const CheckedEachStep&) = delete;

 private:
  std::shared_ptr<Invariants::Checks> checks_;  // null outside a simulator
  Invariants::Checks::iterator position_;
};

}  // namespace stele
