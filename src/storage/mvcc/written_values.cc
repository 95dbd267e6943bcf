#include "src/storage/mvcc/written_values.h"

#include <algorithm>
#include <cstdint>

#include "src/storage/mvcc/state_machine.h"

namespace stele::storage {
namespace {

constexpr std::size_t kSupersededBytesMax = std::size_t{2} << 20U;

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
  for (; superseded_bytes_ > std::min(bytes_max_ / 8, kSupersededBytesMax);
       superseded_.pop_front()) {
    const auto& [revision, bytes] = superseded_.front();
    superseded_bytes_ -= bytes;
    if (const auto version = versions_.find(revision); version != versions_.end()) Erase(version);
  }
  for (const EventBatch& batch : batches) {
    std::uint32_t sub = 0;
    for (const Event& event : batch.events) {
      const Revision revision{batch.revision, sub++};
      if (!versions_.empty() && !event.prev.IsNone()) NoteSuperseded(event.prev);
      if (event.kv->value().size() < kValueBytesMin) continue;
      versions_.emplace_hint(versions_.end(), revision, event.kv);
      bytes_ += KeptBytesOf(*event.kv);
    }
  }
  while (bytes_ > bytes_max_) Erase(versions_.begin());
  return bytes_;
}

void WrittenValues::NoteSuperseded(Revision revision) {
  const auto version = versions_.find(revision);
  if (version == versions_.end()) return;
  superseded_bytes_ += superseded_.emplace_back(revision, KeptBytesOf(*version->second)).second;
}

void WrittenValues::Erase(Versions::iterator version) {
  bytes_ -= KeptBytesOf(*version->second);
  versions_.erase(version);
}

}  // namespace stele::storage
