#include "src/server/peer/admission_desk.h"

#include <algorithm>
#include <utility>

#include "fmt/format.h"
#include "spdlog/spdlog.h"
#include "src/base/version.h"
#include "src/server/runtime/mutation.h"
#include "src/storage/member/identity.h"

namespace stele::server {
namespace {

void SetLastEntry(raft::EntryId last, stelepb::AdmissionAnswer* answer) {
  answer->set_last_term(last.term.value);
  answer->set_last_index(last.index.value);
}

}  // namespace

AdmissionDesk::AdmissionDesk(Surroundings surroundings) : around_(std::move(surroundings)) {}

absl::Status AdmissionDesk::CheckRelease(const stelepb::AdmissionQuestion& question) {
  if (question.apply_rule() >= around_.view()->finalized_rule()) return absl::OkStatus();
  const std::string cause = fmt::format(
      "member {:x} is refused: its release is older than the one that this cluster is finalized "
      "for. Upgrade it to Stele {}",
      question.member_id(), ReleaseVersion());
  const std::lock_guard lock(mutex_);
  const std::uint64_t start = question.start_id();
  if (std::exchange(refused_starts_[question.member_id()], start) != start) {
    spdlog::error("{}", cause);
  }
  return absl::FailedPreconditionError(cause);
}

void AdmissionDesk::Answer(const stelepb::AdmissionQuestion& question, Done done) {
  const std::shared_ptr<const storage::ReadView> view = around_.view();
  const std::vector<stelepb::MemberRecord> members = view->Members();
  stelepb::AdmissionAnswer answer;
  const std::uint64_t history_id = view->history_id();
  if (!LiveApart(history_id, question.history_id())) {
    answer.set_known_epoch(Remember(question, members));
  }
  answer.set_removed(std::ranges::binary_search(view->RemovedMembers(), question.member_id()));
  answer.set_history_id(history_id);
  answer.set_outdated(around_.is_outdated());
  *answer.mutable_history() = view->history();
  answer.set_applied_index(view->applied_index().value);
  answer.mutable_members()->Assign(members.begin(), members.end());
  auto shared = std::make_shared<Done>(std::move(done));
  const raft::NodeId member{question.member_id()};
  const bool asked = around_.ask_raft([member, answer, shared](const raft::RawNode& raft) mutable {
    const raft::Status status = raft.GetStatus();
    SetLastEntry(status.last_entry, &answer);
    answer.set_term(raft.term().value);
    answer.set_knows_leader(status.leader != raft::kNoNode && status.leader != member);
    if (raft.IsLeader() || !Planted(Mutation::kForgetsCommits)) {
      answer.set_acked_index(raft.AcknowledgedBy(member).value);
    }
    (*shared)(answer);
  });
  if (asked) return;
  SetLastEntry(around_.last_entry, &answer);
  answer.set_term(around_.term.value);
  (*shared)(answer);
}

std::uint64_t AdmissionDesk::Remember(const stelepb::AdmissionQuestion& question,
                                      const std::vector<stelepb::MemberRecord>& members) {
  std::uint64_t known = 0;
  for (const stelepb::MemberRecord& member : members) {
    if (member.id() == question.member_id()) known = member.boot_epoch();
  }
  const std::lock_guard lock(mutex_);
  Start& newest = newest_[question.member_id()];
  if (newest.id != question.start_id()) known = std::max(known, newest.epoch);
  if (question.epoch() > newest.epoch) newest = {question.epoch(), question.start_id()};
  return known;
}

}  // namespace stele::server
