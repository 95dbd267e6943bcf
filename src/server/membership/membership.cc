#include "src/server/membership/membership.h"

#include <algorithm>
#include <utility>

#include "spdlog/spdlog.h"
#include "src/server/membership/cluster_settings.h"
#include "src/server/replication/leader_choice.h"
#include "src/server/rpc/errors.h"

namespace stele::server {
namespace {

constexpr absl::Duration kRetryInterval = absl::Milliseconds(20);
constexpr absl::Duration kPromoteInterval = absl::Milliseconds(200);
// Who is alive is known anew after every check-quorum, once each has answered a heartbeat.
constexpr absl::Duration kLivenessPatience = absl::Milliseconds(400);

}  // namespace

// A change on its way; answered exactly once, at the latest when nobody holds it any more.
struct Membership::Request {
  stelepb::Command change;
  Done done;
  absl::Duration deadline;
  std::shared_ptr<Call> call;  // may be null
  bool from_peer = false;
  bool by_itself = false;
  bool handed_over = false;  // leadership, or tried to
  absl::Duration doubted_since = absl::InfiniteDuration();

  Request(stelepb::Command command, Done answer)
      : change(std::move(command)), done(std::move(answer)) {}
  ~Request() { Answer(StoppedError()); }
  Request(const Request&) = delete;
  Request& operator=(const Request&) = delete;

  bool IsAbandoned() const { return call != nullptr && call->IsOver(); }
  void Answer(absl::StatusOr<std::vector<stelepb::MemberRecord>> members) {
    if (done != nullptr) std::exchange(done, nullptr)(std::move(members));
  }
};

// What the raft thread found out, read after the proposal was concluded.
struct Membership::Verdict {
  raft::NodeId successor;  // set when leadership must be handed over before the change
};

struct Membership::Transfer {
  raft::NodeId target;
  absl::Duration deadline;
  std::function<void(bool)> done;
  bool by_operator = false;
  bool has_begun = false;  // Raft's thread
};

Membership::Membership(TaskLoop* loop, const Options& options, Surroundings surroundings)
    : loop_(loop), options_(options), around_(std::move(surroundings)) {}

Membership::~Membership() = default;

void Membership::Change(stelepb::Command change, Done done) {
  ChangeFor(nullptr, std::move(change), std::move(done));
}

void Membership::ChangeFor(const std::shared_ptr<Call>& call, stelepb::Command change, Done done) {
  auto request = std::make_shared<Request>(std::move(change), std::move(done));
  request->call = call;
  Start(std::move(request));
}

void Membership::AnswerPeer(stelepb::Command change, Done done) {
  auto request = std::make_shared<Request>(std::move(change), std::move(done));
  request->from_peer = true;
  Start(std::move(request));
}

void Membership::ChangeByItself(stelepb::Command change,
                                std::function<void(const absl::Status&)> done) {
  auto request = std::make_shared<Request>(
      std::move(change), [loop = loop_, done = std::move(done)](const auto& members) {
        // A request that is dropped answers from its destructor, also when the loop is gone.
        if (members.status() == StoppedError()) return;
        loop->Post([done, status = members.status()] { done(status); });
      });
  request->by_itself = true;
  Start(std::move(request));
}

void Membership::Start(RequestPtr request) {
  request->deadline = around_.clock->Now() + options_.request_timeout;
  loop_->Post([this, request = std::move(request)] { Step(request); });
}

void Membership::Step(const RequestPtr& request) {
  if (around_.clock->Now() >= request->deadline) return request->Answer(TimeoutError());
  if (request->IsAbandoned()) return request->Answer(CallOverError());
  const raft::NodeId leader{around_.facts->leader};
  if (leader == options_.self && around_.facts->is_leader) return Lead(request);
  if (request->from_peer || request->by_itself) return request->Answer(NotLeaderError());
  if (leader == raft::kNoNode || leader == options_.self) return Again(request);
  Forward(request, leader);
}

void Membership::Again(const RequestPtr& request) {
  loop_->RunAfter(kRetryInterval, [this, request] { Step(request); });
}

void Membership::Forward(const RequestPtr& request, raft::NodeId leader) {
  const absl::Duration left = request->deadline - around_.clock->Now();
  around_.ask(leader, request->change, left + options_.request_timeout,
              [this, request](auto members) {
                const absl::Status& status = members.status();
                // The leader disconnects a removed member, possibly before it has responded.
                if (!status.ok() && LeavesItself(*request) && around_.is_removed()) {
                  return request->Answer(other_members_);
                }
                if (absl::IsAborted(status) || status == NotLeaderError()) return Again(request);
                // Clients send a change again that fails with these codes before their own time is
                // up.
                if (absl::IsDeadlineExceeded(status) || absl::IsCancelled(status)) {
                  return request->Answer(TimeoutError());
                }
                const std::string text(status.message());
                if (absl::IsUnavailable(status) && !text.starts_with("etcdserver: ")) {
                  return request->Answer(TimeoutDueToConnectionLostError());
                }
                if (!members.ok() || LeavesItself(*request)) {
                  return request->Answer(std::move(members));
                }
                AnswerOnceApplied(request, *std::move(members));
              });
}

bool Membership::LeavesItself(const Request& request) const {
  return request.change.has_member_remove() &&
         request.change.member_remove().member_id() == options_.self.value;
}

// The leader has made the change; who asks this member next is to see it here, too. What cannot be
// waited for is answered all the same, for the change was made.
void Membership::AnswerOnceApplied(const RequestPtr& request,
                                   std::vector<stelepb::MemberRecord> members) {
  around_.reader->Linearizable(
      [this, request, members = std::move(members)](const absl::StatusOr<Reader::View>&) mutable {
        loop_->Post([request, members = std::move(members)]() mutable {
          request->Answer(std::move(members));
        });
      });
}

// A linearizable read first: the view then holds everything that earlier leaders and earlier
// changes of this one have committed.
void Membership::Lead(const RequestPtr& request) {
  if (leading_) {
    waiting_.push_back(request);
    return;
  }
  leading_ = true;
  around_.reader->Linearizable([this, request](absl::StatusOr<Reader::View> view) {
    loop_->Post([this, request, view = std::move(view)] {
      if (view.ok() && !request->IsAbandoned()) return Propose(request, *view);
      LeaveLead();
      Again(request);
    });
  });
}

void Membership::Propose(const RequestPtr& request, const Reader::View& view) {
  if (IsLearnerRestart(request->change)) return ForgetLearner(request);
  auto verdict = std::make_shared<Verdict>();
  const auto conclude = [this, request, verdict](const storage::CommandResult& result) {
    loop_->Post(
        [this, request, verdict, status = result.status] { Conclude(request, status, *verdict); });
  };
  if (request->change.has_member_update()) {
    return around_.proposals->ProposeIf({request->call}, &request->change, conclude);
  }
  const ClusterSettings settings = ClusterSettings::Read(*view);
  if (!request->by_itself) {
    const absl::Status refused = ApplyPolicy(settings, view->Members(), &request->change);
    if (!refused.ok()) return Conclude(request, refused, *verdict);
  }
  MemberRules rules = options_.rules;
  rules.has_spares = settings.policy.voters() > 0;
  ConfChangeInput input = ConfChange(request, view, rules, verdict);
  around_.proposals->Propose(&request->change, conclude,
                             [this, input = std::move(input)](std::uint64_t request_id,
                                                              const raft::Payload& data) mutable {
                               input.context = std::string(data.view());
                               input.refused = [proposals = around_.proposals,
                                                request_id](const absl::Status& status) {
                                 proposals->Refuse(request_id, status);
                               };
                               around_.post(std::move(input));
                             });
}

// The linearizable read has shown that no later leader was elected before the request arrived.
void Membership::ForgetLearner(const RequestPtr& request) {
  const std::uint64_t id = request->change.member_replace().old_member_id();
  const auto check = [id](const raft::RawNode& node) {
    return node.IsLeader() ? CheckLearnerRestart(node.GetStatus(), id) : NotLeaderError();
  };
  const auto conclude = [this, request](const absl::Status& status) {
    loop_->Post([this, request, status] { Conclude(request, status, {}); });
  };
  around_.post(ForgetLearnerInput{{id}, check, conclude});
}

// What runs on the raft thread, where the core's newest state can be seen.
ConfChangeInput Membership::ConfChange(const RequestPtr& request, const Reader::View& view,
                                       const MemberRules& rules,
                                       const std::shared_ptr<Verdict>& verdict) const {
  MemberFacts facts{view->Members(), view->RemovedMembers(), {}, around_.fitness()};
  ConfChangeInput input;
  input.next = [rules, self = options_.self, request, verdict, facts = std::move(facts),
                applied = view->applied_index()](
                   const raft::RawNode& node) mutable -> absl::StatusOr<raft::ConfState> {
    if (!node.IsLeader()) return NotLeaderError();
    facts.raft = node.GetStatus();
    const bool is_current = applied.Next() >= facts.raft.first_index &&
                            node.ConfStateAt(applied) == facts.raft.conf_state;
    if (!is_current) return absl::AbortedError("the membership changed concurrently");
    absl::StatusOr<raft::ConfState> next =
        PlanConfChange(rules, facts, request->change, request->by_itself);
    if (!next.ok() || request->handed_over) return next;
    const auto& voters = next->voters;
    if (std::binary_search(voters.begin(), voters.end(), self)) return next;
    verdict->successor = ChooseLeader(TransferReason::kLeaves, facts.raft, facts.fitness);
    if (verdict->successor == raft::kNoNode) return UnhealthyError();
    return absl::AbortedError("leadership is being transferred first");
  };
  return input;
}

void Membership::Conclude(const RequestPtr& request, const absl::Status& status,
                          const Verdict& verdict) {
  LeaveLead();
  if (status.ok()) {
    CountPromotion(*request, status);
    return request->Answer(around_.reader->Serializable()->Members());
  }
  if (verdict.successor != raft::kNoNode) {
    request->handed_over = true;
    return HandOver(verdict.successor, /*by_operator=*/false,
                    [this, request](bool) { Step(request); });
  }
  if (absl::IsAborted(status) || status == NotLeaderError()) return Again(request);
  const absl::Duration now = around_.clock->Now();
  request->doubted_since = std::min(request->doubted_since, now);
  if (now - request->doubted_since < PatienceWith(status)) return Again(request);
  CountPromotion(*request, status);
  request->Answer(status);
}

// Automatic promotions are left out: to clients, those members were voters all along.
void Membership::CountPromotion(const Request& request, const absl::Status& status) {
  if (!request.change.has_member_promote() || request.by_itself) return;
  const std::lock_guard lock(promotions_mutex_);
  ++(status.ok() ? promotions_.succeeded : promotions_.failed[std::string(status.message())]);
}

PromotionCounts Membership::promotions() const {
  const std::lock_guard lock(promotions_mutex_);
  return promotions_;
}

// How long a refusal may come of not knowing yet who is alive.
absl::Duration Membership::PatienceWith(const absl::Status& refusal) const {
  const bool may_err = refusal == UnhealthyError() || refusal == LearnerNotReadyError();
  return may_err ? kLivenessPatience : absl::ZeroDuration();
}

void Membership::LeaveLead() {
  leading_ = false;
  std::deque<RequestPtr> waiting;
  waiting.swap(waiting_);
  for (const RequestPtr& request : waiting) Step(request);
}

// The core gives up after an election timeout by itself.
void Membership::HandOver(raft::NodeId target, bool by_operator, std::function<void(bool)> done) {
  spdlog::info("transferring leadership to member {:x}", target.value);
  AwaitLeader(std::make_shared<Transfer>(Transfer{
      target, around_.clock->Now() + 2 * options_.election_timeout, std::move(done), by_operator}));
}

void Membership::AwaitLeader(const std::shared_ptr<Transfer>& transfer) {
  // A target that is just starting may connect before the deadline.
  around_.post(NodeInput{[this, transfer](const raft::RawNode& node) {
    if (transfer->has_begun || !node.GetStatus().Reaches(transfer->target)) return;
    transfer->has_begun = true;
    around_.post(TransferInput{transfer->target, transfer->by_operator});
  }});
  const bool leads = transfer->target == raft::NodeId{around_.facts->leader};
  if (leads || around_.clock->Now() >= transfer->deadline) return transfer->done(leads);
  loop_->RunAfter(kRetryInterval / 4, [this, transfer] { AwaitLeader(transfer); });
}

void Membership::MoveLeader(std::uint64_t target, absl::AnyInvocable<void(absl::Status)> done) {
  if (!around_.facts->is_leader) return done(NotLeaderError());
  bool may_lead = false;
  for (const stelepb::MemberRecord& member : around_.reader->Serializable()->Members()) {
    may_lead |= member.id() == target && !member.is_learner();
  }
  if (!may_lead) return done(BadLeaderTransfereeError());
  if (around_.fitness().never_leading.contains({target})) {
    return done(absl::FailedPreconditionError("stele: that member was started with --never-lead"));
  }
  auto shared = std::make_shared<decltype(done)>(std::move(done));
  const bool posted = loop_->Post([this, target, shared] {
    HandOver({target}, /*by_operator=*/true, [shared](bool leads) {
      (*shared)(leads ? absl::OkStatus() : TimeoutOfTransferError());
    });
  });
  if (!posted) (*shared)(StoppedError());
}

void Membership::Follow(std::vector<stelepb::MemberRecord> members) {
  loop_->Post([this, members = std::move(members)] {
    voters_to_be_.clear();
    other_members_.clear();
    for (const stelepb::MemberRecord& member : members) {
      if (member.id() != options_.self.value) other_members_.push_back(member);
      if (member.is_learner() && member.voter_when_ready()) voters_to_be_.push_back(member.id());
    }
    if (!promotes_) PromoteLater();
  });
}

void Membership::PromoteLater() {
  promotes_ = !voters_to_be_.empty();
  if (promotes_) loop_->RunAfter(kPromoteInterval, [this] { PromoteTheReady(); });
}

void Membership::PromoteTheReady() {
  PromoteLater();
  if (!around_.facts->is_leader || leading_) return;
  for (const std::uint64_t id : voters_to_be_) {
    stelepb::Command promote;
    promote.mutable_member_promote()->set_member_id(id);
    auto request = std::make_shared<Request>(std::move(promote), [id](const auto& members) {
      if (members.ok()) spdlog::info("member {:x} has caught up and is now a voter", id);
    });
    request->by_itself = true;
    request->doubted_since = -absl::InfiniteDuration();  // it is asked again anyway
    request->deadline = around_.clock->Now() + options_.election_timeout;
    Step(request);
  }
}

}  // namespace stele::server
