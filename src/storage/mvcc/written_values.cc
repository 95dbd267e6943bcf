#include "src/storage/mvcc/written_values.h"

#include <algorithm>
#include <cstdint>

#include "src/storage/state_machine/state_machine.h"

namespace stele::storage {
namespace {

std::size_t KeptBytesOf(const mvccpb::KeyValue& kv) {
  constexpr std::size_t kOverheadBytes = 256;
  return kv.key().size() + kv.value().size() + kOverheadBytes;
}

}  // namespace

WrittenValues::Version WrittenValues::Find(Revision revision) const {
  const std::lock_guard lock(mutex_);
  const auto version = versions_.find(revision);
  return version == versions_.end() ? nullptr : version->second;
}

std::vector<WrittenValues::Version> WrittenValues::FindAll(std::span<const FoundKey> found) const {
  constexpr std::size_t kLookupsUnderLock = 128;  // apply may be waiting
  std::vector<Version> known;
  for (std::size_t i = 0; i < found.size();) {
    const std::lock_guard lock(mutex_);
    if (versions_.empty()) return {};
    known.resize(found.size());
    for (const std::size_t end = std::min(i + kLookupsUnderLock, found.size()); i < end; ++i) {
      const auto version = versions_.find(found[i].meta.mod);
      if (version != versions_.end()) known[i] = version->second;
    }
  }
  return known;
}

std::size_t WrittenValues::Record(std::span<const EventBatch> batches) {
  const std::lock_guard lock(mutex_);
  for (const Revision revision : superseded_) {
    if (const auto version = versions_.find(revision); version != versions_.end()) Erase(version);
  }
  superseded_.clear();
  for (const EventBatch& batch : batches) {
    std::uint32_t sub = 0;
    for (const Event& event : batch.events) {
      const Revision revision{batch.revision, sub++};
      if (!versions_.empty() && !event.prev.IsNone()) superseded_.push_back(event.prev);
      if (event.kv->value().size() < kValueBytesMin) continue;
      versions_.emplace_hint(versions_.end(), revision, event.kv);
      bytes_ += KeptBytesOf(*event.kv);
    }
  }
  while (bytes_ > bytes_max_) Erase(versions_.begin());
  return bytes_;
}

void WrittenValues::Erase(Versions::iterator version) {
  bytes_ -= KeptBytesOf(*version->second);
  versions_.erase(version);
}

}  // namespace stele::storage
