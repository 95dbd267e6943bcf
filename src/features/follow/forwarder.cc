#include "src/features/follow/forwarder.h"

#include <algorithm>
#include <utility>

#include "src/features/follow/follow_member.h"
#include "src/features/follow/forwarded_call.h"
#include "src/features/follow/source_leases.h"
#include "src/features/follow/switch_rules.h"
#include "src/server/rpc/errors.h"
#include "src/server/runtime/backoff.h"
#include "src/server/runtime/mutation.h"
#include "src/storage/auth/request_needs.h"
#include "src/storage/mvcc/errors.h"
#include "src/storage/state_machine/command_cost.h"
#include "src/storage/tables/follow_rules.h"

namespace stele::server {
namespace {

constexpr absl::Duration kRetryPause = absl::Milliseconds(20);
// Calls that can be repeated have a short timeout, so that another member of the source is tried.
constexpr absl::Duration kRepeatableTimeout = absl::Seconds(2);
// A compaction waits so long for a source that is kept current. That covers the time in which a new
// leader writes nothing to it.
constexpr absl::Duration kCompactionDelayMax = absl::Seconds(20);
constexpr absl::Duration kCompactionPause = absl::Milliseconds(100);

// Whether the call had no effect, and the cause is probably temporary.
bool IsPassingRefusal(const absl::Status& status) {
  return status == storage::CorruptError() || status == storage::NotServingError() ||
         status == NoLeaderError();
}

// The source uses the same words for a request that it has refused for its size.
absl::Status TooLargeError(const absl::Status& status) {
  return absl::ResourceExhaustedError(absl::StrCat(
      "stele: the write may have taken effect at the followed cluster, so read the keys before you "
      "repeat it; ask for fewer values with it: ",
      status.message()));
}

bool MayForward(const stelepb::FollowState& state) {
  return storage::TakesCopies(state.plan()) && !state.plan().is_source_frozen_by_other() &&
         storage::HasReadableKeys(state);
}

}  // namespace

// One request. It is routed again, until its deadline, whenever a side refuses it without effect.
class Forwarder::RoutedRequest : public std::enable_shared_from_this<RoutedRequest> {
 public:
  explicit RoutedRequest(Forwarder* forwarder)
      : forwarder_(*forwarder), deps_(forwarder->deps_), began_(deps_.clock->Now()) {}
  virtual ~RoutedRequest() = default;
  RoutedRequest(const RoutedRequest&) = delete;
  RoutedRequest& operator=(const RoutedRequest&) = delete;

  void Route() {
    deps_.reader->Linearizable(
        [self = shared_from_this()](const absl::StatusOr<View>& view) { self->OnView(view); });
  }

 protected:
  virtual void RunHere(const View& view) = 0;
  virtual void RunAtSource(const View& view) = 0;
  virtual void Fail(const absl::Status& status) = 0;

  template <class Self>
  std::shared_ptr<Self> Shared(Self* self) {
    return {shared_from_this(), self};
  }
  absl::Duration Elapsed() const { return deps_.clock->Now() - began_; }
  absl::Duration TimeLeft() const { return deps_.request_timeout - Elapsed(); }

  void Retry() {
    const absl::Duration pause = retries_.Next();
    if (TimeLeft() <= pause) return Fail(storage::NotServingError());
    deps_.after(pause, [self = shared_from_this()] { self->Route(); });
  }

  void OnSourceError(const absl::Status& status, bool may_repeat) {
    const bool is_lost = absl::IsUnavailable(status) || absl::IsDeadlineExceeded(status) ||
                         absl::IsCancelled(status);
    if (IsUnreachable(status)) {
      const bool has_switched = deps_.reader->Serializable()->follow().version() != version_;
      return has_switched ? Retry() : Fail(storage::NotServingError());
    }
    if (IsPassingRefusal(status) || (is_lost && may_repeat)) return Retry();
    Fail(is_lost ? TimeoutError() : status);
  }

  // Calls `then` with a view that has the source's revision, which it gave after the routing. After
  // a promotion, later revisions are not the source's.
  void AwaitCopied(std::int64_t revision, std::function<void(const View&)> then) {
    const auto is_decided = [revision, promotions = promotions_](const storage::ReadView& view) {
      const stelepb::FollowPlan& plan = view.follow().plan();
      return view.current_revision() >= revision || plan.promotions() != promotions ||
             !plan.halt().empty();
    };
    if (revision < revision_) return Fail(TimeoutError());  // the source has been restored
    deps_.waits->Await(
        is_decided, began_ + deps_.request_timeout,
        [self = shared_from_this(), revision, then = std::move(then)](absl::StatusOr<View> view) {
          if (!view.ok()) return self->Fail(view.status());
          const stelepb::FollowPlan& plan = (*view)->follow().plan();
          const bool has_it = plan.promotions() == self->promotions_
                                  ? (*view)->current_revision() >= revision
                                  : plan.promotions() == self->promotions_ + 1 &&
                                        plan.promoted_revision() >= revision;
          has_it ? then(*view) : self->OnNotCopied();
        });
  }
  virtual void OnNotCopied() { Retry(); }

  Forwarder& forwarder_;
  const Dependencies& deps_;

 private:
  void OnView(const absl::StatusOr<View>& view) {
    if (!view.ok()) return Fail(view.status());
    const stelepb::FollowState& state = (*view)->follow();
    if (HoldsRequests(state.plan())) {
      return deps_.waits->Await(
          [](const storage::ReadView& later) { return !HoldsRequests(later.follow().plan()); },
          began_ + deps_.request_timeout,
          [self = shared_from_this()](const absl::StatusOr<View>& later) {
            later.ok() ? self->OnView(later) : self->Fail(storage::NotServingError());
          });
    }
    version_ = state.version();
    promotions_ = state.plan().promotions();
    revision_ = (*view)->current_revision();
    if (forwarder_.ServesHere(**view)) return RunHere(*view);
    const bool has_source = deps_.facts->service().outage != Outage::kNoSource;
    if (storage::ServesAlone(state.plan()) && has_source) return Retry();
    MayForward(state) && has_source ? RunAtSource(*view) : Fail(storage::NotServingError());
  }

  const absl::Duration began_;
  Backoff retries_{kRetryPause, absl::Milliseconds(200)};
  // These describe the view by which the request was routed.
  std::uint64_t version_ = 0;
  std::uint64_t promotions_ = 0;
  std::int64_t revision_ = 0;
};

class Forwarder::Write final : public RoutedRequest {
 public:
  Write(Forwarder* forwarder, Conditions conditions, stelepb::Command command, Proposer::Done done)
      : RoutedRequest(forwarder),
        conditions_(std::move(conditions)),
        command_(std::move(command)),
        done_(std::move(done)) {}

  void ProposeHere() {
    stelepb::Command command = command_;
    // What the source has applied must be applied here too, whether or not the client waits.
    deps_.proposer->ProposeIf(is_at_source_ ? Conditions() : Conditions(conditions_), &command,
                              [self = Shared(this)](storage::CommandResult result) {
                                result.status == storage::NotServingError()
                                    ? self->Retry()
                                    : self->done_(std::move(result));
                              });
  }

 private:
  void Fail(const absl::Status& status) override {
    storage::CommandResult result;
    result.status = is_at_source_ ? ErrorAfterEffect(status) : status;
    done_(std::move(result));
  }
  void OnNotCopied() override { Fail(TimeoutError()); }

  // A source that is kept current gets changes of users first, and a compaction's revisions.
  void RunHere(const View& view) override {
    if (!ShipsToSource(view->follow().plan()) || is_at_source_) return ProposeHere();
    if (command_.has_auth()) return RunAtSource(view);
    if (!command_.has_compact() || Elapsed() > kCompactionDelayMax ||
        command_.compact().revision() > view->current_revision()) {
      return ProposeHere();
    }
    // With the silence, the leader has recorded which revisions the source has.
    if (view->follow().plan().is_source_silent()) return ProposeHere();
    deps_.source->Call(BarrierCall(kRepeatableTimeout),
                       [self = Shared(this)](const absl::StatusOr<std::string>& bytes) {
                         const auto source = Parsed<etcdserverpb::TxnResponse>(bytes);
                         const bool waits = !source.ok() || source->header().revision() <
                                                                self->command_.compact().revision();
                         if (!waits) return self->ProposeHere();
                         self->deps_.after(kCompactionPause, [self] { self->Route(); });
                       });
  }

  void RunAtSource(const View& view) override {
    if (is_at_source_) return CopyRest();
    const bool is_needed = deps_.users->IsNeeded(*view) || command_.has_auth();
    if (!is_needed || !MayForward(view->follow())) return Send(view);
    // The source sees only this member's user, and may have ended the caller's access.
    deps_.users->Confirm([self = Shared(this)](const absl::Status& status) {
      if (status == storage::FollowStateChangedError()) return self->Retry();
      if (!status.ok()) return self->OnSourceError(status, /*may_repeat=*/true);
      const View confirmed = self->deps_.reader->Serializable();
      if (!MayForward(confirmed->follow())) return self->Retry();
      self->MayHaveLostToken(*confirmed) ? self->Fail(storage::AuthOldRevisionError())
                                         : self->Send(confirmed);
    });
  }

  // CheckCommand lets root pass with an old revision. After that error, the token is checked again.
  bool MayHaveLostToken(const storage::ReadView& view) const {
    const stelepb::Caller& caller = command_.caller();
    const std::uint64_t revision = view.auth().revision();
    return view.auth().enabled() && !caller.user().empty() && caller.auth_revision() < revision &&
           (view.follow().plan().awaits_users() || revision != auth_revision_);
  }

  void Send(const View& view) {
    if (conditions_.call != nullptr && conditions_.call->IsOver()) return Fail(CallOverError());
    const absl::Status refused = storage::CheckCommand(
        view->auth(), command_, [&](std::int64_t lease, std::string_view from) {
          return view->LeaseKeyPage(lease, from, storage::KeyPage::kBytes);
        });
    if (!refused.ok()) return Fail(refused);
    std::optional<SourceCall> call = CallOfCommand(command_, TimeLeft());
    if (!call || TimeLeft() <= kRetryPause) return Fail(storage::NotServingError());
    const bool is_promoted = storage::ServesAlone(view->follow().plan());
    deps_.source->Call(*std::move(call),
                       [self = Shared(this), is_promoted](absl::StatusOr<std::string> bytes) {
                         if (IsResponseTooLarge(bytes.status())) {
                           return self->Fail(TooLargeError(bytes.status()));
                         }
                         if (!bytes.ok()) return self->OnSourceError(bytes.status(), false);
                         self->OnResponse(*bytes, is_promoted);
                       });
  }

  void OnResponse(const std::string& bytes, bool is_promoted) {
    result_ = ResultOfCall(command_, bytes);
    if (!result_.status.ok()) return Fail(result_.status);
    is_at_source_ = true;
    if (is_promoted) return ProposeHere();
    if (command_.has_auth()) return CopyRest();  // later revisions wait for it
    if (HasWritten(result_)) {
      const std::lock_guard lock(forwarder_.mutex_);
      forwarder_.forwarded_.add_revisions(result_.revision);
    }
    if (const auto* grant = std::get_if<etcdserverpb::LeaseGrantResponse>(&result_.response)) {
      forwarder_.NoteLease(grant->id());
    }
    AwaitCopied(result_.revision, [self = Shared(this)](const View&) { self->CopyRest(); });
  }

  void CopyRest() {
    std::optional<stelepb::Command> rest = CopiedPartOf(command_, result_);
    if (!rest) return done_(std::move(result_));
    deps_.proposer->Propose(&*rest, [self = Shared(this), is_lease = rest->has_follow()](
                                        const storage::CommandResult& result) {
      // A promotion in between has taken the leases from the source, but not the rest.
      if (result.status == storage::FollowStateChangedError() && !is_lease) return self->Retry();
      if (absl::IsUnavailable(result.status)) return self->Fail(result.status);
      self->done_(std::move(self->result_));
    });
  }

  const Conditions conditions_;
  const stelepb::Command command_;
  const std::uint64_t auth_revision_ = deps_.reader->Serializable()->auth().revision();
  Proposer::Done done_;
  bool is_at_source_ = false;  // it has been applied there
  storage::CommandResult result_;
};

class Forwarder::Read final : public RoutedRequest {
 public:
  Read(Forwarder* forwarder, Reader::Done done)
      : RoutedRequest(forwarder), done_(std::move(done)) {}

 private:
  void Fail(const absl::Status& status) override { done_(status); }
  void RunHere(const View& view) override { done_(view); }
  void RunAtSource(const View& view) override {
    if (Planted(Mutation::kReadsWithoutSource)) return done_(view);
    deps_.source->Call(BarrierCall(kRepeatableTimeout),
                       [self = Shared(this)](const absl::StatusOr<std::string>& bytes) {
                         const auto source = Parsed<etcdserverpb::TxnResponse>(bytes);
                         if (!source.ok()) return self->OnSourceError(source.status(), true);
                         self->AwaitCopied(source->header().revision(),
                                           [self](const View& current) { self->done_(current); });
                       });
  }

  Reader::Done done_;
};

class Forwarder::LeaseQuestion final : public RoutedRequest {
 public:
  LeaseQuestion(Forwarder* forwarder, std::int64_t lease_id, bool renews, LeaseClock::Done done)
      : RoutedRequest(forwarder), lease_id_(lease_id), renews_(renews), done_(std::move(done)) {}

  void AskHere() {
    deps_.leases->Ask(
        lease_id_, renews_, [self = Shared(this)](absl::StatusOr<LeaseAnswer> answer) {
          answer.status() == storage::NotServingError() ? self->Retry()
                                                        : self->done_(std::move(answer));
        });
  }

 private:
  void Fail(const absl::Status& status) override { done_(status); }
  void RunHere(const View& /*view*/) override { AskHere(); }
  void RunAtSource(const View& /*view*/) override {
    SourceCall call = (renews_ ? RenewalCall : TimeToLiveCall)(lease_id_, kRepeatableTimeout);
    call.is_for_client = true;
    deps_.source->Call(std::move(call),
                       [self = Shared(this)](const absl::StatusOr<std::string>& bytes) {
                         self->OnResponse(bytes);
                       });
  }

  // The response to a renewal has the first fields of the other one.
  void OnResponse(const absl::StatusOr<std::string>& bytes) {
    const auto response = Parsed<etcdserverpb::LeaseTimeToLiveResponse>(bytes);
    if (response.status() == storage::LeaseNotFoundError()) return done_(LeaseAnswer{});
    if (!response.ok()) return OnSourceError(response.status(), true);
    const std::int64_t granted = renews_ ? response->ttl() : response->grantedttl();
    if (renews_ && granted > 0) forwarder_.NoteLease(lease_id_);
    done_(granted > 0 ? LeaseAnswer{true, response->ttl(), granted} : LeaseAnswer{});
  }

  const std::int64_t lease_id_;
  const bool renews_;
  LeaseClock::Done done_;
};

Forwarder::Forwarder(Dependencies deps) : deps_(std::move(deps)) {}

void Forwarder::OnPlan(const stelepb::FollowPlan& plan) {
  is_plain_ = storage::ServesAlone(plan) && !plan.keeps_source();
}

bool Forwarder::ServesHere(const storage::ReadView& view) const {
  const stelepb::FollowPlan& plan = view.follow().plan();
  return storage::ServesAlone(plan) && (!ShipsToSource(plan) || !deps_.fallback->IsInDoubt() ||
                                        Planted(Mutation::kServesUnverified));
}

void Forwarder::NoteLease(std::int64_t lease_id) {
  const std::lock_guard lock(mutex_);
  forwarded_.add_leases(lease_id);
}

stelepb::FollowCommand::Forwarded Forwarder::TakeForwarded() {
  const std::lock_guard lock(mutex_);
  return std::exchange(forwarded_, {});
}

void Forwarder::ProposeIf(Conditions&& conditions, stelepb::Command* command, Proposer::Done done) {
  if (is_plain_ || !(storage::ChangesData(*command) || storage::ChangesUsers(*command))) {
    return deps_.proposer->ProposeIf(std::move(conditions), command, std::move(done));
  }
  const auto write =
      std::make_shared<Write>(this, std::move(conditions), *command, std::move(done));
  // Apply refuses the command if the phase has changed meanwhile.
  const bool stays_here =
      ServesHere(*Serializable()) && !command->has_auth() && !command->has_compact();
  stays_here ? write->ProposeHere() : write->Route();
}

void Forwarder::Linearizable(Reader::Done done) {
  if (!is_plain_) return std::make_shared<Read>(this, std::move(done))->Route();
  deps_.reader->Linearizable([this, done = std::move(done)](absl::StatusOr<View> view) mutable {
    if (!view.ok() || ServesHere(**view)) return done(std::move(view));
    std::make_shared<Read>(this, std::move(done))->Route();
  });
}

Reader::View Forwarder::LinearizableNow() {
  View view = deps_.reader->LinearizableNow();
  return view != nullptr && ServesHere(*view) ? view : nullptr;
}

void Forwarder::ConfirmLogin(const std::string& user, const std::string& password,
                             bool matches_copy, const ClientPorts::LoginDone& done) {
  const View view = Serializable();
  const absl::Status wrong = storage::AuthFailedError();
  const absl::Status by_copy = matches_copy ? absl::OkStatus() : wrong;
  if (!MayForward(view->follow()) || view->follow().plan().is_source_silent()) {
    return done(by_copy);
  }
  etcdserverpb::AuthenticateRequest request;
  request.set_name(user);
  request.set_password(password);
  deps_.source->Call({kLoginPath, request.SerializeAsString(), kRepeatableTimeout},
                     [done, wrong, by_copy](const absl::StatusOr<std::string>& response) {
                       const absl::Status& status = response.status();
                       if (status.ok()) return done(status);
                       if (status.message() == storage::AuthNotEnabledError().message()) {
                         return done(by_copy);
                       }
                       // The token would also work at the members that reach the source.
                       const bool is_answer =
                           !IsUnreachable(status) && !absl::IsUnavailable(status) &&
                           !absl::IsDeadlineExceeded(status) && !absl::IsCancelled(status);
                       done(is_answer ? wrong : storage::NotServingError());
                     });
}

void Forwarder::Ask(std::int64_t lease_id, bool renew, LeaseClock::Done done) {
  if (is_plain_) return deps_.leases->Ask(lease_id, renew, std::move(done));
  const auto question = std::make_shared<LeaseQuestion>(this, lease_id, renew, std::move(done));
  ServesHere(*Serializable()) ? question->AskHere() : question->Route();
}

}  // namespace stele::server
