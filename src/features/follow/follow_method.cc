#include "src/features/follow/follow_method.h"

#include <memory>
#include <utility>

#include "src/features/follow/switch_rules.h"

namespace stele::server {
namespace {

class FollowCall : public std::enable_shared_from_this<FollowCall> {
 public:
  FollowCall(Reader* reader, Proposer* proposer, stelepb::FollowRequest request, FollowDone done)
      : reader_(*reader),
        proposer_(*proposer),
        request_(std::move(request)),
        done_(std::move(done)) {}

  void Start() {
    reader_.Linearizable([self = shared_from_this()](const absl::StatusOr<Reader::View>& view) {
      view.ok() ? self->Decide(**view) : self->done_(view.status());
    });
  }

 private:
  static constexpr int kAttemptsMax = 8;

  void Decide(const storage::ReadView& view) {
    const stelepb::FollowState& state = view.follow();
    absl::StatusOr<stelepb::FollowPlan> plan = PlanWithRequest(state.plan(), request_);
    if (!plan.ok()) return done_(plan.status());
    if (plan->SerializeAsString() == state.plan().SerializeAsString()) return Answer(view);
    stelepb::Command command;
    command.mutable_caller()->set_server(true);
    *command.mutable_follow()->mutable_plan()->mutable_plan() = *std::move(plan);
    command.mutable_follow()->mutable_plan()->set_if_version(state.version());
    proposer_.Propose(&command, [self = shared_from_this()](const storage::CommandResult& result) {
      // Once the request is recorded, it changes nothing, and is answered.
      const bool goes_on = result.status.ok() || absl::IsAborted(result.status);
      if (goes_on && ++self->attempts_ < kAttemptsMax) return self->Start();
      self->done_(result.status.ok() ? absl::AbortedError("stele: try again") : result.status);
    });
  }

  void Answer(const storage::ReadView& view) {
    stelepb::FollowResponse response;
    response.mutable_header()->set_revision(view.current_revision());
    *response.mutable_plan() = view.follow().plan();
    if (request_.action() == stelepb::FollowRequest::DEMOTE) {
      response.set_auth_enabled(view.auth().enabled());
      response.set_auth_revision(view.auth().revision());
      for (const storage::LeaseChange& lease : view.Leases()) {
        stelepb::CopiedLease* const copied = response.add_leases();
        copied->set_id(lease.id);
        copied->set_ttl_seconds(lease.ttl_seconds);
      }
    }
    done_(std::move(response));
  }

  Reader& reader_;
  Proposer& proposer_;
  const stelepb::FollowRequest request_;
  FollowDone done_;
  int attempts_ = 0;
};

}  // namespace

void AnswerFollowRequest(Reader* reader, Proposer* proposer, const stelepb::FollowRequest& request,
                         FollowDone done) {
  std::make_shared<FollowCall>(reader, proposer, request, std::move(done))->Start();
}

}  // namespace stele::server
