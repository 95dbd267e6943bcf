#include "src/server/recovery/learner_restart.h"

#include "src/server/recovery/fetch_members.h"
#include "src/server/rpc/errors.h"
#include "src/server/runtime/pause.h"

namespace stele::server {
namespace {

constexpr absl::Duration kRestartCallTimeout = absl::Seconds(2);
constexpr absl::Duration kRestartPause = absl::Milliseconds(200);

bool IsFinalRefusal(const absl::Status& status) {
  return status == MemberNotLearnerError() || status == MemberNotFoundError();
}

}  // namespace

absl::Status AskToRestartLearner(const PeerIdentity& learner, const std::vector<std::string>& urls,
                                 Host* host, PeerNetwork* network, absl::Duration patience,
                                 const std::function<bool()>& give_up) {
  stelepb::Command change;
  change.mutable_member_replace()->set_old_member_id(learner.self.value);
  change.mutable_member_replace()->mutable_new_member()->set_id(learner.self.value);
  for (const absl::Duration until = host->Now() + patience; host->Now() < until;) {
    for (const std::string& url : urls) {
      absl::Status status =
          AskMemberChange(url, network, learner.cluster_id, change, kRestartCallTimeout);
      if (status.ok() || IsFinalRefusal(status)) return status;
    }
    if (!PauseUnless(give_up, *host, kRestartPause)) return absl::CancelledError("asked to stop");
  }
  return absl::DeadlineExceededError("no leader has agreed in time");
}

}  // namespace stele::server
