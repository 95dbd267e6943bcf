#include "src/features/backup/archive/checker.h"

#include <algorithm>
#include <map>
#include <utility>

#include "src/base/status_macros.h"
#include "src/features/backup/archive/key_chain.h"
#include "src/features/backup/archive/retention.h"
#include "src/raft/check.h"

namespace stele::archive {
namespace {

// So that a routine check reads at most 16,384 older objects.
constexpr std::int64_t kRequestCostBytes = std::int64_t{64} << 10U;

// Where the archive's promise begins now. Its owner raises that before it removes an object. An
// archive without a promise begins with its oldest checkpoint.
absl::StatusOr<std::int64_t> FirstPromised(const Archive& archive, std::int64_t recorded) {
  STELE_TRY_ASSIGN(const Catalog promises, archive.List(kPromiseFolder));
  const std::int64_t first = std::max(recorded, promises.Promised().first_revision);
  if (first > 0) return first;
  STELE_TRY_ASSIGN(const Catalog catalog, archive.List("checkpoints/"));
  return catalog.checkpoints.empty() ? INT64_MAX : catalog.checkpoints.begin()->at.revision;
}

class Checker {
 public:
  explicit Checker(const CheckRequest& request) : request_(request) {}

  absl::StatusOr<CheckResult> Run(const Archive& archive) {
    const stelepb::BackupProgress& record = request_.record;
    STELE_TRY_ASSIGN(const Lineage lineage, Lineage::Read(archive.location()));
    STELE_TRY_ASSIGN(Catalog catalog, archive.List());
    const std::uint64_t end_index = std::max(record.index(), catalog.Newest().index);
    // Segments after a gap are promised only once the checkpoint before them is complete.
    const std::vector<Interval> listed = catalog.Intervals();
    last_promised_ = {std::max({record.newest_revision(), catalog.Promised().last.revision,
                                listed.empty() ? 0 : listed.back().last.revision})};
    for (const std::string& name : record.damaged()) catalog.Remove(name);
    result_.readable.push_back({archive, std::move(catalog)});
    STELE_TRY(AddAncestors(lineage));
    STELE_TRY(request_.read_bytes > 0 ? ReadObjects() : DropKnownDamage());
    STELE_TRY(FindLosses());
    result_.losses = Without(std::move(result_.losses), AcceptedLosses(lineage));
    const std::vector<Interval> intervals = result_.readable.front().catalog.Intervals();
    result_.reaches_end = !intervals.empty() && intervals.back().last.index >= end_index;
    return std::move(result_);
  }

 private:
  absl::Status AddAncestors(const Lineage& lineage) {
    const Archive own = result_.readable.front().archive;
    for (const Origin& child : lineage.Ancestry(own.id())) {
      if (child.parent().empty() || child.time_ms() <= request_.since_ms) break;
      STELE_TRY_ASSIGN(ChosenArchive parent, OpenParent(own.location(), child));
      STELE_TRY_ASSIGN(const bool fits, FitsKey(parent.archive));
      if (!fits) continue;  // it needs a key that only the operator has
      std::erase_if(parent.catalog.segments, [&child](const Segment& each) {
        return each.first_index > child.fork_index();
      });
      result_.readable.push_back(std::move(parent));
      last_promised_.push_back(child.fork_revision());
    }
    return absl::OkStatus();
  }

  absl::Status DropKnownDamage() {
    for (ChosenArchive& part : result_.readable) {
      const std::string folder = part.archive.id() + "/";
      for (const std::string& path : request_.record.proof().damaged_earlier()) {
        if (path.starts_with(folder)) part.catalog.Remove(path.substr(folder.size()));
      }
    }
    return absl::OkStatus();
  }

  absl::StatusOr<std::map<std::string, ChosenArchive*>> OlderObjects() {
    std::map<std::string, ChosenArchive*> objects;  // by path
    for (ChosenArchive& part : result_.readable) {
      for (const std::string& name : part.catalog.Names()) {
        objects[part.archive.id() + "/" + name] = &part;
      }
    }
    const auto& [archive, catalog] = result_.readable.front();
    if (catalog.checkpoints.empty()) return objects;
    const Checkpoint& newest = *catalog.checkpoints.rbegin();
    std::set<std::string> needed = {NameOf(newest)};
    const absl::Status whole = CheckCheckpoint(archive, catalog, newest, &needed);
    if (!whole.ok() && !absl::IsDataLoss(whole)) return whole;
    for (const Segment& segment : catalog.segments) {
      if (segment.last.index > newest.at.index) needed.insert(NameOf(segment));
    }
    for (const std::string& name : needed) objects.erase(archive.id() + "/" + name);
    return objects;
  }

  absl::Status ReadObjects() {
    STELE_TRY_ASSIGN(auto objects, OlderObjects());
    // Earlier damage is read each time, because the operator may have put the objects back.
    std::vector<std::string> first = request_.reads_first;
    const stelepb::ArchiveProof& last = request_.record.proof();
    first.insert(first.end(), last.damaged_earlier().begin(), last.damaged_earlier().end());
    for (const std::string& path : first) {
      if (const auto found = objects.extract(path)) STELE_TRY(Read(path, *found.mapped()));
    }
    auto next = objects.upper_bound(last.cursor());
    for (bytes_ = 0; next != objects.end() && bytes_ < request_.read_bytes; ++next) {
      STELE_TRY(Read(next->first, *next->second));
    }
    if (next != objects.end()) result_.cursor = std::prev(next)->first;
    return absl::OkStatus();
  }

  absl::Status Read(const std::string& path, ChosenArchive& part) {
    const std::string name = path.substr(part.archive.id().size() + 1);
    const absl::StatusOr<std::int64_t> size = TestObject(part.archive, name, request_.progress);
    bytes_ += std::max(size.value_or(0), kRequestCostBytes);
    if (!absl::IsDataLoss(size.status())) return size.status();
    part.catalog.Remove(name);
    result_.damaged.push_back(path);
    return absl::OkStatus();
  }

  absl::Status FindLosses() {
    STELE_CHECK(last_promised_.size() == result_.readable.size());
    for (std::size_t i = 0; i < result_.readable.size(); ++i) {
      auto& [archive, catalog] = result_.readable[i];
      STELE_TRY(DropBrokenCheckpoints(archive, &catalog));
      const std::int64_t recorded = i == 0 ? request_.record.promised_revision() : 0;
      STELE_TRY_ASSIGN(const std::int64_t first, FirstPromised(archive, recorded));
      if (first > last_promised_[i]) continue;
      std::vector<Loss> restorable;
      for (const Interval& each : catalog.Intervals()) {
        restorable.push_back(MakeLoss(archive.id(), each.first.revision, each.last.revision));
      }
      result_.losses.append_range(
          Without({MakeLoss(archive.id(), first, last_promised_[i])}, restorable));
    }
    return absl::OkStatus();
  }

  const CheckRequest& request_;
  CheckResult result_;
  std::vector<std::int64_t> last_promised_;  // the revision, for each of result_.readable
  std::int64_t bytes_ = 0;
};

}  // namespace

absl::StatusOr<CheckResult> CheckArchive(const Archive& archive, const CheckRequest& request) {
  return Checker(request).Run(archive);
}

absl::StatusOr<std::int64_t> TestObject(const Archive& archive, const std::string& name,
                                        const ReplayOptions::Progress& progress) {
  for (bool is_repeated = false;; is_repeated = true) {
    STELE_TRY(progress("reading older objects", 0, 0));
    const absl::StatusOr<std::string> bytes = archive.Read(name);
    if (bytes.ok()) return std::ssize(*bytes);
    if (!absl::IsDataLoss(bytes.status())) return bytes.status();
    // While a mount is away, everything seems to be missing.
    const auto marker = ReadMarker(archive.location().storage.get(), /*creates=*/false);
    if (!marker.ok()) return absl::UnavailableError(marker.status().message());
    if (is_repeated) return bytes.status();
  }
}

absl::Status DropBrokenCheckpoints(const Archive& archive, Catalog* catalog) {
  std::set<Checkpoint>& checkpoints = catalog->checkpoints;
  for (std::size_t before = 0; !checkpoints.empty() && before != checkpoints.size();) {
    before = checkpoints.size();
    std::set<Checkpoint> ends = {*checkpoints.rbegin()};
    for (const Interval& each : catalog->Intervals()) {
      ends.insert({each.first, each.compact_revision});
    }
    for (const Checkpoint& checkpoint : ends) {
      std::set<std::string> chunks;
      absl::Status status = CheckCheckpoint(archive, *catalog, checkpoint, &chunks);
      if (!status.ok() && !absl::IsDataLoss(status)) return status;
      if (!status.ok()) checkpoints.erase(checkpoint);
    }
  }
  return absl::OkStatus();
}

}  // namespace stele::archive
