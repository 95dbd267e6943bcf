#include "src/server/replication/bound_proposals.h"

#include <algorithm>

#include "src/raft/check.h"
#include "src/storage/state_machine/command_head.h"

namespace stele::server {

std::uint64_t RequestIdOf(std::string_view command) {
  return storage::ReadCommandHead(command).request_id;
}

bool BoundProposals::TakeReturned(std::uint64_t request_id, raft::Term term) {
  if (term == raft::Term{0}) return true;
  const auto found = proposals_.find(request_id);
  if (found == proposals_.end() || found->second.term != term) return false;
  proposals_.erase(found);
  return true;
}

std::vector<raft::Payload> BoundProposals::OnCommitted(std::span<const raft::Entry> entries) {
  const raft::EntryId before = std::exchange(last_, entries.back().id);
  const bool has_gap = entries.front().id.index != before.index.Next();
  if (has_gap && !raft::Planted(mutation_, raft::Mutation::kRepeatsPastSnapshot)) {
    proposals_.clear();
  }
  for (const raft::Entry& entry : entries) {
    if (proposals_.empty()) return {};
    if (entry.type == raft::EntryType::kNormal) proposals_.erase(RequestIdOf(entry.data.view()));
  }
  if (last_.term == before.term) return {};
  std::vector<std::uint64_t> ids;
  for (const auto& [id, proposal] : proposals_) {
    if (proposal.term < last_.term) ids.push_back(id);
  }
  std::ranges::sort(ids);
  std::vector<raft::Payload> lost;
  lost.reserve(ids.size());
  for (const std::uint64_t id : ids) {
    lost.push_back(std::move(proposals_.extract(id).mapped().data));
  }
  return lost;
}

void BoundProposals::KeepOnly(absl::FunctionRef<bool(std::uint64_t)> is_awaited) {
  absl::erase_if(proposals_, [&](const auto& each) { return !is_awaited(each.first); });
}

void BoundProposals::CheckInvariants() const {
  for (const auto& [id, proposal] : proposals_) STELE_CHECK(proposal.term != raft::Term{0});
}

}  // namespace stele::server
