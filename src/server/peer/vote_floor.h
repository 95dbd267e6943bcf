// Keeps a member that was admitted with an older copy of its data from breaking the promises that
// it has forgotten (docs/internals/repair_safety.md). Pure.
#pragma once

#include <tuple>
#include <variant>

#include "src/raft/message.h"

namespace stele::server {

// Raft's "less up-to-date".
inline bool IsBehind(raft::EntryId one, raft::EntryId other) {
  return std::tie(one.term, one.index) < std::tie(other.term, other.index);
}

// The newest that any voter had at the admission.
struct VoteFloor {
  raft::Term term;
  raft::EntryId last;

  // Whether the member may receive `message`. It votes only in later terms and for logs that reach
  // `last`, also for its own, which ends at `own_last`. It follows no leader of an earlier term.
  bool Lets(const raft::Message& message, raft::EntryId own_last) const {
    if (const auto* request = std::get_if<raft::RequestVote>(&message.body)) {
      return !IsBehind(request->last_entry, last) && (request->pre_vote || message.term > term);
    }
    if (const auto* response = std::get_if<raft::VoteResponse>(&message.body)) {
      return !response->granted ||
             (!IsBehind(own_last, last) && (response->pre_vote || message.term > term));
    }
    return message.term >= term || std::holds_alternative<raft::ForwardedProposal>(message.body);
  }
};

}  // namespace stele::server
