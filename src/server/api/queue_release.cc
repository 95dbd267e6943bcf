#include "src/server/api/queue_release.h"

#include <utility>
#include <variant>

#include "src/server/rpc/queue_keys.h"
#include "src/server/runtime/mutation.h"
#include "src/storage/state_machine/response_reads.h"

namespace stele::server {
namespace {

bool HasMissedNewerVersion(const QueueRelease& release, const storage::CommandResult& result) {
  const auto* const txn = std::get_if<etcdserverpb::TxnResponse>(&result.response);
  if (txn == nullptr || txn->succeeded()) return false;
  const auto& found = txn->responses(0).response_range().kvs();
  return !found.empty() && (!release.create_revision.has_value() ||
                            found[0].create_revision() == release.create_revision);
}

void ProposeRelease(QueueRelease release, stelepb::Command command) {
  const bool is_unlock_txn = command.has_txn() && !release.create_revision.has_value();
  const std::shared_ptr<Call> call = release.call;
  Proposer* const proposer = release.proposer;
  proposer->ProposeFor(
      call, &command,
      [is_unlock_txn, release = std::move(release)](storage::CommandResult applied) {
        const storage::CommandResult result = storage::Completed(std::move(applied));
        // A user who may write the key but not read it can unlock too, and cannot lock.
        if (is_unlock_txn && absl::IsPermissionDenied(result.status)) {
          return ProposeRelease(release, DeleteKey(release.key));
        }
        if (!result.status.ok()) return release.call->Finish(result.status);
        // This member was behind. If the call has ended, nothing more is proposed for it.
        if (HasMissedNewerVersion(release, result)) return Release(release, result.revision);
        release.released(result.revision);
      });
}

}  // namespace

void Release(QueueRelease release, std::int64_t seen) {
  stelepb::Command command = DeleteIfWrittenBy(release.key, seen, release.create_revision);
  if (Planted(Mutation::kReleasesLaterVersion)) {
    etcdserverpb::Compare* const compare = command.mutable_txn()->mutable_compare(0);
    compare->set_target(etcdserverpb::Compare::CREATE);
    compare->set_create_revision(seen + 1);
  }
  ProposeRelease(std::move(release), std::move(command));
}

}  // namespace stele::server
