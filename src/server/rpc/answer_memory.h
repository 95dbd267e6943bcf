// The memory that clients make a member hold: large responses and watch history that have not been
// read yet, and what the network loops report. Producers of such data look here first.
//
// Thread-safe. Held by shared_ptr, because answers may outlive whoever made them.
#pragma once

#include <algorithm>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>
#include <vector>

#include "src/base/socket_address.h"

namespace stele::server {

// Stands for the host of a client's "host:port".
inline std::uint64_t HostHash(std::string_view peer) {
  return std::hash<std::string_view>()(HostOfPeer(peer));
}

class AnswerMemory : public std::enable_shared_from_this<AnswerMemory> {
 public:
  explicit AnswerMemory(std::size_t bytes_max) : bytes_max_(bytes_max) {}

  // The same bytes, counted as long as anybody has them.
  std::shared_ptr<const std::string> Hold(std::string&& bytes) {
    const std::size_t size = bytes.size();
    return Hold(std::move(bytes), size);
  }
  // The same for anything that takes `size` bytes.
  template <class Content>
  requires(!std::is_reference_v<Content>) std::shared_ptr<const Content> Hold(Content&& content,
                                                                              std::size_t size) {
    const auto held = std::make_shared<const Held<Content>>(std::forward<Content>(content), size,
                                                            shared_from_this());
    return {held, &held->content};
  }

  // For a loop whose connections now hold `difference` more. Modulo 2^64, so it may fall.
  void AddLoopBytes(std::size_t difference) {
    loop_bytes_.fetch_add(difference, std::memory_order_relaxed);
  }
  // Counts a copy that is in neither place, such as a response during its conversion to JSON.
  std::shared_ptr<const void> HoldCopy(std::size_t size) {
    copy_bytes_.fetch_add(size, std::memory_order_relaxed);
    return {this, [self = shared_from_this(), size](const void* /*this*/) {
              self->copy_bytes_.fetch_sub(size, std::memory_order_relaxed);
            }};
  }

  // While memory is short, the loops report every 50 ms which hosts hold much of it, sorted.
  void SetHeavyHosts(std::vector<std::uint64_t> hosts) {
    const std::lock_guard lock(mutex_);
    heavy_hosts_ = std::move(hosts);
  }
  // Each report can be taken once.
  std::optional<std::vector<std::uint64_t>> TakeHeavyHosts() {
    const std::lock_guard lock(mutex_);
    return std::exchange(heavy_hosts_, std::nullopt);
  }

  // A read and a watch response are each built within the member's largest budget, so one waits
  // while the other is large.
  std::atomic<bool> is_reading = false;  // without a restriction
  std::atomic<std::size_t> watch_build_bytes = 0;

  // What Hold has counted.
  std::size_t bytes() const { return bytes_.load(std::memory_order_relaxed); }
  // The loops count most of those bytes too, so the two are not added.
  std::size_t used() const {
    return std::max(bytes(), loop_bytes_.load(std::memory_order_relaxed)) +
           copy_bytes_.load(std::memory_order_relaxed);
  }
  std::size_t limit() const { return bytes_max_; }
  // More should wait.
  bool IsShort() const { return used() >= bytes_max_; }
  // More must wait.
  bool IsFull() const { return used() / kFullTimes >= bytes_max_; }

 private:
  static constexpr std::size_t kFullTimes = 4;

  template <class Content>
  struct Held {
    Held(Content&& taken, std::size_t bytes, std::shared_ptr<AnswerMemory> counts)
        : content(std::move(taken)), size(bytes), memory(std::move(counts)) {
      memory->bytes_.fetch_add(size, std::memory_order_relaxed);
    }
    ~Held() { memory->bytes_.fetch_sub(size, std::memory_order_relaxed); }
    Held(const Held&) = delete;
    Held& operator=(const Held&) = delete;

    const Content content;
    const std::size_t size;
    const std::shared_ptr<AnswerMemory> memory;
  };

  const std::size_t bytes_max_;
  std::atomic<std::size_t> bytes_{0};
  std::atomic<std::size_t> loop_bytes_{0};
  std::atomic<std::size_t> copy_bytes_{0};
  std::mutex mutex_;  // guards heavy_hosts_
  std::optional<std::vector<std::uint64_t>> heavy_hosts_;
};

}  // namespace stele::server
