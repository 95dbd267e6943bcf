// One loop's part of a count that is limited over all loops of a front.
//
// A loop looks at the others' parts only once it has its equal share of the limit. So the loops
// rarely touch each other's memory, one loop alone can use the whole limit, and the sum stays
// below twice the limit.
#pragma once

#include <atomic>
#include <cstddef>
#include <utility>
#include <vector>

namespace stele::server {

class LoopCount {
 public:
  // `all` includes this one, and they live equally long. REQUIRES: the loops are not running
  void ShareWith(std::vector<const LoopCount*> all) { all_ = std::move(all); }

  // For the own loop's thread. Modulo 2^64, so the count may fall.
  void Add(std::size_t difference) { Set(own() + difference); }
  void Set(std::size_t count) { own_.store(count, std::memory_order_relaxed); }

  std::size_t own() const { return own_.load(std::memory_order_relaxed); }
  // What this loop must compare with `limit`.
  std::size_t Against(std::size_t limit) const {
    const std::size_t mine = own();
    if (all_.size() <= 1 || mine == 0 || mine < limit / all_.size()) return mine;
    std::size_t sum = 0;
    for (const LoopCount* each : all_) sum += each->own();
    return sum;
  }
  bool Reaches(std::size_t limit) const { return Against(limit) >= limit; }
  bool Exceeds(std::size_t limit) const { return Against(limit) > limit; }

 private:
  std::atomic<std::size_t> own_ = 0;
  std::vector<const LoopCount*> all_;
};

}  // namespace stele::server
