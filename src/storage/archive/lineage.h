// How the archives at a URL descend from each other, and which one is production's
// (docs/internals/archive.md). It is all in the names of objects, which need no key.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "src/storage/archive/archive.h"

namespace stele::archive {

using Origin = stelepb::ArchiveOrigin;

enum class Standing : std::uint8_t {
  kProduction,
  kSuperseded,  // it was production's, and has a successor
  kCopy,
  kDisputed,  // it is one of several that may be production's
};

// What the owner of an archive says about a later one that it did not begin.
enum class Objection : std::uint8_t {
  kOutlived,  // the owner was running when the other began
  kDisputed,  // the owner came back and found it
};

std::string NameOf(const Origin& origin);
std::string NameOf(Objection objection, const std::string& against, const std::string& by);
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
  // The archive, its parent, and so on. Empty if it is unknown.
  std::vector<Origin> Ancestry(const std::string& id) const;

  std::map<std::string, Origin> origins;  // by ID; they outlast their archives
  std::set<std::string> names;
  std::set<std::string> folders;  // the IDs of the archives that have objects
};

}  // namespace stele::archive
