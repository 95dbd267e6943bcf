#include "src/stele/supervisor/queue_claim.h"

#include <utility>

#include "absl/strings/str_cat.h"
#include "src/base/host_name.h"
#include "src/base/status_macros.h"
#include "src/client/queue_place.h"
#include "src/client/txn_builder.h"
#include "src/stele/status/queues.h"
#include "src/stele/supervisor/notice.h"

namespace stele::supervisor {
namespace {

ClaimState StateAfter(const absl::Status& end) {
  return IsRefusal(end) ? ClaimState::kRefused : ClaimState::kLost;
}

// The name, and who is first in its queue, as far as that can be read.
std::string DescribeHolder(client::Client& client, const std::string& name) {
  using etcdserverpb::RangeRequest;
  const auto first =
      client.Get(client::QueuePlace::KeysOf(name),
                 {.limit = 1, .order = RangeRequest::ASCEND, .sort_by = RangeRequest::CREATE});
  std::string held = text::Quoted(name) + " is held";
  if (!first.ok() || first->kvs().empty()) return held;
  const mvccpb::KeyValue& kv = first->kvs(0);
  if (kv.lease() == 0) {
    return absl::StrCat(held, " by the key ", text::Quoted(kv.key()),
                        ", which has no lease and never expires");
  }
  stelepb::HistoryRequest request;
  request.set_key(kv.key());
  request.set_min_revision(kv.create_revision());
  request.set_max_revision(kv.create_revision());
  if (const auto history = client::History({&client}, request);
      history.ok() && !history->changes().empty() &&
      history->changes(0).message().starts_with(status::kHostNote)) {
    held += " on " + text::Printable(history->changes(0).message());
  }
  return absl::StrCat(held, " by lease ", absl::Hex(kv.lease()));
}

// A lock of npm's etcd3 is one key with a lease, and so is one of python3-etcd3, under /locks/.
// Each key is read by itself, because the user may lack the permission for either.
absl::Status RefuseForeignLock(client::Client& client, const std::string& name) {
  for (const std::string& key : {name, "/locks/" + name}) {
    const auto found = client.Range(
        client::GetOf(client::KeyRange::One(key), {.serializable = true}), {absl::Seconds(1)});
    if (!found.ok() || found->kvs().empty() || found->kvs(0).lease() == 0) continue;
    return absl::InvalidArgumentError(absl::StrCat(
        "the key ", text::Quoted(key),
        " looks like a lock of npm's etcd3 or python3-etcd3, which this command "
        "cannot exclude; let all holders use the same client, or choose another name"));
  }
  return absl::OkStatus();
}

}  // namespace

QueueClaim::QueueClaim(client::Client& client, Options options, const Wakeups& wakeups)
    : client_(client), options_(std::move(options)), wakeups_(wakeups) {}

QueueClaim::~QueueClaim() {
  Want(false);
  if (releaser_.joinable()) releaser_.join();
}

void QueueClaim::Want(bool is_wanted) {
  if (is_wanted && releaser_.joinable()) releaser_.join();
  const std::lock_guard lock(mutex_);
  if (std::exchange(is_wanted_, is_wanted) == is_wanted) return;
  if (!is_wanted) {
    releaser_ = std::thread([this] { Release(); });
    return;
  }
  state_ = ClaimState::kPending;
  holder_ = std::thread([this] {
    const absl::Status end = Hold();
    const std::lock_guard ended(mutex_);
    if (!is_wanted_) return;
    failure_ = end;
    state_ = StateAfter(end);
    wakeups_.Notify();
  });
}

ClaimFacts QueueClaim::facts() const {
  const std::lock_guard lock(mutex_);
  if (session_ == nullptr) return {state_};
  // The holder's thread may not have noticed, if it waits for a member that cannot apply entries.
  const absl::Status end = state_ == ClaimState::kHeld ? session_->Failure() : absl::OkStatus();
  return {end.ok() ? state_ : StateAfter(end), session_->certain_until(),
          absl::Seconds(options_.ttl_seconds)};
}

absl::Status QueueClaim::failure() const {
  const std::lock_guard lock(mutex_);
  return state_ == ClaimState::kHeld && session_ != nullptr ? session_->Failure() : failure_;
}

QueueClaim::Turn QueueClaim::turn() const {
  const std::lock_guard lock(mutex_);
  return turn_;
}

absl::Status QueueClaim::Hold() {
  // Frequent renewals make up for the part of the TTL that stopping the program takes.
  auto created = client::Session::Create(client_, {.ttl_seconds = options_.ttl_seconds,
                                                   .renewals_per_ttl = 10,
                                                   .on_renewed = [this] { wakeups_.Notify(); }});
  if (!created.ok()) return created.status();
  const std::shared_ptr<client::Session> session = *std::move(created);
  {
    const std::lock_guard lock(mutex_);
    if (!is_wanted_) return absl::CancelledError();
    session_ = session;
  }
  client::QueuePlace place(*session, options_.name);
  // The key and its value are etcd's, so the host goes into the message of the change. If this
  // fails, as it does with etcd, Enter writes the key.
  client::TxnBuilder entry;
  entry.When(client::CreateRevisionOf(place.key()) == 0)
      .Then(client::PutOf(place.key(), options_.value, {.lease = session->lease_id()}));
  const bool has_key =
      client::Commit({&client_}, entry.request(), status::kHostNote + HostName()).ok();
  const absl::StatusOr<bool> is_first =
      has_key ? place.Adopt(options_.value) : place.Enter(options_.value, /*rewrites=*/false);
  if (!is_first.value_or(true)) {
    if (options_.gives_up) return absl::AlreadyExistsError(DescribeHolder(client_, options_.name));
    if (options_.logs_wait) Log("waiting, because " + DescribeHolder(client_, options_.name));
  }
  STELE_TRY(is_first.status());
  if (!*is_first) STELE_TRY(place.WaitForTurn(absl::InfiniteFuture()));
  if (options_.refuses_foreign_lock) STELE_TRY(RefuseForeignLock(client_, options_.name));
  {
    const std::lock_guard lock(mutex_);
    turn_ = {place.key(), place.turn_revision(), place.create_revision()};
    state_ = ClaimState::kHeld;
  }
  wakeups_.Notify();
  const client::Session::OverNotice over(*session, [this] { wakeups_.Notify(); });
  return place.WaitUntilLost();
}

void QueueClaim::Release() {
  std::unique_lock lock(mutex_);
  const std::shared_ptr<client::Session> session = std::exchange(session_, nullptr);
  lock.unlock();
  if (session != nullptr) session->Close().IgnoreError();  // otherwise the lease expires
  holder_.join();
  lock.lock();
  state_ = ClaimState::kNone;
  wakeups_.Notify();
}

std::string HostName() { return stele::OwnHostName(); }

}  // namespace stele::supervisor
