#pragma once

#include <cstdint>

#include "src/storage/engine/engine.h"

namespace stele::storage {

// What KeptData::version_bytes must be, by a scan.
inline std::uint64_t ScanVersionBytes(Engine& engine) {
  const auto snapshot = engine.Snapshot();
  const auto versions = snapshot->NewIterator(Family::kRev, "");
  std::uint64_t bytes = 0;
  for (versions->Seek(""); versions->Valid(); versions->Next()) {
    bytes += versions->key().size() + versions->value().size();
  }
  return bytes;
}

}  // namespace stele::storage
