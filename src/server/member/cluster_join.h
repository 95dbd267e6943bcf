// Before it promises anything, the node asks the others what they know of it: whether its data is
// the latest it had, and whether it is who it thinks it is (docs/repair.md). Then it announces
// itself.
//
// Of the thread that starts the node. `give_up` is asked again and again while waiting.
#pragma once

#include <functional>
#include <optional>
#include <vector>

#include "absl/status/status.h"
#include "src/server/member/common.h"
#include "src/server/member/conflict_watch.h"
#include "src/server/member/leadership.h"
#include "src/server/member/peers.h"
#include "src/server/member/replica.h"
#include "src/server/peer/admission.h"
#include "src/server/start/admission_steps.h"
#include "src/server/start/bootstrapper.h"
#include "src/server/start/data_guard.h"

namespace stele::server {

class ClusterJoin {
 public:
  // All outlive this object.
  struct Dependencies {
    const Common* common;
    PeerNetwork* network;
    Lifecycle* lifecycle;
    BootState* boot;
    Bootstrapper* bootstrapper;
    const DataGuard* guard;
    const MemberStorage* storage;
    Replica* replica;
    Peers* peers;
    ConflictWatch* conflicts;
    Leadership* leadership;
  };

  explicit ClusterJoin(const Dependencies& deps);

  // Before this member promises anything in this life. kDataLoss: it must be repaired.
  absl::Status SeekAdmissionOfOthers(const std::function<bool()>& give_up);
  // Tells the cluster this member's name and client URLs: the proof that there is a leader and that
  // this member can reach it.
  absl::Status PublishAttributes(const std::function<bool()>& give_up);
  // A member that was added as a voter serves clients once it is one, so that they never meet it as
  // a learner.
  absl::Status AwaitVote(const std::function<bool()>& give_up) const;
  // The store shows an entry before the apply loop has told the member's parts of it, such as that
  // this member is a learner or that a certificate is revoked. This waits until it has.
  absl::Status AwaitApplyOutputs(const std::function<bool()>& give_up) const;

 private:
  Admission MakeAdmission(absl::Duration patience) const;
  AdmissionSurroundings WayToOthers() const;
  AdmissionFacts FactsOf(const Admission& admission, bool founding) const;
  absl::Status CarryOut(AdmissionAction action, const Admission& admission, bool founding);
  absl::Status CheckOthers(const Admission& admission, Quorum without_leader) const;
  void ReportWaiting(const Admission& admission) const;
  absl::Status Conclude(Admission::Verdict verdict, const Admission& admission,
                        const std::function<bool()>& give_up);
  absl::Status RestartAsLearner(const Admission& admission, const std::function<bool()>& give_up);
  absl::Status DamageFoundBy(const Admission& admission);
  absl::Status FindFormerSelf(std::vector<stelepb::MemberRecord> members);
  absl::Status OtherLifeError() const;
  bool IsAnnounced() const;

  const Options& options_;
  Host& host_;
  const storage::ApplyRule apply_rule_;
  PeerNetwork* const network_;
  Lifecycle& lifecycle_;
  BootState& boot_;
  Bootstrapper& bootstrapper_;
  const DataGuard& guard_;
  const MemberStorage& storage_;
  Replica& replica_;
  Peers& peers_;
  ConflictWatch& conflicts_;
  Leadership& leadership_;
  const PeerIdentity identity_;
};

}  // namespace stele::server
