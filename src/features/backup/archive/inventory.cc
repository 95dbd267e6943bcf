#include "src/features/backup/archive/inventory.h"

#include <algorithm>
#include <set>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "src/base/status_macros.h"
#include "src/base/text/printable.h"
#include "src/features/backup/archive/key_chain.h"
#include "src/features/backup/archive/succession.h"
#include "src/features/backup/archive/time_search.h"

namespace stele::archive {
namespace {

// A copy that has run so much longer than production may have taken its place.
constexpr std::int64_t kCopyLeadMaxMs = std::int64_t{3600} * 1000;

std::string DescribeChoices(const Inventory& inventory) {
  std::string text;
  for (const auto& [id, standing] : inventory.lineage.Standings()) {
    if (!inventory.IsRestorable(id)) continue;
    const Catalog& catalog = inventory.catalogs.at(id);
    const std::vector<Interval> intervals = catalog.Intervals();
    absl::StrAppend(&text, "\n  ", id, "  ", Describe(intervals.front().first), " to ",
                    Describe(intervals.back().last));
    const auto manifest = Archive(inventory.location, id).Get(*catalog.checkpoints.rbegin());
    if (manifest.ok()) {
      absl::StrAppend(&text, "  ", text::Printable(absl::StrJoin(manifest->members(), ",")));
    }
    absl::StrAppend(&text, "  ", Describe(standing), ", ",
                    Describe(inventory.lineage.origins.at(id)));
    if (const std::optional<std::uint64_t> shared = inventory.lineage.SplitIndex(id)) {
      absl::StrAppend(&text, "; two copies of the cluster wrote it after index:", *shared);
    }
  }
  return text;
}

// Release 0.3.0 recorded no origins, so only the operator can say that its archives are obsolete.
// One that has grown since then belongs to a running cluster.
void SupersedeUnowned(Inventory* inventory) {
  Lineage& lineage = inventory->lineage;
  std::map<std::string, std::int64_t> taken_ms;  // by family
  for (const auto& [id, origin] : lineage.origins) {
    if (origin.cause() != Origin::TAKEN_OVER) continue;
    taken_ms[origin.family()] = std::max(taken_ms[origin.family()], origin.time_ms());
  }
  if (taken_ms.size() != 1) return;
  for (const auto& [id, catalog] : inventory->catalogs) {
    Origin& origin = lineage.origins.at(id);
    if (origin.owner() == 0 && lineage.Family(origin.family()).size() == 1 &&
        catalog.Newest().time_ms < taken_ms.begin()->second) {
      origin.set_family(taken_ms.begin()->first);
      origin.set_generation(kUnrelatedGeneration);
    }
  }
}

// A pruned archive keeps its link of the key chain.
void HidePruned(Inventory* inventory) {
  for (const auto& [id, standing] : inventory->lineage.Standings()) {
    const auto found = inventory->catalogs.find(id);
    if (found == inventory->catalogs.end() || standing == Standing::kProduction) continue;
    const Catalog& catalog = found->second;
    if (catalog.checkpoints.empty() && catalog.segments.empty() && catalog.chunks.empty() &&
        catalog.authorities.empty() && catalog.quiet.empty()) {
      inventory->catalogs.erase(found);
      inventory->lineage.folders.erase(id);
    }
  }
}

}  // namespace

absl::StatusOr<Inventory> Inventory::Read(const Location& location) {
  STELE_TRY_ASSIGN(Lineage lineage, Lineage::Read(location));
  Inventory inventory{location, std::move(lineage), {}};
  for (const std::string& id : inventory.lineage.folders) {
    STELE_TRY_ASSIGN(inventory.catalogs[id], Archive(location, id).List());
  }
  SupersedeUnowned(&inventory);
  HidePruned(&inventory);
  return inventory;
}

bool Inventory::IsRestorable(const std::string& id) const {
  return catalogs.contains(id) && !catalogs.at(id).checkpoints.empty();
}

std::vector<std::string> Inventory::Candidates(const std::string& family) const {
  const std::map<std::string, Standing> standings = lineage.Standings();
  std::vector<Origin> members = lineage.Family(family);
  std::erase_if(members, [this](const Origin& each) { return !IsRestorable(each.id()); });
  std::vector<std::string> ids;
  for (const Origin& each : members) {
    const Standing standing = standings.at(each.id());
    if (standing == Standing::kProduction || standing == Standing::kDisputed) {
      ids.push_back(each.id());
    }
  }
  // Production's first checkpoint is not complete, or its folder was removed.
  for (auto each = members.rbegin(); each != members.rend() && ids.empty(); ++each) {
    if (standings.at(each->id()) == Standing::kSuperseded &&
        each->generation() != kUnrelatedGeneration) {
      ids.push_back(each->id());
    }
  }
  if (ids.size() != 1) return ids;
  // Clocks never choose an archive, but may raise a doubt. An owner of release 0.3.0 cannot object.
  const auto end_ms = [this](const std::string& id) {
    const std::vector<Position> marks = TimeMarks(catalogs.at(id));
    return marks.empty() ? 0 : marks.back().time_ms;
  };
  const std::int64_t chosen_ms = end_ms(ids.front());
  const bool is_declared = lineage.origins.at(ids.front()).cause() == Origin::TAKEN_OVER;
  for (const Origin& each : members) {
    const bool may_run = is_declared || standings.at(each.id()) == Standing::kCopy;
    if (end_ms(each.id()) - chosen_ms > (may_run ? kCopyLeadMaxMs : 0)) ids.push_back(each.id());
  }
  return ids;
}

absl::StatusOr<ChosenArchive> Inventory::Choose(const std::string& id) const {
  std::set<std::string> families;
  for (const auto& [each, origin] : lineage.origins) {
    if (IsRestorable(each)) families.insert(origin.family());
  }
  if (families.empty()) {
    return absl::NotFoundError(
        "found no archive with a complete checkpoint; give the URL with which the backup was "
        "enabled");
  }
  std::erase_if(families, [this](const std::string& family) {
    const std::vector<std::string> last = Candidates(family);
    return !last.empty() && std::ranges::all_of(last, [this](const std::string& each) {
      return lineage.names.contains(DepartureName(each));
    });
  });
  std::vector<std::string> ids = {id};
  if (id.empty() && families.size() == 1) ids = Candidates(*families.begin());
  if (ids.size() == 1 && IsRestorable(ids[0]) && !(id.empty() && lineage.SplitIndex(ids[0]))) {
    absl::StatusOr<Archive> archive = Archive(location, ids[0]);
    if (!id.empty()) archive = WithFittingKey(*archive);
    if (!archive.ok()) return archive.status();
    return ChosenArchive{*std::move(archive), catalogs.at(ids[0])};
  }
  std::string reason = families.empty()
                           ? "the backup has moved to another URL, which has newer data"
                           : "several clusters have used the URL";
  if (!id.empty()) reason = "the URL has no archive " + text::Printable(id);
  return absl::FailedPreconditionError(
      absl::StrCat(reason, "; choose an archive with --archive-id:", DescribeChoices(*this)));
}

std::int64_t Inventory::NewestRevision() const {
  std::int64_t newest = 0;
  for (const auto& [id, origin] : lineage.origins) newest = std::max(newest, origin.revision());
  for (const auto& [id, catalog] : catalogs) newest = std::max(newest, catalog.Newest().revision);
  return newest;
}

}  // namespace stele::archive
