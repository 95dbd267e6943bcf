// Proposes commands in order without waiting for each, and bounds those under way. For one thread,
// which may block.
#pragma once

#include <cstddef>
#include <memory>
#include <mutex>

#include "src/base/invariants.h"
#include "src/features/follow/follow_member.h"

namespace stele::server {

class ProposalWindow {
 public:
  // `member` outlives this object.
  ProposalWindow(const FollowMember* member, std::size_t commands_max);

  // These return the first failure so far.
  absl::Status Add(stelepb::FollowCommand change);
  absl::Status status() const;
  // Waits for all results.
  absl::Status Finish() const { return AwaitFewerThan(1); }

 private:
  struct Shared {
    std::mutex mutex;  // guards what follows
    std::size_t commands = 0;
    std::size_t bytes = 0;
    absl::Status status;
  };
  absl::Status AwaitFewerThan(std::size_t commands) const;

  const FollowMember& member_;
  const std::size_t commands_max_;
  const std::shared_ptr<Shared> shared_ = std::make_shared<Shared>();
  const std::shared_ptr<Wakeup> wakeup_;

  // The commands under way are within their bound, and only they have bytes.
  void CheckInvariants() const;
  const CheckedEachStep checked_{[this] { CheckInvariants(); }};
};

// Cuts changes into the pieces of one stage.
class Stager {
 public:
  // `window` outlives this object.
  Stager(ProposalWindow* window, std::uint64_t stage_id) : window_(*window), stage_id_(stage_id) {}

  // Adds a change, and may move data out of `event`. Only a snapshot's changes have a `sub`.
  absl::Status Add(mvccpb::Event* event, std::optional<std::uint32_t> sub = std::nullopt);
  absl::Status Add(const stelepb::CopiedLease& lease);
  // Stages what is left, as a piece that may be empty.
  absl::Status Flush();

  // What is not staged yet.
  stelepb::CopiedChanges& rest() { return rest_; }
  std::uint64_t stage_id() const { return stage_id_; }
  std::uint32_t pieces() const { return pieces_; }

 private:
  absl::Status Count(std::size_t bytes);

  ProposalWindow& window_;
  const std::uint64_t stage_id_;
  std::uint32_t pieces_ = 0;
  stelepb::CopiedChanges rest_;
  std::size_t rest_bytes_ = 0;

  // What is not staged is less than a piece, and its changes all have a `sub` or none has.
  void CheckInvariants() const;
  const CheckedEachStep checked_{[this] { CheckInvariants(); }};
};

}  // namespace stele::server
