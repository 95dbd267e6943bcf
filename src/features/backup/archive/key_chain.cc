#include "src/features/backup/archive/key_chain.h"

#include <algorithm>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "src/base/status_macros.h"
#include "src/features/backup/archive/archive_chain.h"

namespace stele::archive {
namespace {

// The former key that archive `id` holds, if one of `known` opens it. Empty means no encryption.
absl::StatusOr<std::optional<std::string>> ReadLink(const std::vector<Location>& known,
                                                    const std::string& id) {
  for (const Location& location : known) {
    const absl::StatusOr<std::string> bytes = Archive(location, id).Read(kParentKeyName);
    if (absl::IsPermissionDenied(bytes.status())) continue;
    if (absl::IsDataLoss(bytes.status())) break;
    if (!bytes.ok()) return bytes.status();
    if (bytes->empty() || bytes->size() == location.key->bytes().size()) {
      return std::optional(*bytes);
    }
  }
  return std::nullopt;
}

// All other archives, newest first within each family, beginning with the family of `own`. After a
// restore, a link may be in an archive that is no ancestor of production's. Archives of release
// 0.3.0 share keys without being of one family.
std::vector<Origin> LinkHolders(const Lineage& lineage, const Origin& own) {
  std::vector<Origin> holders;
  for (const auto& [id, origin] : lineage.origins) {
    if (id != own.id()) holders.push_back(origin);
  }
  std::ranges::stable_sort(holders, {}, [&own](const Origin& each) {
    return std::pair(each.family() != own.family(), -each.generation());
  });
  return holders;
}

}  // namespace

absl::StatusOr<bool> FitsKey(const Archive& archive) {
  STELE_TRY_ASSIGN(const Catalog catalog, archive.List("checkpoints/"));
  std::vector<std::string> names = {kParentKeyName};
  for (const Checkpoint& each : catalog.checkpoints) names.push_back(NameOf(each));
  for (const std::string& name : names) {
    const absl::Status read = archive.Read(name).status();
    if (read.ok() || absl::IsPermissionDenied(read)) return read.ok();
    if (!absl::IsDataLoss(read)) return read;
  }
  return true;
}

absl::StatusOr<Archive> WithFittingKey(const Archive& archive) {
  if (!archive.location().key) return archive;
  absl::StatusOr<bool> fits = FitsKey(archive);
  if (!fits.ok()) return fits.status();
  if (*fits) return archive;
  STELE_TRY_ASSIGN(Lineage lineage, Lineage::Read(archive.location()));
  const Origin own = lineage.origins[archive.id()];
  std::vector<Location> known = {archive.location()};
  for (const Origin& holder : LinkHolders(lineage, own)) {
    STELE_TRY_ASSIGN(const std::optional<std::string> link, ReadLink(known, holder.id()));
    if (!link) continue;
    // Only an object under a known key can say that an earlier archive has none.
    Location former = archive.location();
    former.key.reset();
    if (!link->empty()) {
      former.key = ArchiveKey::FromBytes(*link);
      known.insert(known.begin(), former);
    } else if (holder.family() != own.family() || holder.generation() < own.generation()) {
      continue;
    }
    Archive candidate(former, archive.id());
    fits = FitsKey(candidate);
    if (!fits.ok()) return fits.status();
    if (*fits) return candidate;
  }
  return archive;
}

}  // namespace stele::archive
