#include "src/command/records/client_calls.h"

#include <chrono>
#include <condition_variable>
#include <mutex>
#include <thread>
#include <utility>

#include "absl/time/clock.h"
#include "src/base/status_macros.h"
#include "src/client/client.h"
#include "src/client/txn_builder.h"
#include "src/client/watcher.h"

namespace stele {
namespace {

constexpr int64_t kPageSize = 1000;

Entry EntryOf(const mvccpb::KeyValue& kv) {
  return {kv.key(), kv.value(), kv.mod_revision(), kv.version(), kv.lease()};
}

etcdserverpb::Compare CompareOf(const Guard& guard) {
  if (guard.field == Guard::Field::kVersion) return client::VersionOf(guard.key) == guard.equals;
  if (guard.field == Guard::Field::kLease) return client::LeaseOf(guard.key) == guard.equals;
  return client::ModRevisionOf(guard.key) == guard.equals;
}

Changes ChangesOf(const etcdserverpb::WatchResponse& response) {
  Changes changes;
  for (const mvccpb::Event& event : response.events()) {
    changes.entries.push_back(EntryOf(event.kv()));
    if (event.type() == mvccpb::Event::DELETE) changes.entries.back().value.reset();
    changes.revision = event.kv().mod_revision();
  }
  return changes;
}

absl::StatusOr<Changes> ReadRange(client::Client& client, const client::KeyRange& range) {
  Changes snapshot = {.is_snapshot = true};
  const absl::StatusOr<int64_t> revision =
      client.ReadInPages(range, kPageSize, [&](const etcdserverpb::RangeResponse& page) {
        for (const mvccpb::KeyValue& kv : page.kvs()) snapshot.entries.push_back(EntryOf(kv));
        return true;
      });
  if (!revision.ok()) return revision.status();
  snapshot.revision = *revision;
  return snapshot;
}

class RangeFollower final : public Follower {
 public:
  RangeFollower(client::Client& client, client::KeyRange range,
                std::function<void(Changes)> on_changes,
                std::function<void(const absl::Status&)> on_error)
      : client_(client),
        range_(std::move(range)),
        on_changes_(std::move(on_changes)),
        on_error_(std::move(on_error)),
        thread_([this] { Run(); }) {}

  ~RangeFollower() override {
    {
      const std::lock_guard lock(mutex_);
      stopped_ = true;
      if (watcher_ != nullptr) watcher_->Cancel();
    }
    wake_.notify_all();
    thread_.join();
  }

  void Reconnect() override {
    const std::lock_guard lock(mutex_);
    if (watcher_ != nullptr) watcher_->Cancel();
  }

 private:
  void Run() {
    while (true) {
      const absl::Status end = ReadAndWatch();
      std::unique_lock lock(mutex_);
      watcher_.reset();
      if (stopped_) return;
      if (end.ok()) continue;
      lock.unlock();
      on_error_(end);
      lock.lock();
      if (wake_.wait_for(lock, std::chrono::milliseconds(500), [this] { return stopped_; })) return;
    }
  }

  // Returns OK when the keys must be read again. That is after a compaction, and after every lost
  // connection: a store that was restored from a backup has a lower revision, and a resumed watch
  // would silently miss its changes.
  absl::Status ReadAndWatch() {
    STELE_TRY_ASSIGN(Changes snapshot, ReadRange(client_, range_));
    {
      const std::lock_guard lock(mutex_);
      if (stopped_) return absl::OkStatus();
      watcher_ = std::make_unique<client::Watcher>(client_,
                                                   client::WatchOf(range_, snapshot.revision + 1));
    }
    on_changes_(std::move(snapshot));
    while (true) {
      const auto response = watcher_->Next(absl::Now() + absl::Seconds(3));
      if (watcher_->reopened_count() > 0 || watcher_->cancelled()) return absl::OkStatus();
      if (absl::IsDeadlineExceeded(response.status())) continue;
      if (!response.ok()) return response.status();
      if (response->compact_revision() != 0) return absl::OkStatus();
      if (response->canceled()) return absl::AbortedError(response->cancel_reason());
      if (!response->events().empty()) on_changes_(ChangesOf(*response));
    }
  }

  client::Client& client_;
  const client::KeyRange range_;
  const std::function<void(Changes)> on_changes_;
  const std::function<void(const absl::Status&)> on_error_;
  std::mutex mutex_;
  std::condition_variable wake_;
  bool stopped_ = false;                      // guarded by mutex_
  std::unique_ptr<client::Watcher> watcher_;  // replaced under mutex_, by the thread
  std::thread thread_;                        // last, because it uses the other members
};

}  // namespace

absl::StatusOr<Changes> ReadSnapshot(client::Client& client, const std::string& prefix) {
  return ReadRange(client, client::KeyRange::Prefix(prefix));
}

absl::StatusOr<Entry> ReadEntry(client::Client& client, const std::string& key) {
  STELE_TRY_ASSIGN(const auto response, client.Get(client::KeyRange::One(key)));
  return response.kvs().empty() ? Entry{key, std::nullopt} : EntryOf(response.kvs(0));
}

absl::StatusOr<Outcome> CommitTransaction(client::Client& client, const Transaction& transaction) {
  client::TxnBuilder builder;
  for (const Guard& guard : transaction.guards) builder.When(CompareOf(guard));
  for (const Write& write : transaction.writes) {
    if (write.value) {
      builder.Then(client::PutOf(write.key, *write.value, {.lease = write.lease}));
    } else {
      builder.Then(client::DeleteOf(client::KeyRange::One(write.key)));
    }
  }
  STELE_TRY_ASSIGN(const auto response, builder.Commit(client));
  return Outcome{response.succeeded(), response.header().revision()};
}

std::unique_ptr<Follower> FollowPrefix(client::Client& client, const std::string& prefix,
                                       std::function<void(Changes)> on_changes,
                                       std::function<void(const absl::Status&)> on_error) {
  return FollowRange(client, client::KeyRange::Prefix(prefix), std::move(on_changes),
                     std::move(on_error));
}

std::unique_ptr<Follower> FollowRange(client::Client& client, client::KeyRange range,
                                      std::function<void(Changes)> on_changes,
                                      std::function<void(const absl::Status&)> on_error) {
  return std::make_unique<RangeFollower>(client, std::move(range), std::move(on_changes),
                                         std::move(on_error));
}

}  // namespace stele
