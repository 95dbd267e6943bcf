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

absl::StatusOr<bool> QueuePlace::Enter(const std::string& value) {
  if (const absl::Status over = session_.Failure(); !over.ok()) return over;
  const RangeRequest oldest =
      GetOf(queue_, {.limit = 1, .order = RangeRequest::ASCEND, .sort_by = RangeRequest::CREATE});
  auto answer = TxnBuilder()
                    .When(CreateRevisionOf(key_) == 0)
                    .Then(PutOf(key_, value, {.lease = session_.lease_id()}))
                    .Then(oldest)
                    .Else(GetOf(KeyRange::One(key_)))
                    .Else(oldest)
                    .Commit(session_.client());
  if (!answer.ok()) return Explained(answer.status());
  if (answer->succeeded()) {
    create_revision_ = answer->header().revision();
    value_in_place_ = value;
  } else {
    const mvccpb::KeyValue& own = answer->responses(0).response_range().kvs(0);
    create_revision_ = own.create_revision();
    value_in_place_ = own.value();
  }
  turn_revision_ = answer->header().revision();
  turn_term_ = answer->header().raft_term();
  const auto& first = answer->responses(1).response_range().kvs();
  return first.empty() || first[0].create_revision() == create_revision_;
}

absl::StatusOr<bool> QueuePlace::Adopt(const std::string& value) {
  return ReadDespiteOutage(session_, TimeLimit(absl::InfiniteDuration()),
                           [&] { return Enter(value); });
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
    turn_term_ = in_front->header().raft_term();
    if (in_front->kvs().empty()) break;
    absl::Status gone =
        WaitForDeletion(in_front->kvs(0).key(), in_front->header().revision(), deadline);
    if (!gone.ok()) return gone;
  }
  // The wait may have been longer than the lease's life.
  auto own = ReadDespiteOutage(session_, limit,
                               [&] { return session_.client().Get(KeyRange::One(key_)); });
  if (own.ok() && (own->kvs().empty() || own->kvs(0).create_revision() != create_revision_)) {
    create_revision_ = 0;
    return Explained(
        absl::NotFoundError("the key that held this session's place in the queue was deleted"));
  }
  return Explained(own.status());
}

absl::Status QueuePlace::WaitUntilLost() {
  // The key is also read now and then, because the watch may be on a connection that has stalled.
  constexpr absl::Duration kReadInterval = absl::Seconds(10);
  for (int64_t revision = turn_revision_;;) {
    const absl::Status waited = WaitForDeletion(key_, revision, absl::Now() + kReadInterval);
    if (absl::Status over = session_.Failure(); !over.ok()) return over;
    const auto own = session_.client().Get(KeyRange::One(key_));
    if (own.ok() && (own->kvs().empty() || own->kvs(0).create_revision() != create_revision_)) {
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
  if (create_revision_ == 0) return absl::OkStatus();
  // Only the place that was taken: another owner of the lease may have made a new one since.
  const auto left =
      TxnBuilder().When(StillThere()).Then(DeleteOf(KeyRange::One(key_))).Commit(session_.client());
  if (left.ok()) create_revision_ = 0;
  return left.status();
}

etcdserverpb::Compare QueuePlace::StillThere() const {
  return CreateRevisionOf(key_) == create_revision_;
}

absl::Status QueuePlace::Explained(const absl::Status& status) const {
  if (status.ok()) return status;
  const absl::Status over = session_.Failure();
  return over.ok() ? status : over;
}

// A restored cluster's term begins at the time of the restore in milliseconds. Each second then
// outweighs the revisions that a restore can lose. Counting thousands also hides the small
// differences between the members' terms during an election.
int64_t QueuePlace::fencing_token() const {
  constexpr uint64_t kTermsPerStep = 1000;
  constexpr uint64_t kRevisionsPerStep = 1'000'000'000;
  return static_cast<int64_t>(turn_term_ / kTermsPerStep * kRevisionsPerStep) + create_revision_;
}

}  // namespace stele::client
