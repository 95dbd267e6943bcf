#include "src/server/replication/log_retention.h"

#include <algorithm>
#include <limits>
#include <vector>

#include "spdlog/spdlog.h"
#include "src/raft/check.h"

namespace stele::server {

void LogRetention::OnSnapshotSent(raft::NodeId peer, raft::Index last) {
  holds_[peer] = {.last = last, .until = absl::InfiniteDuration()};
}

void LogRetention::OnSnapshotEnded(raft::NodeId peer, bool installed) {
  const auto hold = holds_.find(peer);
  if (hold == holds_.end()) return;
  hold->second.installed = true;
  hold->second.until = clock_->Now() + options_.snapshot_hold_max;
  if (!installed) holds_.erase(hold);
}

raft::Index LogRetention::ReleaseTo(raft::Index durable) {
  return HeldForArchive(HeldBack(CatchUpStart(durable, options_.catch_up_bytes)));
}

raft::Index LogRetention::ReleaseForRoom(raft::Index durable, std::uint64_t bytes_max) {
  return HeldBack(CatchUpStart(durable, std::min(options_.catch_up_bytes, bytes_max)));
}

// The last entry that slow followers need not be given as an entry.
raft::Index LogRetention::CatchUpStart(raft::Index durable, std::uint64_t bytes_kept) const {
  const raft::Index first = log_->first_index();
  const std::uint64_t entries_kept = options_.catch_up_entries;
  const raft::Index from{
      std::max(first.value, durable.value > entries_kept ? durable.value - entries_kept + 1 : 1)};
  if (from > durable) return durable;
  std::vector<raft::Entry> entries;
  const raft::LogReadStatus status =
      log_->Entries(from, durable.Next(), std::numeric_limits<std::uint64_t>::max(), &entries);
  STELE_CHECK(status == raft::LogReadStatus::kOk);
  std::uint64_t bytes = 0;
  const auto newest_too_many =
      std::find_if(entries.crbegin(), entries.crend(), [&](const raft::Entry& entry) {
        bytes += entry.data.size();
        return bytes > bytes_kept;
      });
  if (newest_too_many != entries.crend()) return newest_too_many->id.index;
  return from.Previous();
}

raft::Index LogRetention::HeldBack(raft::Index release_to) {
  if (holds_.empty()) return release_to;
  const raft::Status status = node_->GetStatus();
  for (const raft::Status::Peer& peer : status.peers) {
    const auto hold = holds_.find(peer.id);
    if (hold != holds_.end()) hold->second.last = std::max(hold->second.last, peer.match_index);
  }
  std::erase_if(holds_, [&](const auto& each) {
    return IsOver(each.first, each.second, status.role, release_to);
  });
  for (const auto& [peer, hold] : holds_) release_to = std::min(release_to, hold.last);
  return std::max(release_to, log_->first_index().Previous());
}

raft::Index LogRetention::HeldForArchive(raft::Index release_to) const {
  constexpr std::uint64_t kEntryOverheadBytes = 128;
  const raft::Index last = archive_hold_.last;
  if (last >= release_to || last.Next() < log_->first_index()) return release_to;
  const std::uint64_t bytes =
      log_->DataBytes(last, release_to) + (release_to.value - last.value) * kEntryOverheadBytes;
  return bytes <= archive_hold_.bytes_max ? last : release_to;
}

bool LogRetention::IsOver(raft::NodeId peer, const Hold& hold, raft::Role role,
                          raft::Index release_to) {
  if (role != raft::Role::kLeader || clock_->Now() >= hold.until) return true;
  if (hold.installed && hold.last >= release_to) {
    hold_bytes_.erase(peer);
    return true;
  }
  // Without these entries it will need another snapshot, and would for ever.
  std::uint64_t& bytes_max =
      hold_bytes_.try_emplace(peer, options_.snapshot_hold_bytes).first->second;
  if (log_->DataBytes(hold.last, release_to) <= bytes_max) return false;
  spdlog::warn("member {:x} will need another snapshot: {} bytes were written during this one",
               peer.value, bytes_max);
  bytes_max = std::min(2 * bytes_max, options_.snapshot_hold_bytes_last);
  return true;
}

void LogRetention::CheckInvariants() const {
  for (const auto& [peer, hold] : holds_) {
    STELE_CHECK(hold.installed == (hold.until != absl::InfiniteDuration()));
  }
  for (const auto& [peer, bytes] : hold_bytes_) {
    STELE_CHECK(bytes <= std::max(options_.snapshot_hold_bytes, options_.snapshot_hold_bytes_last));
  }
}

}  // namespace stele::server
