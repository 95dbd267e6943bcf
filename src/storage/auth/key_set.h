// A set of keys as intervals that neither touch nor overlap: what a user may read, or write.
// Pure.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "absl/container/btree_map.h"

namespace stele::storage {

// `key` and `range_end` are a request's: an empty end names the one key, "\0" all keys from `key`
// on. An empty key is the smallest one there is.
class KeySet {
 public:
  // An interval whose end is not behind its beginning adds nothing.
  void Add(std::string_view key, std::string_view range_end);
  // Whether every key of the interval is in the set. An interval that holds no key is looked at as
  // if it were its first one.
  bool Covers(std::string_view key, std::string_view range_end) const;
  // The first key from `key` on that is not in the set, if there is one.
  std::optional<std::string> FirstOutside(std::string key) const;

 private:
  using End = std::optional<std::string>;  // exclusive; none: unbounded

  absl::btree_map<std::string, End, std::less<>> intervals_;
};

}  // namespace stele::storage
