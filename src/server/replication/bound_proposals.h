// This member's proposals that can become entries of one term only. It finds those that were lost
// with their leader (docs/internals/raft.md#proposals-that-are-lost-with-a-leader). Pure.
#pragma once

#include <cstdint>
#include <span>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "absl/functional/function_ref.h"
#include "src/base/invariants.h"
#include "src/raft/mutation.h"
#include "src/raft/types.h"

namespace stele::server {

// Of an encoded command; 0 if it has none.
std::uint64_t RequestIdOf(std::string_view command);

class BoundProposals {
 public:
  explicit BoundProposals(raft::Index applied, raft::Mutation mutation = raft::Mutation::kNone)
      : mutation_(mutation), last_{applied, {}} {}

  void Add(std::uint64_t request_id, raft::Term term, raft::Payload data) {
    proposals_[request_id] = {term, std::move(data)};
  }
  // A proposal for that term has come back. Returns whether it may be proposed again.
  bool TakeReturned(std::uint64_t request_id, raft::Term term);
  // Takes all committed entries in order, and returns the proposals that can never commit.
  // REQUIRES: !entries.empty()
  std::vector<raft::Payload> OnCommitted(std::span<const raft::Entry> entries);
  void KeepOnly(absl::FunctionRef<bool(std::uint64_t request_id)> is_awaited);

 private:
  struct Proposal {
    raft::Term term;
    raft::Payload data;
  };

  const raft::Mutation mutation_;
  raft::EntryId last_;
  absl::flat_hash_map<std::uint64_t, Proposal> proposals_;

  // Each proposal is bound to a term.
  void CheckInvariants() const;
  const CheckedEachStep checked_{[this] { CheckInvariants(); }};
};

}  // namespace stele::server
