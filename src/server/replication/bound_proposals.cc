#include "src/server/replication/bound_proposals.h"

#include <algorithm>

#include "google/protobuf/io/coded_stream.h"
#include "proto/command.pb.h"

namespace stele::server {

// Commands begin with it (proto/command.proto).
std::uint64_t RequestIdOf(std::string_view command) {
  google::protobuf::io::CodedInputStream input(
      reinterpret_cast<const std::uint8_t*>(command.data()), static_cast<int>(command.size()));
  constexpr std::uint32_t kTag = stelepb::Command::kRequestIdFieldNumber << 3U;
  std::uint64_t request_id = 0;
  return input.ReadTag() == kTag && input.ReadVarint64(&request_id) ? request_id : 0;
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

}  // namespace stele::server
