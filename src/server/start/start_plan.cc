#include "src/server/start/start_plan.h"

#include <algorithm>

#include "src/server/runtime/mutation.h"

namespace stele::server {
namespace {

// Silence does not disprove what an earlier start has seen.
bool KnowsOtherCluster(PeerAnswer recorded, PeerAnswer others) {
  return (others == PeerAnswer::kSilent ? recorded : others) >= PeerAnswer::kOtherCluster;
}

bool AreAllEmpty(PeerAnswer others) {
  return others == PeerAnswer::kEmpty ||
         (others == PeerAnswer::kSilent && Planted(Mutation::kSilenceIsEmpty));
}

bool YieldsToSuccessor(const DataFacts& facts) {
  // One Service leads to all pods. Elsewhere, a mistake on one host must not stop a cluster.
  if (facts.discovery == Discovery::kPods) return !Planted(Mutation::kSuccessorIgnored);
  if (facts.discovery == Discovery::kEnrolled) return facts.quorum != Quorum::kLeader;
  return facts.quorum == Quorum::kMajority;  // a minority keeps running, as in etcd
}

}  // namespace

StartPlan PlanEnrolment(const NewHostFacts& facts) {
  // A token proves that there is a cluster, whereas silence does not prove that there is none.
  if (facts.has_token) return {StartStep::kEnrol};
  if (facts.others == PeerAnswer::kOwnCluster) return {StartStep::kResume};
  if (facts.has_init) {
    if (!facts.is_first || !AreAllEmpty(facts.others)) {
      return {StartStep::kWait, StartObstacle::kNoToken};
    }
    if (facts.has_authorities || facts.has_data) return {StartStep::kResume};
    if (facts.has_data_beside) return {StartStep::kWait, StartObstacle::kDataBeside};
    return {StartStep::kFound};
  }
  if (!facts.has_authorities) return {StartStep::kRefuse, StartObstacle::kNoToken};
  // The first member may have been given the flags of the others after its start with --init.
  if ((facts.is_listed || facts.has_data) && !KnowsOtherCluster(facts.recorded, facts.others)) {
    return {StartStep::kResume};
  }
  return {StartStep::kRefuse, StartObstacle::kOwnCluster};
}

StartPlan PlanBootstrapOrJoin(const EmptyMemberFacts& facts) {
  if (facts.others == PeerAnswer::kKnowsSelf) return {StartStep::kRepair};
  if (facts.discovery == Discovery::kNewList) {
    // As in etcd, it need not hear from all. It serves only with a majority of the list.
    if (!KnowsOtherCluster(facts.recorded, facts.others)) return {StartStep::kFound};
    // Tools that are written for etcd replace a cluster host by host, and restart nobody.
    const bool waits = facts.others == PeerAnswer::kSilent || facts.has_etcd_name;
    return {waits ? StartStep::kWait : StartStep::kRefuse, StartObstacle::kOtherCluster};
  }
  if (facts.others == PeerAnswer::kLeader) return {StartStep::kJoin};
  if (facts.discovery == Discovery::kExistingList) {
    return {StartStep::kRefuse, StartObstacle::kNotAdded};
  }
  if (facts.discovery == Discovery::kPods && facts.is_first_pod && AreAllEmpty(facts.others)) {
    return {StartStep::kFound};
  }
  return {StartStep::kWait, StartObstacle::kNoLeader};
}

StartPlan PlanResume(const DataFacts& facts) {
  if (facts.fit == DataFit::kOfOtherMember) return {StartStep::kRefuse, StartObstacle::kMisplaced};
  if (facts.fit == DataFit::kLeftFromFirstStart) {
    return {StartStep::kRefuse, StartObstacle::kLeftFromFirstStart};
  }
  const bool is_ignored = facts.others == PeerAnswer::kSuccessor && !YieldsToSuccessor(facts);
  const PeerAnswer known = is_ignored ? facts.recorded : std::max(facts.recorded, facts.others);
  if (known == PeerAnswer::kOriginal) return {StartStep::kRefuse, StartObstacle::kCopy};
  if (known == PeerAnswer::kSuccessor) return {StartStep::kRefuse, StartObstacle::kSuperseded};
  if (known == PeerAnswer::kTwin) return {StartStep::kRefuse, StartObstacle::kTwin};
  return {StartStep::kResume};
}

bool MayForce(Discovery discovery, bool has_data, PeerAnswer others) {
  // As in etcd, an empty member with --initial-cluster first gets its data, and is then forced.
  if (discovery == Discovery::kNewList || discovery == Discovery::kExistingList) return true;
  return has_data && (discovery != Discovery::kPods || others < PeerAnswer::kLeader);
}

}  // namespace stele::server
