// Keeps the store on disk from getting ahead of the WAL. A member may apply committed entries
// before its own WAL has synced them, but a flush that contains them must not take effect until it
// has. Since every flush comes here, this also knows whether one is under way.
//
// Thread-safe.
#pragma once

#include <atomic>
#include <condition_variable>
#include <cstdint>
#include <mutex>

namespace stele::storage {

class FlushFence {
 public:
  // Call it before the entries up to `index` are applied.
  void WillApply(std::uint64_t index) { applying_ = index; }

  // The entries up to `index` are committed, and durable in the WAL.
  void OnSynced(std::uint64_t index) {
    if (index <= synced_) return;
    const std::lock_guard lock(mutex_);
    synced_ = index;
    changed_.notify_all();
  }

  // A flush is writing to the store's disk. Its wait in Await does not count.
  void set_is_flushing(bool is_flushing) { is_flushing_ = is_flushing; }
  bool is_flushing() const { return is_flushing_; }

  std::uint64_t applying() const { return applying_; }
  std::uint64_t synced() const { return synced_; }

  // Blocks until the WAL has everything that was written to the store before this call.
  void Await() {
    const std::uint64_t needed = applying_;
    std::unique_lock lock(mutex_);
    changed_.wait(lock, [&] { return synced_ >= needed; });
  }

 private:
  std::atomic<std::uint64_t> applying_ = 0;
  std::atomic<std::uint64_t> synced_ = 0;
  std::atomic<bool> is_flushing_ = false;
  std::mutex mutex_;
  std::condition_variable changed_;
};

}  // namespace stele::storage
