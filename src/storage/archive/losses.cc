#include "src/storage/archive/losses.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"

namespace stele::archive {

std::vector<stelepb::ArchiveLoss> FindLosses(const Interval& wanted,
                                             const std::vector<Interval>& restorable,
                                             std::int64_t since_ms) {
  std::vector<stelepb::ArchiveLoss> losses;
  std::int64_t next = wanted.first.revision;
  const auto lose_up_to = [&](std::int64_t revision, std::int64_t time_ms) {
    const std::int64_t last = std::min(revision, wanted.last.revision);
    if (last < next || time_ms <= since_ms) return;
    losses.emplace_back().set_first_revision(next);
    losses.back().set_last_revision(last);
  };
  for (const Interval& interval : restorable) {
    lose_up_to(interval.first.revision - 1, interval.first.time_ms);
    next = interval.last.revision + 1;
  }
  lose_up_to(wanted.last.revision, wanted.last.time_ms);
  return losses;
}

std::string LossProblem(const stelepb::BackupConfig& config, const stelepb::ArchiveProof& proof) {
  std::vector<std::string> ranges;
  for (const stelepb::ArchiveLoss& loss : proof.losses()) {
    if (std::ranges::contains(config.accepted_losses(), loss.first_revision())) continue;
    ranges.push_back(absl::StrCat(loss.first_revision(), " to ", loss.last_revision(),
                                  " of archive ", loss.archive_id()));
  }
  if (ranges.empty()) return "";
  return absl::StrCat("the newest state can be restored, but not revisions ",
                      absl::StrJoin(ranges, ", "),
                      "; check the storage, unless a leader failed just after members had joined. "
                      "Then run `stele backup enable URL --accept-loss`");
}

}  // namespace stele::archive
