// How the archives at a URL descend from each other, and which one is production's
// (docs/internals/archive.md). It is all in the names of objects, which need no key.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "src/features/backup/archive/archive.h"

namespace stele::archive {

using Origin = stelepb::ArchiveOrigin;

enum class Standing : std::uint8_t {
  kProduction,
  kSuperseded,  // it was production's, and has a successor here or at another URL
  kCopy,
  kDisputed,  // it is one of several that may be production's, or it had two writers
};

// What an owner of release 0.7.0 or earlier said about a later archive that it did not begin.
enum class Objection : std::uint8_t {
  kOutlived,  // the owner was running when the other began
  kDisputed,  // the owner came back and found it
};

std::string NameOf(const Origin& origin);
std::string NameOf(Objection objection, const std::string& against, const std::string& by);
// Says that production has gone from archive `id` to another URL, or that another cluster has
// taken this URL over.
inline std::string DepartureName(const std::string& id) { return kLineageFolder + id + "-left"; }
// Says that two copies of a cluster have used archive `id`, and that one of them wrote or checked
// it up to this entry.
std::string SplitName(const std::string& id, std::uint64_t index);
const char* Describe(Standing standing);
// Such as "restored from 0123456789abcdef at revision 7".
std::string Describe(const Origin& origin);

struct Lineage {
  // Archives of release 0.3.0 have no origin, and get one as the first of a family.
  static absl::StatusOr<Lineage> Read(const Location& location);
  // Ignores a name that is not of this format.
  void Add(const std::string& name);

  // Oldest first.
  std::vector<Origin> Family(const std::string& family) const;
  // By ID.
  std::map<std::string, Standing> Standings() const;
  // The last entry that both writers of the archive share; none if it had only one.
  std::optional<std::uint64_t> SplitIndex(const std::string& id) const;
  // The archive, its parent, and so on. Empty if it is unknown.
  std::vector<Origin> Ancestry(const std::string& id) const;

  std::map<std::string, Origin> origins;  // by ID; they outlast their archives
  std::set<std::string> names;
  std::set<std::string> folders;  // the IDs of the archives that have objects
};

}  // namespace stele::archive
