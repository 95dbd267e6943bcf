#include "src/features/follow/proposal_window.h"

#include <utility>

#include "src/base/status_macros.h"
#include "src/raft/check.h"
#include "src/server/rpc/errors.h"

namespace stele::server {
namespace {

constexpr std::size_t kWindowBytesMax = std::size_t{8} << 20U;
constexpr std::size_t kPieceBytes = std::size_t{512} << 10U;

}  // namespace

ProposalWindow::ProposalWindow(const FollowMember* member, std::size_t commands_max)
    : member_(*member), commands_max_(commands_max), wakeup_(member->replica.host->MakeWakeup()) {}

absl::Status ProposalWindow::Add(stelepb::FollowCommand change) {
  STELE_TRY(AwaitFewerThan(commands_max_));
  stelepb::Command command;
  *command.mutable_follow() = std::move(change);
  command.mutable_caller()->set_server(true);
  const std::size_t bytes = command.ByteSizeLong();
  {
    const std::lock_guard lock(shared_->mutex);
    ++shared_->commands;
    shared_->bytes += bytes;
  }
  member_.replica.proposer->Propose(
      &command, [shared = shared_, wakeup = wakeup_, bytes](const storage::CommandResult& result) {
        {
          const std::lock_guard lock(shared->mutex);
          STELE_CHECK(shared->commands > 0 && shared->bytes >= bytes);
          --shared->commands;
          shared->bytes -= bytes;
          shared->status.Update(result.status);
        }
        wakeup->Notify();
      });
  return status();
}

absl::Status ProposalWindow::status() const {
  const std::lock_guard lock(shared_->mutex);
  return shared_->status;
}

absl::Status ProposalWindow::AwaitFewerThan(std::size_t commands) const {
  for (; !*member_.is_stopping; wakeup_->Wait(absl::Milliseconds(100))) {
    const std::lock_guard lock(shared_->mutex);
    if (shared_->commands < commands && shared_->bytes < kWindowBytesMax) return shared_->status;
  }
  return StoppedError();
}

absl::Status Stager::Add(mvccpb::Event* event, std::optional<std::uint32_t> sub) {
  if (sub) rest_.add_subs(*sub);
  mvccpb::Event* const added = rest_.add_events();
  added->Swap(event);
  return Count(added->ByteSizeLong());
}

absl::Status Stager::Add(const stelepb::CopiedLease& lease) {
  *rest_.add_leases() = lease;
  return Count(lease.ByteSizeLong());
}

absl::Status Stager::Count(std::size_t bytes) {
  rest_bytes_ += bytes;
  return rest_bytes_ < kPieceBytes ? absl::OkStatus() : Flush();
}

absl::Status Stager::Flush() {
  stelepb::FollowCommand command;
  command.mutable_stage()->set_stage_id(stage_id_);
  command.mutable_stage()->set_number(pieces_++);
  command.mutable_stage()->set_changes(std::exchange(rest_, {}).SerializeAsString());
  rest_bytes_ = 0;
  return window_.Add(std::move(command));
}

void ProposalWindow::CheckInvariants() const {
  const std::lock_guard lock(shared_->mutex);
  STELE_CHECK(shared_->commands <= commands_max_);
  STELE_CHECK_IMPLIES(shared_->commands == 0, shared_->bytes == 0);
}

void Stager::CheckInvariants() const {
  STELE_CHECK(rest_bytes_ < kPieceBytes);
  STELE_CHECK(rest_.subs().empty() || rest_.subs_size() == rest_.events_size());
}

}  // namespace stele::server
