#include "src/storage/mvcc/key_total.h"

namespace stele::storage {

absl::Status KeyTotal::Step() {
  constexpr int kKeysPerStep = 4000;
  std::unique_ptr<Iterator> iterator = uncounted_->NewIterator(Family::kKey, "");
  int keys = 0;
  for (iterator->Seek(next_key_); iterator->Valid() && keys < kKeysPerStep; iterator->Next()) {
    ++keys;
  }
  if (!iterator->status().ok()) return iterator->status();
  total_ += keys;
  if (iterator->Valid()) {
    next_key_ = iterator->key();
  } else {
    iterator.reset();
    uncounted_.reset();
  }
  return absl::OkStatus();
}

std::optional<std::uint64_t> KeyTotal::value() const {
  if (uncounted_ != nullptr) return std::nullopt;
  return static_cast<std::uint64_t>(total_);
}

}  // namespace stele::storage
