// Answers to large lists that are asked for again while nothing in their range has changed: by a
// fleet that polls its configuration, or one that comes back all at once.
//
// An answer is kept from the second time on that it is read, so that who reads everything once
// (a copy, a page after a page) leaves nothing behind. The first change in its range ends it.
// Like KeyCounts a memory of answers and no part of the state. Thread-safe.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <mutex>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "proto/rpc.pb.h"
#include "src/storage/mvcc/key_interval.h"
#include "src/storage/mvcc/range_bounds.h"
#include "src/storage/mvcc/repeated_list_limits.h"

namespace stele::storage {

struct EventBatch;

class RepeatedLists {
 public:
  explicit RepeatedLists(const RepeatedListLimits& limits) : limits_(limits) {}

  // Whether the answer may be large: a range of newest values without a small limit.
  static bool IsList(const etcdserverpb::RangeRequest& request);

  struct Found {
    std::shared_ptr<const std::string> answer;  // null: unknown
    std::uint64_t ticket = 0;                   // not 0: the caller shall Keep what it reads
  };
  // What the range holds at `revision`, that of the caller's view, in the wire form of the answer
  // without its header. REQUIRES: IsList(request)
  Found Find(const etcdserverpb::RangeRequest& request, std::int64_t revision,
             const RangeBounds& bounds = {});
  // The answer that was read from the view, or nothing when that failed.
  void Keep(std::uint64_t ticket, std::string_view answer) { KeepPieces(ticket, {&answer, 1}); }
  void KeepPieces(std::uint64_t ticket, std::span<const std::string_view> pieces);

  // For the apply thread, before any reader learns of `revision`.
  void Record(std::span<const EventBatch> events, std::int64_t revision);
  // Replaces Record when the events are not available: drops everything that is known.
  void Reset(std::int64_t revision);

 private:
  struct List {
    std::uint64_t ticket = 0;
    std::string request;
    KeyInterval interval;
    std::int64_t since = 0;                     // nothing in the interval has changed after this
    std::uint64_t used = 0;                     // the larger the later
    std::shared_ptr<const std::string> answer;  // null: being read
  };

  void Remove(std::uint64_t ticket);
  void MakeRoom();
  bool WasAskedBefore(const std::string& request, const RangeBounds& bounds);

  const RepeatedListLimits limits_;
  std::mutex mutex_;  // guards what follows
  std::vector<List> lists_;
  std::size_t bytes_ = 0;  // of their answers
  std::int64_t revision_ = 0;
  std::uint64_t last_ticket_ = 0;
  std::uint64_t last_use_ = 0;
  std::array<std::size_t, 64> asked_{};  // hashes of the last requests
  std::size_t next_asked_ = 0;
};

}  // namespace stele::storage
