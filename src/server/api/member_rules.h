// Which config a change of the members leads to, and what must hold before: etcd's strict checks.
// Pure.
#pragma once

#include <cstddef>
#include <cstdint>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "proto/command.pb.h"
#include "src/raft/raw_node.h"
#include "src/server/rpc/fitness.h"

namespace stele::server {

struct MemberRules {
  bool strict = true;            // --strict-reconfig-check
  std::size_t learners_max = 1;  // --max-learners
  bool has_spares = false;       // the number of voters is set, so learners are spares
};

// Clients see a voter: it is one, or becomes one as soon as it has caught up.
bool CountsAsVoter(const stelepb::MemberRecord& member);

// What a decision rests on. The tables must be those of a store that has applied `raft`'s config.
struct MemberFacts {
  std::vector<stelepb::MemberRecord> members;
  std::vector<std::uint64_t> removed;
  raft::Status raft;  // of the leader
  PeerFitness fitness = {};
};

// The config to propose, or the wire's error. `by_itself`: the leader's own promotion of a member
// that was added as a voter, or its replacement of a voter by a spare; clients may promote learners
// only. kAborted: not now.
absl::StatusOr<raft::ConfState> PlanConfChange(const MemberRules& rules, const MemberFacts& facts,
                                               const stelepb::Command& change, bool by_itself);

// A replacement of a member by itself asks whether that learner may start again without its data.
// It changes no config and makes no entry. Earlier releases refuse it, because the ID exists.
bool IsLearnerRestart(const stelepb::Command& change);
// `status` is the leader's, whose newest config counts even if it is not committed.
absl::Status CheckLearnerRestart(const raft::Status& status, std::uint64_t id);

}  // namespace stele::server
