#include "src/client/election.h"

#include <algorithm>
#include <utility>

#include "src/client/resumption.h"
#include "src/client/retry.h"
#include "src/client/txn_builder.h"

namespace stele::client {

using etcdserverpb::RangeRequest;

absl::Status Election::Campaign(const std::string& value, absl::Time deadline) {
  auto first = place_.Enter(value);
  if (!first.ok()) return first.status();
  if (!*first) {
    absl::Status waited = place_.WaitForTurn(deadline);
    // A place that cannot be withdrawn goes with the session.
    if (!waited.ok() && !place_.Withdraw().value_or(false)) return waited;
  }
  leads_ = true;
  // A candidacy from before may have been with another value.
  return place_.value_in_place() == value ? absl::OkStatus() : Proclaim(value);
}

absl::Status Election::Proclaim(const std::string& value) {
  if (!leads_) return absl::FailedPreconditionError("election: not leader");
  auto answer = TxnBuilder()
                    .When(StillLeads())
                    .Then(PutOf(key(), value, {.lease = session_.lease_id()}))
                    .Commit(session_.client());
  if (!answer.ok()) return answer.status();
  leads_ = answer->succeeded();
  return leads_ ? absl::OkStatus() : absl::FailedPreconditionError("election: not leader");
}

absl::Status Election::Resign() {
  leads_ = false;
  return place_.Leave();
}

absl::StatusOr<Leader> LeaderOf(Client& client, const std::string& name) {
  auto answer =
      client.Get(QueuePlace::KeysOf(name),
                 {.limit = 1, .order = RangeRequest::ASCEND, .sort_by = RangeRequest::CREATE});
  if (!answer.ok()) return answer.status();
  if (answer->kvs().empty()) return absl::NotFoundError("election: no leader");
  return Leader{answer->header(), answer->kvs(0)};
}

LeaderObserver::LeaderObserver(Client& client, const std::string& name)
    : client_(client), keys_(QueuePlace::KeysOf(name)) {}

void LeaderObserver::Cancel() {
  absl::MutexLock lock(&mutex_);
  cancelled_ = true;
  if (watcher_ != nullptr) watcher_->Cancel();
}

absl::StatusOr<Leader> LeaderObserver::Next(absl::Time deadline) {
  const TimeLimit limit(deadline);
  while (true) {
    if (watcher_ == nullptr) {
      absl::Status loaded = LoadWithin(limit);
      if (!loaded.ok()) return loaded;
      if (auto news = News(unread_.header()); news.has_value()) return *std::move(news);
    }
    while (next_event_ < unread_.events_size()) {
      const mvccpb::Event& event = unread_.events(next_event_++);
      revision_ = event.kv().mod_revision();
      if (event.type() == mvccpb::Event::PUT) {
        candidates_[event.kv().create_revision()] = event.kv();
      } else {
        std::erase_if(candidates_, [&event](const auto& candidate) {
          return candidate.second.key() == event.kv().key();
        });
      }
      if (auto news = News(unread_.header()); news.has_value()) return *std::move(news);
    }
    auto response = NextOnSameConnection(*watcher_, limit);
    if (!response.ok() && !absl::IsUnavailable(response.status())) return response.status();
    if (!response.ok() || response->canceled()) {
      absl::MutexLock lock(&mutex_);
      watcher_.reset();
      continue;
    }
    unread_ = *std::move(response);
    next_event_ = 0;
  }
}

absl::Status LeaderObserver::LoadWithin(const TimeLimit& limit) {
  if (revision_ == 0) return Load({});
  for (int attempt = 1;; ++attempt) {
    absl::Status loaded = Load({std::clamp(limit.Left(), absl::Seconds(1), absl::Seconds(5))});
    if (!IsOutage(loaded)) return loaded;
    if (limit.IsOver()) return absl::DeadlineExceededError(loaded.message());
    absl::MutexLock lock(&mutex_);
    if (mutex_.AwaitWithTimeout(absl::Condition(&cancelled_), RetryPause(attempt))) {
      return absl::CancelledError("the watch was cancelled");
    }
  }
}

absl::Status LeaderObserver::Load(CallOptions options) {
  std::map<std::string, mvccpb::KeyValue> known;
  for (const auto& [created, kv] : candidates_) known[kv.key()] = kv;
  const absl::StatusOr<bool> resumes =
      revision_ == 0 ? false : CanResume(client_, keys_, revision_, known, options);
  if (!resumes.ok()) return resumes.status();
  if (!*resumes) {
    auto answer = client_.Range(GetOf(keys_), options);
    if (!answer.ok()) return answer.status();
    candidates_.clear();
    for (const auto& kv : answer->kvs()) candidates_[kv.create_revision()] = kv;
    unread_.Clear();
    *unread_.mutable_header() = answer->header();
    next_event_ = 0;
    revision_ = answer->header().revision();
  }
  absl::MutexLock lock(&mutex_);
  watcher_ = std::make_unique<Watcher>(client_, WatchOf(keys_, revision_ + 1));
  if (cancelled_) watcher_->Cancel();
  return absl::OkStatus();
}

std::optional<Leader> LeaderObserver::News(const etcdserverpb::ResponseHeader& header) {
  if (candidates_.empty()) return std::nullopt;
  const mvccpb::KeyValue& leader = candidates_.begin()->second;
  if (IsSameVersion(leader, told_)) return std::nullopt;
  told_ = leader;
  return Leader{header, leader};
}

}  // namespace stele::client
