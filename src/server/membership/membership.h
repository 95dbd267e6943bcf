// Changes of who belongs to the cluster. A request that comes here on any member ends on the
// leader, which checks it, proposes it and answers when it is applied. The leader makes one change
// at a time and hands leadership over before it removes itself.
//
// A member that is added as a voter is a learner until it has caught up; the leader then promotes
// it by itself. So adding a member never costs the cluster its quorum.
//
// Everything happens on the loop's thread, except the calls of MemberChanger, AnswerPeer and
// Follow, which any thread may make.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <mutex>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "src/server/api/member_rules.h"
#include "src/server/metrics/room_meters.h"
#include "src/server/replication/proposals.h"
#include "src/server/replication/raft_loop.h"
#include "src/server/rpc/ports.h"
#include "src/server/runtime/clock.h"
#include "src/server/runtime/task_loop.h"

namespace stele::server {

class Membership final : public MemberChanger {
 public:
  struct Options {
    raft::NodeId self;
    absl::Duration request_timeout = absl::Seconds(7);
    absl::Duration election_timeout = absl::Seconds(1);
    MemberRules rules;
  };
  struct Surroundings {
    const RaftFacts* facts = nullptr;
    Proposals* proposals = nullptr;
    Reader* reader = nullptr;
    const Clock* clock = nullptr;
    std::function<void(RaftInput)> post;  // to the RaftLoop
    std::function<PeerFitness()> fitness = [] { return PeerFitness(); };
    std::function<bool()> is_removed;  // whether this member has learned of its removal
    // Asks the leader, on the loop's thread. kAborted when nothing was sent.
    using Answer = std::function<void(absl::StatusOr<std::vector<stelepb::MemberRecord>>)>;
    std::function<void(raft::NodeId leader, const stelepb::Command& change, absl::Duration timeout,
                       Answer answer)>
        ask;
  };

  // `loop` and what the surroundings point to outlive this; the loop has stopped before it goes.
  Membership(TaskLoop* loop, const Options& options, Surroundings surroundings);
  ~Membership() override;

  // MemberChanger
  void Change(stelepb::Command change, Done done) override;
  void ChangeFor(const std::shared_ptr<Call>& call, stelepb::Command change, Done done) override;
  void MoveLeader(std::uint64_t target, absl::AnyInvocable<void(absl::Status)> done) override;

  // For another member: refused with "not leader" where this one does not lead.
  void AnswerPeer(stelepb::Command change, Done done);

  // The leader's own promotion of a spare, or replacement of a voter by one. On the loop's thread,
  // as is `done`, which is not called once the loop has stopped.
  void ChangeByItself(stelepb::Command change, std::function<void(const absl::Status&)> done);

  // The members as they are now, after every change of them.
  void Follow(std::vector<stelepb::MemberRecord> members);

  // Any thread.
  PromotionCounts promotions() const;

 private:
  struct Request;
  using RequestPtr = std::shared_ptr<Request>;
  struct Verdict;
  struct Transfer;

  void Start(RequestPtr request);
  void Step(const RequestPtr& request);
  void Again(const RequestPtr& request);
  void Forward(const RequestPtr& request, raft::NodeId leader);
  bool LeavesItself(const Request& request) const;
  void AnswerOnceApplied(const RequestPtr& request, std::vector<stelepb::MemberRecord> members);
  void Lead(const RequestPtr& request);
  void Propose(const RequestPtr& request, const Reader::View& view);
  void ForgetLearner(const RequestPtr& request);
  ConfChangeInput ConfChange(const RequestPtr& request, const Reader::View& view,
                             const MemberRules& rules,
                             const std::shared_ptr<Verdict>& verdict) const;
  void Conclude(const RequestPtr& request, const absl::Status& status, const Verdict& verdict);
  absl::Duration PatienceWith(const absl::Status& refusal) const;
  void LeaveLead();
  void HandOver(raft::NodeId target, bool by_operator, std::function<void(bool)> done);
  void AwaitLeader(const std::shared_ptr<Transfer>& transfer);
  void CountPromotion(const Request& request, const absl::Status& status);
  void PromoteLater();
  void PromoteTheReady();

  TaskLoop* const loop_;
  const Options options_;
  const Surroundings around_;
  bool leading_ = false;            // a change of ours is under way
  std::deque<RequestPtr> waiting_;  // until it is not
  std::vector<std::uint64_t> voters_to_be_;
  std::vector<stelepb::MemberRecord> other_members_;
  bool promotes_ = false;  // as long as there are any, and a timer runs
  mutable std::mutex promotions_mutex_;
  PromotionCounts promotions_;
};

}  // namespace stele::server
