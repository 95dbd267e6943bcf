#include "src/server/api/lease.h"

#include <algorithm>
#include <atomic>
#include <deque>
#include <limits>
#include <memory>
#include <mutex>
#include <optional>
#include <utility>
#include <variant>
#include <vector>

#include "src/base/status_macros.h"
#include "src/server/api/bounded_read.h"
#include "src/server/api/scarce_leases.h"
#include "src/server/rpc/errors.h"
#include "src/server/rpc/headers.h"
#include "src/server/rpc/parse_request.h"
#include "src/storage/auth/auth_errors.h"
#include "src/storage/mvcc/errors.h"
#include "src/storage/state_machine/command_cost.h"

namespace stele::server {
namespace {

namespace pb = etcdserverpb;
using CallPtr = std::shared_ptr<Call>;

constexpr std::int64_t kTtlSecondsMax = 9'000'000'000;
constexpr char kKeepAlivePath[] = "/etcdserverpb.Lease/LeaseKeepAlive";

// Whoever asks for these leases learns of their keys.
struct KeysOfLeases {
  std::vector<std::int64_t> leases;
};
[[maybe_unused]] void AddNeeds(const KeysOfLeases& keys, storage::RequestNeeds* needs) {
  needs->read_leases = keys.leases;
}

absl::Status AddKeys(const storage::ReadView& view, storage::RangeBounds left,
                     pb::LeaseTimeToLiveResponse* response) {
  for (std::optional<std::string> from = ""; from;) {
    STELE_TRY_ASSIGN(storage::KeyPage page,
                     view.LeaseKeyPage(response->id(), *from, storage::KeyPage::kBytes));
    for (std::string& key : page.keys) {
      if (!left.Take(storage::RangeBounds::kKeyBytes / 2 + 2 * key.size())) {
        return storage::BeyondBoundsError();
      }
      response->add_keys(std::move(key));
    }
    from = std::move(page.next);
  }
  return absl::OkStatus();
}

struct LeaseApi {
  LeaseLimits limits;
  const NodeFacts* facts;
  Proposer* proposer;
  Reader* reader;
  CallGuard* guard;
  LeaseClock* clock;
  std::function<std::uint64_t()> random;
  std::shared_ptr<const Quota> quota;
  std::shared_ptr<LimitHits> hits;
  std::function<void(absl::Duration, std::function<void()>)> after;
  std::shared_ptr<LargeAnswers> large_answers;
  std::shared_ptr<ScarceLeases> scarce =
      std::make_shared<ScarceLeases>(limits.scarce_from, limits.leases_max);

  void Grant(CallPtr call, std::unique_ptr<pb::LeaseGrantRequest> request) const;
  void Revoke(CallPtr call, std::unique_ptr<pb::LeaseRevokeRequest> request) const;
  void TimeToLive(CallPtr call, std::unique_ptr<pb::LeaseTimeToLiveRequest> request) const;
  void Leases(CallPtr call, std::unique_ptr<pb::LeaseLeasesRequest> request) const;
  void Describe(std::int64_t id, const LeaseAnswer& answer, bool with_keys,
                const Reader::View& view, const CallPtr& call) const;
};

void LeaseApi::Grant(CallPtr call, std::unique_ptr<pb::LeaseGrantRequest> request) const {
  if (!quota->HasRoomFor(storage::kLeaseCost)) return quota->Refuse(std::move(call));
  if (request->ttl() > kTtlSecondsMax) return call->Finish(LeaseTtlTooLargeError());
  if (limits.leases_max > 0 && !scarce->MayGrant(*call, limits.lease_count())) {
    hits->Note(Limit::kLeases);
    return call->Finish(TooManyRequestsError());
  }
  std::int64_t id = request->id();
  while (id == 0) {
    id = static_cast<std::int64_t>(random() & std::numeric_limits<std::int64_t>::max());
  }
  stelepb::Command command;
  command.mutable_lease_grant()->set_id(id);
  command.mutable_lease_grant()->set_ttl_seconds(std::max(request->ttl(), limits.ttl_seconds_min));
  proposer->ProposeFor(call, &command, [facts = facts, call](storage::CommandResult result) {
    if (!result.status.ok()) return call->Finish(result.status);
    ReplyWithHeader(*facts, call.get(), &std::get<pb::LeaseGrantResponse>(result.response));
  });
}

// NOLINTNEXTLINE(performance-unnecessary-value-param): all methods of a row look alike
void LeaseApi::Revoke(CallPtr call, std::unique_ptr<pb::LeaseRevokeRequest> request) const {
  stelepb::Command command;
  command.mutable_lease_revoke()->set_id(request->id());
  proposer->ProposeFor(call, &command, [facts = facts, call](storage::CommandResult result) {
    if (!result.status.ok()) return call->Finish(result.status);
    ReplyWithHeader(*facts, call.get(), &std::get<pb::LeaseRevokeResponse>(result.response));
  });
}

void LeaseApi::TimeToLive(CallPtr call, std::unique_ptr<pb::LeaseTimeToLiveRequest> request) const {
  const std::int64_t id = request->id();
  const bool wants_keys = request->keys();
  clock->Ask(
      id, false,
      [this, call = std::move(call), id, wants_keys](const absl::StatusOr<LeaseAnswer>& answer) {
        if (!answer.ok()) return call->Finish(answer.status());
        if (!wants_keys || !answer->found) {
          return Describe(id, *answer, false, reader->Serializable(), call);
        }
        // This member may have applied less than the leader that answered, and than another
        // through which the client put its last key.
        reader->Linearizable([this, call, id, answer = *answer](const auto& view) {
          if (!view.ok()) return call->Finish(view.status());
          Describe(id, answer, true, *view, call);
        });
      });
}

void LeaseApi::Describe(std::int64_t id, const LeaseAnswer& answer, bool with_keys,
                        const Reader::View& view, const CallPtr& call) const {
  pb::LeaseTimeToLiveResponse response;
  response.mutable_header()->set_revision(view->current_revision());
  response.set_id(id);
  response.set_ttl(answer.found ? answer.remaining_seconds : -1);
  response.set_grantedttl(answer.granted_seconds);
  if (!with_keys) return ReplyWithHeader(*facts, call.get(), &response);
  const absl::Status refused = MayRead(guard, *call, *view, KeysOfLeases{{id}});
  if (!refused.ok()) return call->Finish(refused);
  ReadWithinBudget(large_answers.get(), call,
                   [this, response, view, call](const storage::RangeBounds& bounds) {
                     pb::LeaseTimeToLiveResponse whole = response;
                     STELE_TRY(AddKeys(*view, bounds, &whole));
                     return SendResponse(*facts, &whole, bounds, large_answers.get(), call.get());
                   });
}

void LeaseApi::Leases(CallPtr call, std::unique_ptr<pb::LeaseLeasesRequest>) const {
  clock->List([this, call = std::move(call)](const std::vector<std::int64_t>& ids) {
    const Reader::View view = reader->Serializable();
    // Who may not read the keys of a lease is not to know of it.
    if (absl::Status refused = MayRead(guard, *call, *view, KeysOfLeases{ids}); !refused.ok()) {
      return call->Finish(refused);
    }
    pb::LeaseLeasesResponse response;
    response.mutable_header()->set_revision(view->current_revision());
    for (const std::int64_t id : ids) response.add_leases()->set_id(id);
    ReplyWithHeader(*facts, call.get(), &response);
  });
}

// One keep-alive stream. A client may send all its renewals at once, and need not read the answers:
// what waits here for its turn is a number each.
class KeepAliveStream final : public CallHandler {
 public:
  KeepAliveStream(const LeaseApi* api, CallPtr call)
      : state_(std::make_shared<State>(api, std::move(call))) {}

  void OnMessage(std::string_view bytes) override {
    pb::LeaseKeepAliveRequest request;
    const absl::Status fault = ParseStreamMessage(bytes, &request);
    if (!fault.ok()) return state_->call->Finish(fault);
    state_->Take(request.id());
  }

  void OnHalfClose() override { state_->Close(); }
  void OnCancel() override { state_->Forget(); }

 private:
  class State : public std::enable_shared_from_this<State> {
   public:
    State(const LeaseApi* lease_api, CallPtr stream_call)
        : call(std::move(stream_call)), api_(lease_api) {}

    void Take(std::int64_t id) {
      {
        const std::lock_guard lock(mutex_);
        if (!refused_.ok()) return;
        if (waiting_.size() >= kWaitingMax) {
          waiting_.clear();
          api_->hits->Note(Limit::kLeases);
          return call->Finish(absl::ResourceExhaustedError("too many pending lease renewals"));
        }
        waiting_.push_back(id);
      }
      Work();
    }

    void Close() {
      {
        const std::lock_guard lock(mutex_);
        half_closed_ = true;
      }
      Work();
    }

    void Forget() {
      const std::lock_guard lock(mutex_);
      waiting_.clear();
    }

    const CallPtr call;

   private:
    static constexpr std::size_t kWaitingMax = 250'000;
    static constexpr int kUnderWayMax = 256;
    static constexpr std::size_t kUnreadBytesMax = std::size_t{256} << 10U;

    void Work() {
      while (const std::optional<std::int64_t> id = Next()) Begin(*id);
    }

    // The lease whose turn it is; none: somebody else will call Work when there is more to do.
    std::optional<std::int64_t> Next() {
      const std::lock_guard lock(mutex_);
      if (waiting_.empty()) {
        if ((half_closed_ || !refused_.ok()) && under_way_ == 0) call->Finish(refused_);
        return std::nullopt;
      }
      if (under_way_ >= kUnderWayMax || awaits_reader_) return std::nullopt;
      if (call->queued_bytes() > kUnreadBytesMax) {
        awaits_reader_ = true;
        call->NotifyDrained(kUnreadBytesMax / 2, [self = shared_from_this()] { self->OnRead(); });
        return std::nullopt;
      }
      ++under_way_;
      const std::int64_t id = waiting_.front();
      waiting_.pop_front();
      return id;
    }

    void OnRead() {
      {
        const std::lock_guard lock(mutex_);
        awaits_reader_ = false;
      }
      Work();
    }

    void Begin(std::int64_t id) {
      CallGuard* const guard = api_->guard;
      if (guard == nullptr || guard->open()) return Renew(id);
      const auto request = std::make_shared<pb::LeaseKeepAliveRequest>();
      request->set_id(id);
      guard->Check(kKeepAlivePath, call, *request,
                   [self = shared_from_this(), request](const absl::Status& refused) {
                     if (refused.ok() || self->OutlivesToken(refused, request->id())) {
                       return self->Renew(request->id());
                     }
                     self->End(request->id(), 0, refused);
                   });
    }

    // Until users or roles change, renewals go on for whom they began, though the token has ended:
    // few clients log in again before their lease dies.
    bool OutlivesToken(const absl::Status& refused, std::int64_t id) const {
      if (refused != storage::InvalidAuthTokenError() || call->caller() == nullptr) return false;
      storage::RequestNeeds needs;
      needs.written_leases.push_back(id);
      return api_->guard->CheckRead(*call, *api_->reader->Serializable(), needs).ok();
    }

    void Renew(std::int64_t id) {
      // A renewal needs no disk, so it goes on in the other outages.
      const ServiceState state = api_->facts->service();
      if (state.outage == Outage::kNoLeader) return End(id, 0, storage::NotServingError());
      const auto in_flight = state.refuses_requests() ? AwaitLeader() : nullptr;
      // The revision is taken before renewing: what the client saw then, the lease outlived.
      const std::int64_t revision = api_->reader->Serializable()->current_revision();
      api_->clock->Ask(id, true,
                       [self = shared_from_this(), id, revision,
                        in_flight](const absl::StatusOr<LeaseAnswer>& answer) {
                         if (in_flight != nullptr) *in_flight = false;
                         self->End(id, revision, answer);
                       });
    }

    // Sends a client that requires a leader to another member while its lease still lives, unless
    // the flag is cleared within about two election timeouts.
    std::shared_ptr<std::atomic<bool>> AwaitLeader() {
      if (!api_->after || call->Metadata("hasleader") != "true") return nullptr;
      auto in_flight = std::make_shared<std::atomic<bool>>(true);
      api_->after(absl::Seconds(api_->limits.ttl_seconds_min), [in_flight, call = call] {
        if (*in_flight) call->Finish(NoLeaderError());
      });
      return in_flight;
    }

    void End(std::int64_t id, std::int64_t revision, const absl::StatusOr<LeaseAnswer>& answer) {
      if (answer.ok()) {
        pb::LeaseKeepAliveResponse response;
        FillHeader(*api_->facts, revision, response.mutable_header());
        response.set_id(id);
        response.set_ttl(answer->granted_seconds);
        call->Write(response.SerializeAsString());
      }
      {
        const std::lock_guard lock(mutex_);
        --under_way_;
        if (!answer.ok()) {
          if (refused_.ok()) refused_ = answer.status();
          waiting_.clear();
        }
      }
      Work();
    }

    const LeaseApi* const api_;
    std::mutex mutex_;
    std::deque<std::int64_t> waiting_;
    int under_way_ = 0;
    bool awaits_reader_ = false;
    bool half_closed_ = false;
    // Ends the stream as soon as the other renewals under way are answered: the client's other
    // leases are not to die with the one that it must not renew.
    absl::Status refused_;
  };

  const std::shared_ptr<State> state_;
};

}  // namespace

void AddLeaseMethods(const LeaseLimits& limits, const ClientPorts& ports,
                     std::shared_ptr<const Quota> quota, MethodRows* rows) {
  const NodeFacts* const facts = ports.facts;
  const auto api = std::make_shared<const LeaseApi>(
      LeaseApi{limits, facts, ports.proposer, ports.reader, ports.guard, ports.lease_clock,
               ports.random, std::move(quota), ports.hits, ports.after, ports.large_answers});
  const auto row = [&](auto request, const char* path, auto method) {
    using Request = decltype(request);
    rows->AddUnary<Request>(path, facts,
                            [api, method](CallPtr call, std::unique_ptr<Request> owned) {
                              ((*api).*method)(std::move(call), std::move(owned));
                            });
  };
  row(pb::LeaseGrantRequest(), "/etcdserverpb.Lease/LeaseGrant", &LeaseApi::Grant);
  row(pb::LeaseRevokeRequest(), "/etcdserverpb.Lease/LeaseRevoke", &LeaseApi::Revoke);
  row(pb::LeaseTimeToLiveRequest(), "/etcdserverpb.Lease/LeaseTimeToLive", &LeaseApi::TimeToLive);
  row(pb::LeaseLeasesRequest(), "/etcdserverpb.Lease/LeaseLeases", &LeaseApi::Leases);

  Method keep_alive;
  keep_alive.path = kKeepAlivePath;
  keep_alive.kind = MethodKind::kBidiStream;
  keep_alive.on_stream = [api, facts, leader_bound = limits.leader_bound](
                             CallPtr call) -> std::unique_ptr<CallHandler> {
    if (leader_bound != nullptr) leader_bound->Add(call);
    const ServiceState state = facts->service();
    if (leader_bound != nullptr && EndsRenewals(state)) leader_bound->End();
    if (absl::Status refused = MethodRows::CheckLeaderWish(*call, *facts);
        !refused.ok() && !MayHaveLostTrackOfLeader(state)) {
      call->Finish(refused);
    }
    if (absl::Status refused = MethodRows::CheckLearnerStream(*call, *facts); !refused.ok()) {
      call->Finish(refused);
    }
    return std::make_unique<KeepAliveStream>(api.get(), std::move(call));
  };
  rows->Add(std::move(keep_alive));
}

}  // namespace stele::server
