#include "src/server/lease/lease_checkpoint.h"

#include <algorithm>
#include <cstddef>
#include <utility>

#include "src/storage/wal/fixed_codec.h"

namespace stele::server {
namespace {

constexpr std::size_t kCheckpointHeadBytes = 24;
constexpr std::size_t kCheckpointEntryBytes = 16;
constexpr std::size_t kCheckpointEntriesMax = 4000;  // a setting holds 64 KiB

}  // namespace

std::vector<LeaseCheckpoint::Entry> IdleLeases(const LeaseDeadlines& deadlines, absl::Duration now,
                                               absl::Duration idle_min) {
  std::vector<LeaseCheckpoint::Entry> entries;
  for (const auto& [id, lease] : deadlines.all()) {
    const absl::Duration left = std::max(lease.deadline - now, absl::ZeroDuration());
    if (absl::Seconds(lease.ttl_seconds) - left < idle_min ||
        !std::in_range<std::uint32_t>(lease.ttl_seconds)) {
      continue;
    }
    const std::int64_t seconds = absl::ToInt64Seconds(absl::Ceil(left, absl::Seconds(1)));
    entries.push_back(
        {id, static_cast<std::uint32_t>(lease.ttl_seconds), static_cast<std::uint32_t>(seconds)});
  }
  const auto end = entries.begin() +
                   static_cast<std::ptrdiff_t>(std::min(entries.size(), kCheckpointEntriesMax));
  std::ranges::partial_sort(entries, end, std::greater(), [](const LeaseCheckpoint::Entry& entry) {
    return std::pair(entry.ttl_seconds - entry.remaining_seconds, entry.id);
  });
  entries.erase(end, entries.end());
  return entries;
}

void ResumeLeases(const LeaseCheckpoint& checkpoint, absl::Duration start,
                  LeaseDeadlines* deadlines) {
  for (const LeaseCheckpoint::Entry& entry : checkpoint.entries) {
    const LeaseDeadlines::Lease* const lease = deadlines->Find(entry.id);
    if (lease != nullptr && std::cmp_equal(lease->ttl_seconds, entry.ttl_seconds) &&
        lease->grant_index <= checkpoint.index.value) {
      deadlines->Resume(entry.id, start + absl::Seconds(entry.remaining_seconds));
    }
  }
}

std::string EncodeLeaseCheckpoint(const LeaseCheckpoint& checkpoint) {
  std::string bytes;
  for (const std::uint64_t number :
       {checkpoint.history_id, checkpoint.term.value, checkpoint.index.value}) {
    storage::wal::AppendFixed(&bytes, number);
  }
  for (const LeaseCheckpoint::Entry& entry : checkpoint.entries) {
    storage::wal::AppendFixed(&bytes, static_cast<std::uint64_t>(entry.id));
    storage::wal::AppendFixed(&bytes, entry.ttl_seconds);
    storage::wal::AppendFixed(&bytes, entry.remaining_seconds);
  }
  return bytes;
}

std::optional<LeaseCheckpoint> DecodeLeaseCheckpoint(std::string_view bytes) {
  if (bytes.size() < kCheckpointHeadBytes ||
      (bytes.size() - kCheckpointHeadBytes) % kCheckpointEntryBytes != 0) {
    return std::nullopt;
  }
  storage::wal::FixedReader reader(bytes);
  LeaseCheckpoint checkpoint;
  checkpoint.history_id = reader.Take<std::uint64_t>();
  checkpoint.term.value = reader.Take<std::uint64_t>();
  checkpoint.index.value = reader.Take<std::uint64_t>();
  checkpoint.entries.resize((bytes.size() - kCheckpointHeadBytes) / kCheckpointEntryBytes);
  for (LeaseCheckpoint::Entry& entry : checkpoint.entries) {
    entry.id = static_cast<std::int64_t>(reader.Take<std::uint64_t>());
    entry.ttl_seconds = reader.Take<std::uint32_t>();
    entry.remaining_seconds = reader.Take<std::uint32_t>();
  }
  return checkpoint;
}

}  // namespace stele::server
