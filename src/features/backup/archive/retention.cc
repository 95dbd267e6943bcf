#include "src/features/backup/archive/retention.h"

#include <algorithm>
#include <functional>

#include "absl/strings/str_cat.h"
#include "src/base/status_macros.h"
#include "src/raft/check.h"
#include "src/storage/mutation.h"

namespace stele::archive {

std::optional<Checkpoint> OldestNeeded(const Catalog& catalog, std::int64_t keep_ms,
                                       std::uint64_t index_max) {
  std::vector<Position> positions;
  for (const Checkpoint& checkpoint : catalog.checkpoints) positions.push_back(checkpoint.at);
  for (const Segment& segment : catalog.segments) {
    if (segment.last.time_ms != 0) positions.push_back(segment.last);
  }
  std::ranges::sort(positions);
  auto checkpoint = catalog.checkpoints.rbegin();
  std::int64_t longest_pause = 0;
  for (std::size_t i = positions.size(); i-- > 0 && checkpoint != catalog.checkpoints.rend();) {
    if (i + 1 < positions.size()) {
      longest_pause = std::max(longest_pause, positions[i + 1].time_ms - positions[i].time_ms);
    }
    if (positions[i] != checkpoint->at) continue;
    if (positions.back().time_ms - positions[i].time_ms - longest_pause >= keep_ms &&
        checkpoint->at.index <= index_max) {
      return *checkpoint;
    }
    ++checkpoint;
  }
  return std::nullopt;
}

absl::StatusOr<std::vector<std::string>> Expire(const Archive& archive, std::int64_t keep_ms,
                                                Catalog* catalog,
                                                const std::set<std::string>& damaged,
                                                std::uint64_t index_max) {
  std::vector<std::string> names;
  const std::optional<Checkpoint> oldest = OldestNeeded(*catalog, keep_ms, index_max);
  if (!oldest) return names;
  const auto kept = catalog->checkpoints.find(*oldest);
  std::set<std::string> used;
  for (auto checkpoint = kept; checkpoint != catalog->checkpoints.end(); ++checkpoint) {
    if (storage::Planted(storage::Mutation::kRetentionForgetsChunks)) used.clear();
    const absl::Status status = CheckCheckpoint(archive, *catalog, *checkpoint, &used);
    // A later checkpoint that is damaged is replaced by an earlier one and the log.
    if (!status.ok() && (checkpoint == kept || !absl::IsDataLoss(status))) return status;
    const auto is_needed = [&](const std::string& name) {
      return used.contains(name) || name == NameOf(*kept);
    };
    if (checkpoint == kept && std::ranges::any_of(damaged, is_needed)) {
      return absl::DataLossError(NameOf(*kept) + " is damaged");
    }
  }
  const std::uint64_t newest = catalog->Newest().index;
  const auto expire = [&names](auto& objects, auto is_expired, auto name_of) {
    std::erase_if(objects, [&](const auto& object) {
      if (is_expired(object)) names.push_back(name_of(object));
      return is_expired(object);
    });
  };
  const auto name_of = [](const auto& object) { return NameOf(object); };
  expire(
      catalog->checkpoints, [&](const Checkpoint& each) { return each < *oldest; }, name_of);
  expire(
      catalog->chunks, [&](const std::string& each) { return !used.contains(each); },
      std::identity());
  expire(
      catalog->segments, [&](const Segment& each) { return each.last.index <= oldest->at.index; },
      name_of);
  expire(
      catalog->quiet, [&](const Position& each) { return each.index < oldest->at.index; },
      QuietName);
  if (const Promise promised = catalog->Promised(); catalog->promises.contains(promised)) {
    expire(
        catalog->promises, [&](const Promise& each) { return each != promised; }, name_of);
  }
  STELE_CHECK(catalog->Newest().index == newest && *catalog->checkpoints.begin() == *oldest);
  return names;
}

absl::Status CheckCheckpoint(const Archive& archive, const Catalog& catalog,
                             const Checkpoint& checkpoint, std::set<std::string>* chunks) {
  STELE_TRY_ASSIGN(const stelepb::ArchivedCheckpoint manifest, archive.Get(checkpoint));
  absl::Status status;
  for (const stelepb::ArchivedFile& file : manifest.files()) {
    for (const std::string& chunk : file.chunks()) {
      const std::string& name = *chunks->insert(ChunkName(chunk)).first;
      if (catalog.chunks.contains(name)) continue;
      status = absl::DataLossError(absl::StrCat(NameOf(checkpoint), " lacks ", name));
    }
  }
  return status;
}

}  // namespace stele::archive
