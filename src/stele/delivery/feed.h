// Reads the keys under a prefix and the registered services at one revision, and again after
// changes.
#pragma once

#include <condition_variable>
#include <memory>
#include <mutex>
#include <optional>
#include <set>
#include <string>
#include <thread>
#include <vector>

#include "src/command/records/client_calls.h"
#include "src/command/runner.h"
#include "src/stele/delivery/snapshot.h"
#include "src/stele/supervisor/notice.h"
#include "src/stele/supervisor/wakeups.h"

namespace stele::delivery {

using supervisor::Log;
using supervisor::Wakeups;

struct FeedOptions {
  std::vector<std::string> prefix;  // the layers; "" is all keys
  std::string domain;               // of the services; empty: they are not read
  std::set<std::string> services;   // those that are needed; empty: all
  std::string rollout;              // its name; empty: there is none
  absl::Duration min_healthy = absl::Seconds(5);
  bool allows_empty = false;
  bool is_once = false;
  absl::Duration wait = absl::Milliseconds(100);

  // All but the domain and the services.
  void Register(cli::FlagSet& flags);
  // Adds to those that are needed. "" is all.
  void AddServices(const std::string& of_domain, const std::set<std::string>& names);
  absl::Status Check(const cli::FlagSet& flags) const;
  // A first prefix without keys counts as a failure, unless that is allowed: it is usually a typing
  // error, an accidental delete or the wrong store.
  absl::Status RefuseEmpty(const Snapshot& snapshot) const;
};

class Feed {
 public:
  // `wakeups` must outlive the feed.
  Feed(const client::Caller& caller, FeedOptions options, const Wakeups& wakeups);
  Feed(const Feed&) = delete;
  Feed& operator=(const Feed&) = delete;
  ~Feed();

  // Returns the first snapshot. Unless the options say once, it may wait while the store is down,
  // and then follows the changes: each new snapshot notifies `wakeups`, and a failure is only
  // logged, unless it is permanent and so goes to Wakeups::Fail.
  absl::StatusOr<Snapshot> Start(bool waits = true);

  // The newest snapshot, if there is one that has not been taken.
  std::optional<Snapshot> Take();

  // Whether the store answers, but gives no snapshot, as after the loss of all keys or of a grant.
  bool is_refused();

  const client::Caller& caller() const { return caller_; }

 private:
  absl::StatusOr<Snapshot> Read();
  absl::Status ReadServices(Snapshot& snapshot);
  // Read, with what this user may read of the services. A refusal names all missing grants.
  absl::StatusOr<Snapshot> ReadFirst();
  void Run();
  void NoteFailure(const absl::Status& status);

  const client::Caller caller_;
  const FeedOptions options_;
  const Wakeups& wakeups_;
  text::Strings service_prefixes_;
  std::set<std::string> malformed_;  // the problems of service records that have been logged
  text::Strings empty_prefixes_;     // that have been logged

  std::mutex mutex_;  // for the next members
  std::condition_variable changed_;
  bool is_stale_ = false;
  bool is_stopped_ = false;
  std::optional<absl::StatusCode> failure_;  // that has been logged
  std::optional<Snapshot> newest_;

  std::thread thread_;
  std::vector<std::unique_ptr<stele::Follower>> followers_;
};

}  // namespace stele::delivery
