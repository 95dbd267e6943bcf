#include "src/storage/auth/key_set.h"

#include <iterator>
#include <utility>

namespace stele::storage {

namespace {

constexpr std::string_view kNul("\0", 1);

struct Bounds {
  std::string begin;
  std::optional<std::string> end;
  bool empty = false;
};

Bounds BoundsOf(std::string_view key, std::string_view range_end) {
  Bounds bounds;
  bounds.begin = key.empty() ? kNul : key;
  if (range_end == kNul) return bounds;
  if (range_end.empty()) {
    bounds.end = bounds.begin + '\0';  // no key is between the two
  } else {
    bounds.end = range_end;
    bounds.empty = *bounds.end <= bounds.begin;
  }
  return bounds;
}

bool Reaches(const std::optional<std::string>& end, const std::optional<std::string>& other) {
  return !end || (other && *end >= *other);
}

}  // namespace

void KeySet::Add(std::string_view key, std::string_view range_end) {
  Bounds added = BoundsOf(key, range_end);
  if (added.empty) return;
  auto next = intervals_.upper_bound(added.begin);
  if (next != intervals_.begin()) {
    const auto before = std::prev(next);
    if (!before->second || *before->second >= added.begin) {  // touches or overlaps
      added.begin = before->first;
      if (Reaches(before->second, added.end)) added.end = before->second;
      next = intervals_.erase(before);
    }
  }
  while (next != intervals_.end() && (!added.end || next->first <= *added.end)) {
    if (Reaches(next->second, added.end)) added.end = next->second;
    next = intervals_.erase(next);
  }
  intervals_.emplace(std::move(added.begin), std::move(added.end));
}

bool KeySet::Covers(std::string_view key, std::string_view range_end) const {
  Bounds asked = BoundsOf(key, range_end);
  if (asked.empty) asked.end = asked.begin + '\0';
  const auto next = intervals_.upper_bound(asked.begin);
  if (next == intervals_.begin()) return false;
  return Reaches(std::prev(next)->second, asked.end);
}

std::optional<std::string> KeySet::FirstOutside(std::string key) const {
  return Covers(key, "") ? std::prev(intervals_.upper_bound(key))->second : std::move(key);
}

}  // namespace stele::storage
