#include "src/features/follow/copier.h"

#include <algorithm>
#include <set>
#include <string>
#include <utility>

#include "absl/container/flat_hash_set.h"
#include "absl/hash/hash.h"
#include "fmt/format.h"
#include "spdlog/spdlog.h"
#include "src/base/status_macros.h"
#include "src/features/follow/proposal_window.h"
#include "src/features/follow/source_users.h"

namespace stele::server {
namespace {

constexpr std::size_t kPiecesAtOnce = 4;
constexpr std::int64_t kScanKeys = 10'000;
constexpr std::size_t kScanBytes = std::size_t{1} << 20U;

std::size_t FingerprintOf(const mvccpb::KeyValue& kv) {
  return absl::HashOf(kv.key(), kv.mod_revision(), kv.create_revision(), kv.version());
}

// Stages what a snapshot has beyond the revision of `old`. The deletions that the source has
// compacted are found by comparing the keys, and dated in the first revision after `old`.
class SnapshotDifference {
 public:
  // Both outlive this object.
  SnapshotDifference(const storage::ReadView* old, Stager* stager)
      : old_(*old), stager_(*stager), is_compared_(old->follow().copy().is_missing()) {}

  absl::Status Add(storage::Revision revision, mvccpb::Event* event) {
    const std::int64_t first_new = old_.current_revision() + 1;
    if (!is_compared_ && revision.main < first_new) {
      if (event->type() == mvccpb::Event::PUT) kept_.insert(FingerprintOf(event->kv()));
      return absl::OkStatus();
    }
    if (!is_compared_ && revision.main == first_new) {
      changed_first_.insert(event->kv().key());
      next_sub_ = revision.sub + 1;
    }
    if (revision.main > first_new) STELE_TRY(Compare());
    return stager_.Add(event, revision.sub);
  }

  absl::Status Compare() {
    if (std::exchange(is_compared_, true)) return absl::OkStatus();
    etcdserverpb::RangeRequest request;
    request.set_key(std::string(1, '\0'));
    request.set_range_end(std::string(1, '\0'));
    request.set_keys_only(true);
    for (bool more = true; more;) {
      etcdserverpb::RangeResponse page;
      more = false;
      absl::Status status = old_.RangePage(request, kScanKeys, kScanBytes, &page, &more);
      for (const mvccpb::KeyValue& kv : page.kvs()) {
        request.set_key(kv.key() + '\0');
        if (kept_.erase(FingerprintOf(kv)) > 0 || changed_first_.contains(kv.key())) continue;
        mvccpb::Event deletion;
        deletion.set_type(mvccpb::Event::DELETE);
        deletion.mutable_kv()->set_key(kv.key());
        deletion.mutable_kv()->set_mod_revision(old_.current_revision() + 1);
        if (status.ok()) status = stager_.Add(&deletion, next_sub_++);
      }
      if (!status.ok()) return status;
    }
    return absl::OkStatus();
  }

  // After Compare: versions that the snapshot dates within the old copy, which lacks them.
  std::size_t foreign_versions() const { return kept_.size(); }

 private:
  const storage::ReadView& old_;
  Stager& stager_;
  bool is_compared_;
  absl::flat_hash_set<std::size_t> kept_;
  std::set<std::string> changed_first_;
  std::uint32_t next_sub_ = 0;
};

absl::Status StageCopy(const FollowMember& member, const storage::ReadView& old,
                       const SourceCopy& copy, const CopyHead& head) {
  ProposalWindow window(&member, kPiecesAtOnce);
  Stager stager(&window, member.replica.host->RandomId());
  for (const stelepb::CopiedLease& lease : head.leases) STELE_TRY(stager.Add(lease));
  SnapshotDifference difference(&old, &stager);
  std::uint64_t bytes = 0;
  const auto last = copy.ForEachChange([&](storage::Revision revision, mvccpb::Event* event) {
    bytes += event->ByteSizeLong();
    member.board->SetActivity("replicating the snapshot", bytes, head.bytes);
    return member.Leads() ? difference.Add(revision, event)
                          : absl::CancelledError("not the leader");
  });
  STELE_TRY(last.status());
  STELE_TRY(difference.Compare());
  STELE_TRY(stager.Flush());
  STELE_TRY(window.Finish());
  if (difference.foreign_versions() > 0) {
    return member.Halt(old.follow().plan(),
                       fmt::format("the source's history up to revision {} is not the one that was "
                                   "copied; it has probably been restored from a backup",
                                   old.current_revision()));
  }
  absl::Status status = member.Amend([&copy](stelepb::FollowPlan* plan) {
    plan->set_blank_revision(copy.blank_revision());
    return true;
  });
  if (!status.ok()) return status;
  stelepb::FollowCommand command;
  stelepb::CopyLoad& load = *command.mutable_load();
  load.set_stage_id(stager.stage_id());
  load.set_pieces(stager.pieces());
  load.set_from_revision(old.current_revision());
  load.set_revision(std::max(*last, head.compact_revision));
  load.set_compact_revision(head.compact_revision);
  return member.Propose(std::move(command));
}

}  // namespace

absl::Status StageSnapshot(const FollowMember& member, const storage::ReadView& old,
                           const SourceCopy& copy, const CopyHead& head) {
  if (old.follow().copy().is_missing()) {
    STELE_TRY(TakeUsers(member, old, head.users));
  } else if (!head.is_compaction_finished) {
    // Versions that are about to be removed would look like those of another history.
    return absl::UnavailableError("the source has not finished its compaction");
  }
  absl::Status status = StageCopy(member, old, copy, head);
  member.board->SetActivity("");
  return status;
}

absl::Status DrainCopy(const FollowMember& member) {
  const stelepb::CopyState copy = member.View()->follow().copy();
  if (!copy.has_load()) return absl::OkStatus();
  ProposalWindow window(&member, kPiecesAtOnce);
  absl::Status status;
  for (auto number = copy.drained_pieces(); status.ok() && number < copy.staged_pieces();
       ++number) {
    member.board->SetActivity("loading the snapshot", number, copy.staged_pieces());
    stelepb::FollowCommand command;
    command.mutable_drain()->set_stage_id(copy.stage_id());
    command.mutable_drain()->set_number(number);
    status = window.Add(std::move(command));
  }
  status.Update(window.Finish());
  member.board->SetActivity("");
  if (status.ok()) {
    spdlog::info("follow: the copy of revision {} is loaded", copy.load().revision());
  }
  return status;
}

}  // namespace stele::server
