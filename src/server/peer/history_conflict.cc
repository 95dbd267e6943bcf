#include "src/server/peer/history_conflict.h"

#include <algorithm>
#include <cstddef>

#include "fmt/format.h"

namespace stele::server {
namespace {

// A refused member reconnects ten times a second while it runs.
constexpr absl::Duration kStillRunsWithin = absl::Seconds(3);

// A repair gives a member a new id, so its peer URLs identify it too.
bool TakesPlaceOf(const HistoryConflict& conflict, const stelepb::MemberRecord& member) {
  return conflict.peer.value == member.id() ||
         std::ranges::find_first_of(conflict.peer_urls, member.peer_urls()) !=
             conflict.peer_urls.end();
}

}  // namespace

ConflictAction ChooseAction(const ConflictFacts& facts,
                            const std::vector<HistoryConflict>& conflicts, absl::Duration now) {
  std::vector<HistoryConflict> running = conflicts;
  std::erase_if(running, [now](const HistoryConflict& conflict) {
    return !conflict.is_accident || now - conflict.seen_at > kStillRunsWithin;
  });
  if (facts.bootstrapped_alone) {
    const bool has_quorum = std::ranges::any_of(running, [](const HistoryConflict& conflict) {
      return conflict.same_cluster_id && conflict.has_leader;
    });
    return has_quorum ? ConflictAction::kRejoin : ConflictAction::kContinue;
  }
  if (facts.has_leader || running.empty()) return ConflictAction::kContinue;
  std::size_t voters = 0;
  std::size_t lost = 0;
  for (const stelepb::MemberRecord& member : facts.members) {
    if (member.is_learner()) continue;
    ++voters;
    const auto takes_its_place = [&](const auto& each) { return TakesPlaceOf(each, member); };
    if (member.id() != facts.self.value && std::ranges::any_of(running, takes_its_place)) ++lost;
  }
  return 2 * (voters - lost) > voters ? ConflictAction::kContinue : ConflictAction::kExit;
}

std::string DescribeConflicts(const OwnSide& own, const std::vector<HistoryConflict>& conflicts) {
  std::string text = fmt::format("history conflict: this member is at revision {}", own.revision);
  if (own.unapplied_entries > 0) {
    text += fmt::format(" (up to {} with the end of its WAL)",
                        own.revision + static_cast<std::int64_t>(own.unapplied_entries));
  }
  for (const HistoryConflict& conflict : conflicts) {
    text += fmt::format(", member {:x} ", conflict.peer.value);
    if (!conflict.peer_urls.empty()) text += fmt::format("({}) ", conflict.peer_urls.front());
    text += conflict.revision > 0 ? fmt::format("at revision {}", conflict.revision)
                                  : std::string("at an unknown revision");
    text += " of another history";
  }
  return text + (own.restored
                     ? ". One side was restored from the same backup at another time, or lost "
                       "its data or was put back to an older copy"
                     : ". One side lost its data and bootstrapped again, or was put back to "
                       "an older copy");
}

}  // namespace stele::server
