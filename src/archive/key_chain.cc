#include "src/archive/key_chain.h"

#include <optional>
#include <string>
#include <vector>

#include "src/archive/line.h"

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

}  // namespace

absl::StatusOr<bool> FitsKey(const Archive& archive) {
  const absl::StatusOr<Catalog> catalog = archive.List("checkpoints/");
  if (!catalog.ok()) return catalog.status();
  std::vector<std::string> names = {kParentKeyName};
  for (const Checkpoint& each : catalog->checkpoints) names.push_back(NameOf(each));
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
  absl::StatusOr<Lineage> lineage = Lineage::Read(archive.location());
  if (!lineage.ok()) return lineage.status();
  // After a restore, the link may be in an archive that is no ancestor of production's.
  const std::vector<Origin> family = lineage->Family(lineage->origins[archive.id()].family());
  std::vector<Location> known = {archive.location()};
  for (auto later = family.rbegin(); later != family.rend() && later->id() != archive.id();
       ++later) {
    const absl::StatusOr<std::optional<std::string>> link = ReadLink(known, later->id());
    if (!link.ok()) return link.status();
    if (!*link) continue;
    // Only an object under a known key can say that an earlier archive has none.
    Location former{archive.location().storage, std::nullopt};
    if (!(*link)->empty()) {
      former.key = ArchiveKey::FromBytes(**link);
      known.insert(known.begin(), former);
    }
    Archive candidate(former, archive.id());
    fits = FitsKey(candidate);
    if (!fits.ok()) return fits.status();
    if (*fits) return candidate;
  }
  return archive;
}

}  // namespace stele::archive
