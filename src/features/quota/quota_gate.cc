#include "src/features/quota/quota_gate.h"

#include <algorithm>
#include <deque>
#include <optional>
#include <utility>

#include "absl/strings/str_cat.h"
#include "spdlog/spdlog.h"
#include "src/features/quota/request_cost.h"
#include "src/features/quota/token_bucket.h"
#include "src/features/quota/user_turns.h"
#include "src/server/rpc/forwarding_call.h"
#include "src/storage/tables/quota_record.h"

namespace stele::server {
namespace {

// A call over a rate waits at most so long. A refusal is as slow, which calms a client that
// retries.
constexpr absl::Duration kRateDelayMax = absl::Milliseconds(250);
// Calls that wait here do not count as running, or the connections of all users would queue behind
// them. Beyond this much they do, so that a larger flood stays in its sockets.
constexpr std::size_t kAsideBytesMax = std::size_t{32} << 20U;
constexpr std::size_t kCallBytes = 3000;
constexpr absl::Duration kQuotaWarningInterval = absl::Minutes(1);
// A quota is reported as refusing for so long after a refusal, or until its limits change.
constexpr absl::Duration kRefusingFor = absl::Minutes(5);

struct MemberQuota {
  QuotaName name;
  stelepb::QuotaLimits limits;
  TokenBucket writes;
  TokenBucket write_bytes;
  TokenBucket reads;
  std::int64_t refusals = 0;
  std::int64_t warnings = 0;
  absl::Duration logged_at = -absl::InfiniteDuration();
  absl::Duration refused_at = -absl::InfiniteDuration();

  void NoteExcess(const absl::Status& error, absl::Duration now) {
    ++(limits.warn_only() ? warnings : refusals);
    if (!limits.warn_only()) refused_at = now;
    if (now - logged_at < kQuotaWarningInterval) return;
    logged_at = now;
    spdlog::warn("{}{}", std::string(error.message()),
                 limits.warn_only() ? " (only a warning)" : "");
  }
};

struct Charge {
  MemberQuota* quota;
  TokenBucket* bucket;
  double cost;
  const char* unit;
};

void AddCharges(const RequestCost& cost, const std::string& user, MemberQuota* quota,
                std::vector<Charge>* charges) {
  const bool is_user = quota->name.is_user;
  if (is_user && quota->name.name != user) return;
  const auto is_covered = [&](std::string_view key) {
    return is_user || key.starts_with(quota->name.name);
  };
  std::size_t bytes = 0;
  for (const RequestCost::Put& put : cost.puts) bytes += is_covered(put.key) ? put.bytes : 0;
  if (cost.is_write && (is_user || bytes > 0)) {
    charges->push_back({quota, &quota->writes, 1, " writes"});
    charges->push_back({quota, &quota->write_bytes, static_cast<double>(bytes), " written bytes"});
  }
  if (cost.is_read && (is_user || std::ranges::any_of(cost.read_keys, is_covered))) {
    charges->push_back({quota, &quota->reads, 1, " reads"});
  }
}

// How long the request waits, or why it is refused.
absl::StatusOr<absl::Duration> Pay(const std::vector<Charge>& charges, absl::Duration now) {
  absl::Duration delay;
  for (const Charge& charge : charges) {
    const absl::Duration wait = charge.bucket->Wait(now);
    const bool only_warns = charge.quota->limits.warn_only();
    if (wait > kRateDelayMax) {
      const absl::Status error = storage::QuotaExceededError(
          charge.quota->name.is_user, charge.quota->name.name,
          absl::StrCat(charge.bucket->rate(), charge.unit, " a second on each member"));
      charge.quota->NoteExcess(error, now);
      if (!only_warns) return error;
    }
    if (!only_warns) delay = std::max(delay, wait);
  }
  for (const Charge& charge : charges) {
    if (charge.bucket->Wait(now) <= kRateDelayMax) charge.bucket->Take(charge.cost, now);
  }
  return delay;
}

// A write may end at once and so start the next. This keeps the stack flat.
void StartWrites(std::vector<UserTurns::Write> writes) {
  thread_local std::deque<UserTurns::Write>* pending = nullptr;
  if (writes.empty()) return;
  std::deque<UserTurns::Write> own;
  const bool is_outermost = pending == nullptr;
  if (is_outermost) pending = &own;
  for (UserTurns::Write& write : writes) pending->push_back(std::move(write));
  if (!is_outermost) return;
  for (; !own.empty(); own.pop_front()) own.front()();
  pending = nullptr;
}

}  // namespace

struct QuotaGate::State {
  std::map<std::string, MemberQuota> quotas;    // by setting
  std::map<std::string, std::int64_t> watches;  // by user
  UserTurns turns;
};

// Tells the gate how a write has ended.
class QuotaGate::ObservedCall final : public ForwardingCall {
 public:
  ObservedCall(const std::shared_ptr<Call>& call, std::shared_ptr<QuotaGate> gate,
               std::optional<std::string> user)
      : ForwardingCall(call),
        gate_(std::move(gate)),
        user_(std::move(user)),
        began_(gate_->deps_.now()) {
    set_caller(call->caller());
  }
  ~ObservedCall() override { Tell(absl::CancelledError()); }
  ObservedCall(const ObservedCall&) = delete;
  ObservedCall& operator=(const ObservedCall&) = delete;

 private:
  void OnEnd(const absl::Status& status, std::string_view /*response*/) override { Tell(status); }
  void Tell(const absl::Status& status) {
    if (!has_told_.exchange(true)) gate_->OnEnd(status, user_ ? &*user_ : nullptr, began_);
  }

  const std::shared_ptr<QuotaGate> gate_;
  const std::optional<std::string> user_;  // whose turn it is
  const absl::Duration began_;
  std::atomic<bool> has_told_ = false;
};

QuotaGate::QuotaGate(Dependencies deps)
    : QuotaPort(deps.write_delay_ms), deps_(std::move(deps)), state_(std::make_unique<State>()) {}

QuotaGate::~QuotaGate() = default;

void QuotaGate::OnSettings(const storage::ReadView& view) {
  const std::vector<stelepb::QuotaUse> stored = storage::QuotasOf(view.Settings("quota/"));
  const std::lock_guard lock(mutex_);
  std::map<std::string, MemberQuota> quotas;
  for (const stelepb::QuotaUse& each : stored) {
    const QuotaName name{each.is_user(), each.name()};
    MemberQuota& quota = quotas[QuotaSetting(name)] = state_->quotas[QuotaSetting(name)];
    if (quota.limits.SerializeAsString() != each.limits().SerializeAsString()) {
      quota.writes = quota.write_bytes = quota.reads = {};  // a debt does not outlive its limit
      quota.refused_at = -absl::InfiniteDuration();
    }
    quota.name = name;
    quota.limits = each.limits();
    quota.writes.set_rate(each.limits().writes());
    quota.write_bytes.set_rate(each.limits().write_bytes());
    quota.reads.set_rate(each.limits().reads());
  }
  set_has_quotas(!quotas.empty());
  state_->quotas = std::move(quotas);
}

void QuotaGate::Admit(std::shared_ptr<Call> call, const google::protobuf::Message& request,
                      Serve serve) {
  const RequestCost cost = CostOfRequest(request);
  std::size_t bytes = kCallBytes;
  for (const RequestCost::Put& put : cost.puts) bytes += put.bytes;
  absl::StatusOr<absl::Duration> delay = absl::ZeroDuration();
  if (has_quotas() && (cost.is_write || cost.is_read)) {
    const Call::CallerPtr caller = call->caller();
    const std::string user = caller == nullptr ? "" : caller->user();
    std::vector<Charge> charges;
    const std::lock_guard lock(mutex_);
    for (auto& [setting, quota] : state_->quotas) AddCharges(cost, user, &quota, &charges);
    delay = Pay(charges, deps_.now());
  }
  // A write that cannot step aside would hold up the reads and lease renewals of all clients.
  if (delay.ok() && delays_writes() && !cost.puts.empty() && aside_bytes_ <= kAsideBytesMax) {
    delay = std::max(*delay, absl::Milliseconds(write_delay_ms()));
  }
  if (delay.ok() && *delay == absl::ZeroDuration()) {
    return cost.is_write ? TakeTurn(std::move(call), bytes, std::move(serve))
                         : serve(std::move(call));
  }
  deps_.after(delay.value_or(kRateDelayMax),
              [self = shared_from_this(), call, bytes, aside = StepAside(*call, bytes),
               refusal = delay.status(), is_write = cost.is_write,
               serve = std::make_shared<Serve>(delay.ok() ? std::move(serve) : nullptr)] {
                if (!refusal.ok() || call->ended()) return call->Finish(refusal);
                is_write ? self->TakeTurn(call, bytes, std::move(*serve)) : (*serve)(call);
              });
}

std::shared_ptr<void> QuotaGate::StepAside(Call& call, std::size_t bytes) {
  if (aside_bytes_.load(std::memory_order_relaxed) > kAsideBytesMax) return nullptr;
  aside_bytes_ += bytes;
  call.StepAside();
  return {this,
          [self = shared_from_this(), bytes](void* /*gate*/) { self->aside_bytes_ -= bytes; }};
}

void QuotaGate::TakeTurn(std::shared_ptr<Call> call, std::size_t bytes, Serve serve) {
  const Call::CallerPtr caller = call->caller();
  if (caller == nullptr) {
    return serve(std::make_shared<ObservedCall>(call, shared_from_this(), std::nullopt));
  }
  std::unique_lock lock(mutex_);
  std::shared_ptr<void> aside =
      state_->turns.HasWaiting(caller->user()) ? StepAside(*call, bytes) : nullptr;
  UserTurns::Write write = [self = shared_from_this(), call = std::move(call), caller,
                            serve = std::move(serve), aside = std::move(aside)]() mutable {
    const auto observed = std::make_shared<ObservedCall>(call, self, caller->user());
    // A write whose client has given up must not overwrite what was written since.
    if (!call->ended()) serve(observed);
  };
  std::vector<UserTurns::Write> started =
      state_->turns.Offer(caller->user(), std::move(write), deps_.now());
  lock.unlock();
  StartWrites(std::move(started));
}

void QuotaGate::OnEnd(const absl::Status& status, const std::string* user, absl::Duration began) {
  const std::string refusing = status.ok() ? "" : storage::RefusingQuota(status);
  if (user == nullptr && refusing.empty()) return;
  const absl::Duration now = deps_.now();
  std::unique_lock lock(mutex_);
  if (const auto quota = state_->quotas.find(refusing); quota != state_->quotas.end()) {
    quota->second.NoteExcess(status, now);
  }
  if (user == nullptr) return;
  std::vector<UserTurns::Write> started =
      state_->turns.End(*user, status.ok() ? now - began : absl::InfiniteDuration(), now);
  lock.unlock();
  StartWrites(std::move(started));
}

absl::StatusOr<Call::CallerPtr> QuotaGate::AdmitWatch(const Call::CallerPtr& caller) {
  if (caller == nullptr || caller->user().empty()) return caller;
  const std::string& user = caller->user();
  {
    const std::lock_guard lock(mutex_);
    std::int64_t& watches = state_->watches[user];
    const auto quota = state_->quotas.find(QuotaSetting({true, user}));
    const std::int64_t most = quota == state_->quotas.end() ? 0 : quota->second.limits.watches();
    if (most > 0 && watches >= most) {
      const absl::Status error =
          storage::QuotaExceededError(true, user, absl::StrCat(most, " watches on each member"));
      quota->second.NoteExcess(error, deps_.now());
      if (!quota->second.limits.warn_only()) return error;
    }
    ++watches;
  }
  return Call::CallerPtr(caller.get(), [self = shared_from_this(), caller](const stelepb::Caller*) {
    const std::lock_guard lock(self->mutex_);
    if (--self->state_->watches[caller->user()] == 0) self->state_->watches.erase(caller->user());
  });
}

std::vector<stelepb::QuotaUse> QuotaGate::Use(const storage::ReadView& view) {
  std::vector<stelepb::QuotaUse> quotas = storage::QuotasOf(view.Settings(""));
  const std::lock_guard lock(mutex_);
  for (stelepb::QuotaUse& use : quotas) {
    const auto quota = state_->quotas.find(QuotaSetting({use.is_user(), use.name()}));
    if (quota == state_->quotas.end()) continue;
    use.set_refusals(quota->second.refusals);
    use.set_warnings(quota->second.warnings);
    use.set_is_refusing(deps_.now() - quota->second.refused_at < kRefusingFor);
    const auto watches = state_->watches.find(use.name());
    if (use.is_user() && watches != state_->watches.end()) use.set_watches(watches->second);
  }
  return quotas;
}

}  // namespace stele::server
