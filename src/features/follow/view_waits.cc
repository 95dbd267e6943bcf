#include "src/features/follow/view_waits.h"

#include <utility>

#include "src/raft/check.h"
#include "src/server/rpc/errors.h"

namespace stele::server {

void ViewWaits::Await(Condition condition, absl::Duration deadline, Reader::Done done) {
  STELE_CHECK(done);  // Check takes a wait without one for finished
  std::unique_lock lock(mutex_);
  const bool is_stopped = is_stopped_;
  if (!is_stopped && !condition(*reader_.Serializable())) {
    return waits_.push_back({std::move(condition), deadline, std::move(done)});
  }
  lock.unlock();
  is_stopped ? done(StoppedError()) : reader_.SerializableLater(std::move(done));
}

void ViewWaits::Check() {
  std::vector<Reader::Done> met;
  std::vector<Reader::Done> overdue;
  {
    const std::lock_guard lock(mutex_);
    if (waits_.empty()) return;
    const Reader::View view = reader_.Serializable();
    const absl::Duration now = clock_.Now();
    for (Wait& wait : waits_) {
      const bool is_met = wait.condition(*view);
      if (is_met || now >= wait.deadline) {
        (is_met ? met : overdue).push_back(std::exchange(wait.done, nullptr));
      }
    }
    std::erase_if(waits_, [](const Wait& wait) { return !wait.done; });
  }
  for (Reader::Done& done : met) reader_.SerializableLater(std::move(done));
  for (Reader::Done& done : overdue) done(TimeoutError());
}

void ViewWaits::Stop() {
  std::unique_lock lock(mutex_);
  is_stopped_ = true;
  std::vector<Wait> waits = std::exchange(waits_, {});
  lock.unlock();
  for (Wait& wait : waits) wait.done(StoppedError());
}

void ViewWaits::CheckInvariants() const {
  const std::lock_guard lock(mutex_);
  STELE_CHECK_IMPLIES(is_stopped_, waits_.empty());
  for (const Wait& wait : waits_) STELE_CHECK(wait.done);
}

}  // namespace stele::server
