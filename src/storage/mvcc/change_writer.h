// Writes one change of a key to all families.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>

#include "absl/functional/function_ref.h"
#include "src/storage/engine/engine.h"
#include "src/storage/mvcc/record_codec.h"

namespace stele::storage {

struct KeyChange {
  std::string_view key;
  const std::optional<KeyMeta>& before;
  const std::optional<KeyMeta>& after;  // none for a deletion
  std::string_view value;
  Revision revision;
  ChangeStamp stamp = {};
};

class ChangeWriter {
 public:
  // Hears of each change to the index of leases' keys.
  using OnAttachment = absl::FunctionRef<void(std::string index_key, bool is_attached)>;

  // `batch` outlives the writer.
  explicit ChangeWriter(WriteBatch* batch) : batch_(batch) {}

  // Returns the bytes that it adds to Family::kRev.
  std::size_t Write(const KeyChange& change, OnAttachment on_attachment);

 private:
  WriteBatch* const batch_;
  std::string engine_key_;  // reused
  std::string engine_value_;
};

}  // namespace stele::storage
