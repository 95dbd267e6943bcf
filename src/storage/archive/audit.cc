#include "src/storage/archive/audit.h"

#include <cstdint>
#include <iterator>
#include <map>
#include <set>

#include "absl/strings/str_cat.h"
#include "src/base/status_macros.h"
#include "src/storage/archive/retention.h"

namespace stele::archive {
namespace {

using NamesByPrefix = std::map<std::string, std::set<std::string>>;

NamesByPrefix AuditedNames(const Catalog& catalog, std::uint64_t log_after) {
  NamesByPrefix parts;
  const auto add = [&parts](const std::string& name, std::size_t digits) {
    parts[name.substr(0, name.rfind('/') + 1 + digits)].insert(name);
  };
  for (const Checkpoint& checkpoint : catalog.checkpoints) add(NameOf(checkpoint), 0);
  for (const std::uint64_t index : catalog.authorities) add(AuthoritiesName(index), 0);
  for (const std::string& chunk : catalog.chunks) add(chunk, 1);
  for (const Segment& segment : catalog.segments) {
    if (segment.last.index > log_after) add(NameOf(segment), 0);
  }
  return parts;
}

}  // namespace

absl::Status Audit::Step(const Archive& archive, const Catalog& known) {
  if (known.checkpoints.empty()) return absl::OkStatus();
  const NamesByPrefix parts = AuditedNames(known, known.checkpoints.rbegin()->at.index);
  // Backwards, because a busy leader adds folders to the log faster than they are listed.
  const auto last = parts.lower_bound(last_prefix_);
  const auto& [prefix, expected] = *std::prev(last == parts.begin() ? parts.end() : last);
  STELE_TRY_ASSIGN(const Catalog listed, archive.List(prefix));
  last_prefix_ = prefix;
  const std::set<std::string> found = AuditedNames(listed, 0)[prefix];
  for (const std::string& name : expected) {
    if (found.contains(name)) continue;
    return absl::DataLossError(
        absl::StrCat(archive.id(), "/", name,
                     " has disappeared from the archive; look for a lifecycle rule or a clean-up "
                     "job that deletes there"));
  }
  return absl::OkStatus();
}

absl::Status DropBrokenCheckpoints(const Archive& archive, Catalog* catalog) {
  std::set<Checkpoint>& checkpoints = catalog->checkpoints;
  for (const bool is_newest : {true, false}) {
    while (!checkpoints.empty()) {
      const auto outermost = is_newest ? std::prev(checkpoints.end()) : checkpoints.begin();
      std::set<std::string> chunks;
      absl::Status status = CheckCheckpoint(archive, *catalog, *outermost, &chunks);
      if (status.ok()) break;
      if (!absl::IsDataLoss(status)) return status;
      checkpoints.erase(outermost);
    }
  }
  return absl::OkStatus();
}

}  // namespace stele::archive
