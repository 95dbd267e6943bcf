#include "src/storage/mvcc/ranking.h"

#include <algorithm>
#include <functional>
#include <utility>

#include "src/base/status_macros.h"

namespace stele::storage {

using etcdserverpb::RangeRequest;

bool Ranking::IsBefore(const Ranked& first, const Ranked& second) const {
  const bool descends = request_.sort_order() == RangeRequest::DESCEND;
  const Ranked& low = descends ? second : first;
  const Ranked& high = descends ? first : second;
  switch (request_.sort_target()) {
    case RangeRequest::VERSION:
      return low.found.meta.version < high.found.meta.version;
    case RangeRequest::CREATE:
      return low.found.meta.create_revision < high.found.meta.create_revision;
    case RangeRequest::MOD:
      return low.found.meta.mod.main < high.found.meta.mod.main;
    case RangeRequest::VALUE:
      return low.value < high.value;
    default:
      return low.found.key < high.found.key;
  }
}

std::size_t Ranking::BytesOf(const Ranked& ranked) const {
  return key_bytes_ + ranked.found.key.size() + ranked.value.size();
}

absl::Status Ranking::Add(std::string_view key, const KeyMeta& meta) {
  Ranked ranked = {.found = {std::string(key), meta}, .value = ""};
  if (request_.sort_target() == RangeRequest::VALUE) {
    mvccpb::KeyValue kv;
    STELE_TRY(source_.Load(key, meta, &kv));
    ranked.value = std::move(*kv.mutable_value());
  }
  ++added_;
  bytes_ += BytesOf(ranked);
  ranked_.push_back(std::move(ranked));
  if (request_.limit() <= 0) {
    return bytes_ > left_->bytes_max ? BeyondBoundsError() : absl::OkStatus();
  }
  constexpr std::size_t kFewKeysBytes = 2048;
  if (bytes_ - trimmed_bytes_ > kFewKeysBytes + std::min(trimmed_bytes_, left_->bytes_max / 4)) {
    Trim();
  }
  return absl::OkStatus();
}

// It also drops what follows the key that exceeds the bounds. That could be returned only together
// with all keys before it.
void Ranking::Trim() {
  std::ranges::stable_sort(ranked_, std::bind_front(&Ranking::IsBefore, this));
  std::size_t kept = 0;
  for (bytes_ = 0; kept < ranked_.size() && bytes_ <= left_->bytes_max; ++kept) {
    if (request_.limit() > 0 && std::cmp_equal(kept, request_.limit())) break;
    bytes_ += BytesOf(ranked_[kept]);
  }
  ranked_.resize(kept);
  trimmed_bytes_ = bytes_;
}

absl::StatusOr<std::vector<FoundKey>> Ranking::Finish() {
  Trim();
  if (bytes_ > left_->bytes_max) return BeyondBoundsError();
  std::vector<FoundKey> found;
  found.reserve(ranked_.size());
  for (Ranked& each : ranked_) {
    left_->bytes_max -= key_bytes_ + each.found.key.size();
    found.push_back(std::move(each.found));
  }
  return found;
}

}  // namespace stele::storage
