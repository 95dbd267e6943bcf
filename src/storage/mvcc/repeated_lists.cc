#include "src/storage/mvcc/repeated_lists.h"

#include <algorithm>
#include <functional>
#include <utility>

#include "src/storage/mvcc/state_machine.h"

namespace stele::storage {

namespace {

constexpr std::int64_t kSmallLimit = 100;
constexpr std::size_t kRangeBytesMax = 4096;  // the limits count only responses

}  // namespace

bool RepeatedLists::IsList(const etcdserverpb::RangeRequest& request) {
  const bool is_small = request.limit() > 0 && request.limit() < kSmallLimit;
  const bool is_long = request.key().size() + request.range_end().size() > kRangeBytesMax;
  return !is_long && !request.range_end().empty() && request.revision() <= 0 &&
         !request.count_only() && !is_small;
}

RepeatedLists::Found RepeatedLists::Find(const etcdserverpb::RangeRequest& request,
                                         std::int64_t revision, const RangeBounds& bounds) {
  etcdserverpb::RangeRequest same = request;  // what all have in common who get this answer
  same.clear_serializable();
  same.clear_revision();
  std::string bytes = same.SerializeAsString();
  const std::lock_guard lock(mutex_);
  const auto known = std::find_if(lists_.begin(), lists_.end(),
                                  [&](const List& list) { return list.request == bytes; });
  if (known != lists_.end()) {
    if (known->answer == nullptr || revision < known->since) return {};
    known->used = ++last_use_;
    return {known->answer, 0};
  }
  // What changed behind the view has passed this list by.
  if (revision != revision_ || !WasAskedBefore(bytes, bounds)) return {};
  lists_.push_back({++last_ticket_, std::move(bytes),
                    KeyInterval(request.key(), request.range_end()), revision, ++last_use_,
                    nullptr});
  MakeRoom();
  return {nullptr, last_ticket_};
}

void RepeatedLists::KeepPieces(std::uint64_t ticket, std::span<const std::string_view> pieces) {
  std::size_t size = 0;
  for (const std::string_view piece : pieces) size += piece.size();
  if (size < limits_.answer_bytes_min || size > limits_.answer_bytes_max) {
    const std::lock_guard lock(mutex_);
    return Remove(ticket);
  }
  auto kept = std::make_shared<std::string>();
  kept->reserve(size);
  for (const std::string_view piece : pieces) kept->append(piece);
  const std::lock_guard lock(mutex_);
  const auto list = std::find_if(lists_.begin(), lists_.end(),
                                 [&](const List& each) { return each.ticket == ticket; });
  if (list == lists_.end()) return;  // something changed meanwhile
  bytes_ += kept->size();
  list->answer = std::move(kept);
  MakeRoom();
}

void RepeatedLists::Record(std::span<const EventBatch> events, std::int64_t revision) {
  const std::lock_guard lock(mutex_);
  revision_ = revision;
  if (lists_.empty()) return;
  for (const EventBatch& batch : events) {
    for (const Event& event : batch.events) {
      for (std::size_t i = lists_.size(); i-- > 0;) {
        if (lists_[i].interval.Contains(event.kv->key())) Remove(lists_[i].ticket);
      }
    }
  }
}

void RepeatedLists::Reset(std::int64_t revision) {
  const std::lock_guard lock(mutex_);
  revision_ = revision;
  lists_.clear();
  bytes_ = 0;
}

void RepeatedLists::Remove(std::uint64_t ticket) {
  const auto list = std::find_if(lists_.begin(), lists_.end(),
                                 [&](const List& each) { return each.ticket == ticket; });
  if (list == lists_.end()) return;
  if (list->answer != nullptr) bytes_ -= list->answer->size();
  lists_.erase(list);
}

void RepeatedLists::MakeRoom() {
  while (lists_.size() > limits_.answers_max || bytes_ > limits_.bytes_max) {
    Remove(std::min_element(lists_.begin(), lists_.end(), [](const List& a, const List& b) {
             return a.used < b.used;
           })->ticket);
  }
}

bool RepeatedLists::WasAskedBefore(const std::string& request, const RangeBounds& bounds) {
  // Who meets the bounds asks again without them at once, which is not another time.
  const std::size_t hash = std::hash<std::string>()(request) ^ bounds.bytes_max;
  if (std::find(asked_.begin(), asked_.end(), hash) != asked_.end()) return true;
  asked_[next_asked_] = hash;
  next_asked_ = (next_asked_ + 1) % asked_.size();
  return false;
}

}  // namespace stele::storage
