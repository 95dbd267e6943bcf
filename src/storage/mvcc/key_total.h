// The number of live keys in a store. It is not stored: the keys of the snapshot that the store was
// opened with are counted in steps, and apply adds what it creates and deletes.
//
// Belongs to the apply thread.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "absl/status/status.h"
#include "src/storage/engine/engine.h"

namespace stele::storage {

class KeyTotal {
 public:
  // Holds `snapshot` until its keys are counted. REQUIRES: before all other calls
  void Start(std::shared_ptr<const EngineSnapshot> snapshot) { uncounted_ = std::move(snapshot); }

  // Counts for about a millisecond. REQUIRES: !value()
  absl::Status Step();
  // Keys created less keys deleted since the snapshot.
  void Add(std::int64_t difference) { total_ += difference; }

  // None while steps are left.
  std::optional<std::uint64_t> value() const;

 private:
  std::shared_ptr<const EngineSnapshot> uncounted_;  // null once counted
  std::string next_key_;
  std::int64_t total_ = 0;
};

}  // namespace stele::storage
