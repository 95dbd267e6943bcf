#include "src/client/queue_place.h"

#include "absl/strings/str_cat.h"
#include "src/client/resumption.h"
#include "src/client/retry.h"
#include "src/client/txn_builder.h"
#include "src/client/watcher.h"

namespace stele::client {
namespace {

using etcdserverpb::RangeRequest;

// Repeats a read that no member has served. A member may fail at any moment of a long wait, and
// that must not cost the place in the queue.
template <typename Read>
auto ReadDespiteOutage(Session& session, const TimeLimit& limit, const Read& read) {
  while (true) {
    auto response = read();
    if (!IsEndpointFailure(response.status()) || limit.IsOver() ||
        session.WaitUntilOver(absl::Now() + absl::Milliseconds(100))) {
      return response;
    }
  }
}

}  // namespace

QueuePlace::QueuePlace(Session& session, const std::string& name)
    : session_(session),
      queue_(KeysOf(name)),
      key_(absl::StrCat(name, "/", absl::Hex(session.lease_id()))) {}

KeyRange QueuePlace::KeysOf(const std::string& name) {
  return KeyRange::Prefix(absl::StrCat(name, "/"));
}

absl::StatusOr<bool> QueuePlace::Enter(const std::string& value, bool rewrites) {
  if (const absl::Status over = session_.Failure(); !over.ok()) return over;
  const RangeRequest oldest =
      GetOf(queue_, {.limit = 1, .order = RangeRequest::ASCEND, .sort_by = RangeRequest::CREATE});
  TxnBuilder entry;
  entry.When(CreateRevisionOf(key_) == 0)
      .Then(PutOf(key_, value, {.lease = session_.lease_id()}))
      .Then(oldest)
      .Else(GetOf(KeyRange::One(key_)))
      .Else(oldest);
  if (rewrites) {
    entry.Else(PutOf(key_, value, {.lease = session_.lease_id(), .ignore_value = value.empty()}));
  }
  auto answer = entry.Commit(session_.client());
  if (!answer.ok()) return Explained(answer.status());
  create_revision_ = mod_revision_ = answer->header().revision();
  value_in_place_ = value;
  if (!answer->succeeded()) {
    const mvccpb::KeyValue& own = answer->responses(0).response_range().kvs(0);
    create_revision_ = own.create_revision();
    if (!rewrites) mod_revision_ = own.mod_revision();
    if (!rewrites || value.empty()) value_in_place_ = own.value();
  }
  turn_revision_ = answer->header().revision();
  const auto& first = answer->responses(1).response_range().kvs();
  return first.empty() || first[0].create_revision() == create_revision_;
}

absl::StatusOr<bool> QueuePlace::Adopt(const std::string& value) {
  return ReadDespiteOutage(session_, TimeLimit(absl::InfiniteDuration()),
                           [&] { return Enter(value, /*rewrites=*/false); });
}

absl::Status QueuePlace::WaitForTurn(absl::Time deadline) {
  const TimeLimit limit(deadline);
  while (true) {
    // Waiting for the next one in front wakes one waiter a turn, not all.
    const RangeRequest next = GetOf(queue_, {.limit = 1,
                                             .order = RangeRequest::DESCEND,
                                             .sort_by = RangeRequest::CREATE,
                                             .max_create_revision = create_revision_ - 1});
    auto in_front =
        ReadDespiteOutage(session_, limit, [&] { return session_.client().Range(next); });
    if (!in_front.ok()) return Explained(in_front.status());
    turn_revision_ = in_front->header().revision();
    if (in_front->kvs().empty()) break;
    absl::Status gone =
        WaitForDeletion(in_front->kvs(0).key(), in_front->header().revision(), deadline);
    if (!gone.ok()) return gone;
  }
  // The wait may have been longer than the lease's life.
  auto own = ReadDespiteOutage(session_, limit,
                               [&] { return session_.client().Get(KeyRange::One(key_)); });
  const absl::StatusOr<bool> is_kept = own.ok() ? Keep(*own) : own.status();
  if (!is_kept.value_or(true)) {
    create_revision_ = 0;
    return Explained(
        absl::NotFoundError("the key that held this session's place in the queue was deleted"));
  }
  return Explained(is_kept.status());
}

absl::Status QueuePlace::WaitUntilLost() {
  // The key is also read now and then, because the watch may be on a connection that has stalled.
  constexpr absl::Duration kReadInterval = absl::Seconds(10);
  for (int64_t revision = turn_revision_;;) {
    const absl::Status waited = WaitForDeletion(key_, revision, absl::Now() + kReadInterval);
    if (absl::Status over = session_.Failure(); !over.ok()) return over;
    const auto own = session_.client().Get(KeyRange::One(key_));
    if (own.ok() && !IsIn(*own)) {
      return absl::NotFoundError("the key of this session was deleted");
    }
    if (own.ok()) revision = own->header().revision();
    if (!absl::IsDeadlineExceeded(waited)) session_.WaitUntilOver(absl::Now() + absl::Seconds(1));
  }
}

absl::Status QueuePlace::WaitForDeletion(const std::string& key, int64_t revision,
                                         absl::Time deadline) {
  Watcher watcher(session_.client(), WatchOf(KeyRange::One(key), revision + 1));
  const Session::OverNotice stop(session_, [&watcher] { watcher.Cancel(); });
  while (true) {
    auto response = NextOnSameConnection(watcher, TimeLimit(deadline));
    // The store may have been restored to a state without the key.
    if (absl::IsUnavailable(response.status())) return session_.Failure();
    if (!response.ok()) return Explained(response.status());
    // A compaction has passed the watch by: whoever asked looks again who is in front.
    if (response->canceled()) return absl::OkStatus();
    for (const auto& event : response->events()) {
      if (event.type() == mvccpb::Event::DELETE) return absl::OkStatus();
    }
  }
}

absl::Status QueuePlace::Leave() {
  while (create_revision_ != 0) {
    const auto left = Removal().Else(GetOf(KeyRange::One(key_))).Commit(session_.client());
    if (!left.ok()) return left.status();
    if (left->succeeded() || !IsIn(left->responses(0).response_range())) break;
    mod_revision_ = left->responses(0).response_range().kvs(0).mod_revision();
  }
  create_revision_ = 0;
  return absl::OkStatus();
}

absl::StatusOr<bool> QueuePlace::Withdraw() {
  if (create_revision_ == 0) return false;
  const auto answer =
      TxnBuilder()
          .When(Operand(etcdserverpb::Compare::CREATE, queue_) > create_revision_ - 1)
          .Then(GetOf(KeyRange::One(key_)))
          .Else(Removal().request())
          .Commit(session_.client());
  if (!answer.ok()) return answer.status();
  if (!answer->succeeded() || !IsIn(answer->responses(0).response_range())) {
    create_revision_ = 0;
    return false;
  }
  if (absl::Status over = session_.Failure(); !over.ok()) return over;
  turn_revision_ = answer->header().revision();
  return Keep(answer->responses(0).response_range());
}

absl::StatusOr<bool> QueuePlace::Keep(const etcdserverpb::RangeResponse& own) {
  if (!IsIn(own)) return false;
  value_in_place_ = own.kvs(0).value();
  if (own.kvs(0).mod_revision() == mod_revision_) return true;
  const auto kept = TxnBuilder()
                        .When(StillThere())
                        .Then(PutOf(key_, "", {.ignore_value = true, .ignore_lease = true}))
                        .Commit(session_.client());
  if (!kept.ok()) return kept.status();
  mod_revision_ = kept->header().revision();
  return kept->succeeded();
}

TxnBuilder QueuePlace::Removal() const {
  return TxnBuilder()
      .When(StillThere())
      .When(ModRevisionOf(key_) == mod_revision_)
      .Then(DeleteOf(KeyRange::One(key_)));
}

bool QueuePlace::IsIn(const etcdserverpb::RangeResponse& own) const {
  return !own.kvs().empty() && own.kvs(0).create_revision() == create_revision_;
}

etcdserverpb::Compare QueuePlace::StillThere() const {
  return CreateRevisionOf(key_) == create_revision_;
}

absl::Status QueuePlace::Explained(const absl::Status& status) const {
  if (status.ok()) return status;
  const absl::Status over = session_.Failure();
  return over.ok() ? status : over;
}

}  // namespace stele::client
