// What a bucket returns, and the URL of a backup.
#include <algorithm>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "absl/strings/str_split.h"
#include "src/features/backup/archive/archive.h"
#include "src/features/backup/archive/retention.h"
#include "src/features/backup/archive/s3_listing.h"
#include "src/features/backup/archive/succession.h"
#include "src/raft/check.h"
#include "tests/fuzz/fuzz_target.h"

namespace stele::archive {
namespace {

// Every object has the same content, and a valid checksum.
class UniformStorage final : public ObjectStorage {
 public:
  using Names = std::vector<std::string>;

  explicit UniformStorage(std::string_view content) : content_(content) {}

  absl::Status Put(const std::string& name, std::string_view bytes) override {
    content_ = Unseal(name, std::string(bytes), std::nullopt).value();
    return absl::OkStatus();
  }
  absl::Status PutIfAbsent(const std::string& /*name*/, std::string_view /*bytes*/) override {
    return absl::OkStatus();
  }
  absl::StatusOr<std::string> Get(const std::string& name) override {
    return Seal(name, {content_}, /*compresses=*/false, std::nullopt);
  }
  absl::StatusOr<Names> List(const std::string& /*prefix*/) override { return Names(); }
  absl::StatusOr<Names> ListFolders() override { return Names(); }
  absl::Status Remove(const std::string& /*name*/) override { return absl::OkStatus(); }

 private:
  std::string content_;
};

void CheckObject(std::string_view content) {
  const Archive archive({std::make_shared<UniformStorage>(content), std::nullopt}, "id");
  if (const auto manifest = archive.Get(Checkpoint()); manifest.ok()) {
    for (const stelepb::ArchivedFile& file : manifest->files()) {
      STELE_CHECK(file.name() != ".." && std::ranges::count(file.name(), '/') == 0);
    }
  }
  const Segment segment{.last = {.index = 2}, .first_index = 1};
  const absl::StatusOr<SegmentContent> read = archive.Get(segment);
  if (!read.ok()) return;
  STELE_CHECK(archive.Put(segment, *read).ok());
  const SegmentContent again = archive.Get(segment).value();
  STELE_CHECK(again.closed_ms == read->closed_ms && again.digest == read->digest);
  STELE_CHECK(std::ranges::equal(again.entries, read->entries, [](const auto& a, const auto& b) {
    return a.id == b.id && a.type == b.type && a.data.view() == b.data.view();
  }));
}

void CheckListing(std::string_view xml) {
  STELE_CHECK(S3ErrorCode(xml).size() <= 64);
  const absl::StatusOr<S3Listing> whole = ParseS3Listing(xml);
  for (std::size_t size = 0; whole.ok() && size < xml.size(); size += 7) {
    const absl::StatusOr<S3Listing> part = ParseS3Listing(xml.substr(0, size));
    STELE_CHECK(!part.ok() || part->keys == whole->keys);
  }
}

// A member normalizes again what `backup enable` has stored, and must find the same place.
void CheckUrl(std::string_view url) {
  stelepb::BackupConfig config;
  config.set_url(std::string(url));
  if (!Normalize(&config).ok()) return;
  stelepb::BackupConfig again = config;
  STELE_CHECK(Normalize(&again).ok() && again.url() == config.url());
}

bool Reaches(const Catalog& catalog, const Checkpoint& start, std::uint64_t end) {
  for (std::uint64_t index = start.at.index + 1; index <= end; ++index) {
    const auto holds = [index](const Segment& segment) {
      return segment.first_index <= index && index <= segment.last.index;
    };
    if (std::ranges::none_of(catalog.segments, holds)) return false;
  }
  return start.at.index <= end;
}

// Any set of objects, with gaps, overlaps and clocks that jump.
void CheckCatalog(fuzz::Input input) {
  constexpr std::uint64_t kIndexes = 32;
  Catalog catalog;
  const std::int64_t keep_ms = input.TakeByte();
  for (int i = 0; i < 24 && !input.empty(); ++i) {
    const std::uint8_t byte = input.TakeByte();
    const std::uint64_t before = byte % kIndexes;
    const Position at{.index = before + byte / kIndexes, .time_ms = input.TakeByte()};
    catalog.Add(at.index == before ? NameOf(Checkpoint{at}) : NameOf(Segment{at, before + 1}));
  }
  const Archive archive({std::make_shared<UniformStorage>(""), std::nullopt}, "id");
  Catalog kept = catalog;
  STELE_CHECK(Expire(archive, keep_ms, &kept).ok());
  STELE_CHECK(kept.checkpoints.empty() == catalog.checkpoints.empty());
  for (std::uint64_t index = 0; index < kIndexes; ++index) {
    const Point point{Point::Kind::kIndex, static_cast<std::int64_t>(index)};
    const auto reaches = [&](const Checkpoint& start) { return Reaches(catalog, start, index); };
    const auto starts = catalog.StartsFor(point);
    STELE_CHECK(starts.ok() == std::ranges::any_of(catalog.checkpoints, reaches));
    if (!starts.ok()) continue;
    STELE_CHECK(!starts->empty() && std::ranges::all_of(*starts, reaches));
    STELE_CHECK(index < kept.checkpoints.begin()->at.index || kept.StartsFor(point).ok());
  }
}

// Any names in the folder of the lineage, which may describe cycles or missing parents.
void CheckLineage(std::string_view names) {
  Lineage lineage;
  const std::vector<std::string> words = absl::StrSplit(std::string(names), ' ');
  for (const std::string& word : words) lineage.Add(kLineageFolder + word);
  std::set<std::string> families_with_production;
  for (const auto& [id, standing] : lineage.Standings()) {
    const Origin& origin = lineage.origins.at(id);
    STELE_CHECK(lineage.Ancestry(id).size() <= lineage.origins.size());
    STELE_CHECK(standing != Standing::kProduction ||
                families_with_production.insert(origin.family()).second);
    const PublishedSettings settings = NewestSettings(lineage, id);
    STELE_CHECK(settings.number == 0 || lineage.names.contains(NameOf(settings, id)));
  }
}

void Run(std::string_view bytes) {
  fuzz::Input input(bytes);
  switch (input.TakeByte() % 8) {
    case 0:
      return CheckObject(input.rest());
    case 1:
      return CheckListing(input.rest());
    case 2:
      return CheckUrl(input.rest());
    case 4:
      return CheckLineage(input.rest());
    default:
      return CheckCatalog(input);
  }
}

const fuzz::Registration kTarget("archive", Run);

}  // namespace
}  // namespace stele::archive
