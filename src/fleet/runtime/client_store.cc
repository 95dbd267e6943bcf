#include "src/fleet/runtime/client_store.h"

#include <utility>

#include "absl/strings/str_cat.h"
#include "src/base/status_macros.h"
#include "src/client/client.h"

namespace stele::fleet {

// Brings a follower's changes to the loop.
class ClientStore::Feed final : public Subscription {
 public:
  Feed(ClientStore& store, const std::string& prefix, std::function<void(Changes)> on_changes)
      : store_(store),
        on_changes_(std::make_shared<std::function<void(Changes)>>(std::move(on_changes))) {
    const auto deliver = [&loop = store.loop_, weak = std::weak_ptr(on_changes_)](Changes changes) {
      loop.Post([weak, changes = std::move(changes)]() mutable {
        if (const auto callback = weak.lock()) (*callback)(std::move(changes));
      });
    };
    // Presence reports a store that is away.
    auto complain = [warn = store.warn_, prefix,
                     last = absl::Status()](const absl::Status& error) mutable {
      if (absl::IsUnavailable(error) || absl::IsDeadlineExceeded(error)) return;
      if (std::exchange(last, error) == error) return;
      warn(absl::StrCat("cannot read ", prefix, ": ", error.message()));
    };
    follower_ = FollowPrefix(store.client_, prefix, deliver, std::move(complain));
    store_.followers_.insert(follower_.get());
  }

  ~Feed() override {
    store_.followers_.erase(follower_.get());
    // Its end may have to wait for a read.
    store_.workers_.Submit([follower = std::move(follower_)] {});
  }

 private:
  ClientStore& store_;
  const std::shared_ptr<std::function<void(Changes)>> on_changes_;
  std::shared_ptr<Follower> follower_;
};

ClientStore::ClientStore(client::Client& client, EventLoop& loop, Workers& workers,
                         absl::Duration renew_timeout, std::function<void(const std::string&)> warn)
    : client_(client),
      loop_(loop),
      workers_(workers),
      renew_timeout_(renew_timeout),
      warn_(std::move(warn)) {}

void ClientStore::Grant(int64_t ttl_seconds, std::function<void(absl::StatusOr<int64_t>)> done) {
  workers_.Call(
      loop_,
      [&client = client_, ttl_seconds]() -> absl::StatusOr<int64_t> {
        STELE_TRY_ASSIGN(const auto response, client.LeaseGrant(ttl_seconds));
        return response.id();
      },
      std::move(done));
}

void ClientStore::Renew(int64_t lease, std::function<void(absl::Status)> done) {
  workers_.Call(
      loop_,
      [&client = client_, lease, timeout = renew_timeout_] {
        return client.LeaseKeepAliveOnce(lease, {timeout}).status();
      },
      [this, done = std::move(done)](const absl::Status& status) {
        // A watch would take much longer to notice that its member has vanished.
        const bool is_silent = !status.ok() && !absl::IsNotFound(status);
        if (std::exchange(was_silent_, is_silent) && !is_silent) {
          for (Follower* follower : followers_) follower->Reconnect();
        }
        done(status);
      });
}

void ClientStore::Commit(Transaction transaction,
                         std::function<void(absl::StatusOr<Outcome>)> done) {
  workers_.Call(
      loop_,
      [&client = client_, transaction = std::move(transaction)] {
        return CommitTransaction(client, transaction);
      },
      std::move(done));
}

std::unique_ptr<Subscription> ClientStore::Follow(std::string prefix,
                                                  std::function<void(Changes)> on_changes) {
  return std::make_unique<Feed>(*this, prefix, std::move(on_changes));
}

}  // namespace stele::fleet
