// Sorts the keys of a range as its request asks. It owns only the keys that can still be returned,
// so its memory follows the limit and the bounds, and not the size of the range.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "proto/rpc.pb.h"
#include "src/storage/mvcc/key_source.h"
#include "src/storage/mvcc/range_bounds.h"

namespace stele::storage {

class Ranking {
 public:
  // A key counts against `left` with its bytes, `key_bytes` more, and its value if that decides the
  // order. The arguments outlive this.
  Ranking(const KeySource& source, const etcdserverpb::RangeRequest& request, std::size_t key_bytes,
          RangeBounds* left)
      : source_(source), request_(request), key_bytes_(key_bytes), left_(left) {}

  // REQUIRES: ascending keys
  absl::Status Add(std::string_view key, const KeyMeta& meta);
  // The first keys up to the limit. Equal ones stay in key order in both directions, so that every
  // member responds alike. kCancelled only if these keys exceed the bounds.
  absl::StatusOr<std::vector<FoundKey>> Finish();
  // Whether the limit has left a key out.
  bool has_cut() const { return request_.limit() > 0 && added_ > request_.limit(); }

 private:
  struct Ranked {
    FoundKey found;
    std::string value;
  };

  bool IsBefore(const Ranked& first, const Ranked& second) const;
  std::size_t BytesOf(const Ranked& ranked) const;
  void Trim();

  const KeySource& source_;
  const etcdserverpb::RangeRequest& request_;
  const std::size_t key_bytes_;
  RangeBounds* const left_;
  std::vector<Ranked> ranked_;
  std::int64_t added_ = 0;
  std::size_t bytes_ = 0;          // of `ranked_`
  std::size_t trimmed_bytes_ = 0;  // the same after the last Trim
};

}  // namespace stele::storage
