// The last count of each list that is being read in pages. The next page has the same revision and
// end, so its count is that one less the keys in between, however much was written meanwhile.
// Thread-safe.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <mutex>
#include <optional>
#include <utility>

#include "src/storage/mvcc/key_interval.h"

namespace stele::storage {

class PageCounts {
 public:
  struct Page {
    KeyInterval rest;
    std::int64_t revision = 0;
    std::int64_t count = 0;  // of the keys in `rest`
  };

  // The closest page of this revision that begins before `interval` and ends where it does.
  std::optional<Page> Before(const KeyInterval& interval, std::int64_t revision) const {
    if (interval.IsEmpty()) return std::nullopt;
    const std::lock_guard lock(mutex_);
    const Page* closest = nullptr;
    for (const Page& page : pages_) {
      if (page.revision == revision && page.rest.unbounded() == interval.unbounded() &&
          page.rest.end() == interval.end() && page.rest.begin() < interval.begin() &&
          (closest == nullptr || closest->rest.begin() < page.rest.begin())) {
        closest = &page;
      }
    }
    return closest == nullptr ? std::nullopt : std::optional(*closest);
  }

  void Add(Page page) {
    // A KeyInterval from "" to the key "\0" would have no end.
    if (page.rest.begin().empty()) return;
    if (page.rest.begin().size() + page.rest.end().size() > kKeyBytesMax) return;
    const std::lock_guard lock(mutex_);
    if (pages_.size() == kPagesMax) pages_.pop_front();
    pages_.push_back(std::move(page));
  }

 private:
  static constexpr std::size_t kPagesMax = 128;
  static constexpr std::size_t kKeyBytesMax = 4096;

  mutable std::mutex mutex_;
  std::deque<Page> pages_;  // guarded by mutex_; oldest first
};

}  // namespace stele::storage
