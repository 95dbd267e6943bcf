// What handlers may ask of the node. The loops implement these; a test implements them by hand.
//
// All calls are thread-safe and return at once. A `done` is called exactly once, by some thread of
// the node, after the node's request timeout at the latest; it must not block.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "proto/command.pb.h"
#include "src/raft/raw_node.h"
#include "src/server/metrics/limit_hits.h"
#include "src/server/rpc/call.h"
#include "src/server/rpc/service_state.h"
#include "src/storage/backup/backup_source.h"
#include "src/storage/mvcc/state_machine.h"

namespace stelepb {
class ReportResponse;
class WatchersResponse;
}  // namespace stelepb

namespace stele::server {

class ArchivePort;
class CallGuard;
class LargeAnswers;
class QuotaPort;
struct ApiMeters;

// Turns a command into a log entry and hands back what apply made of it.
class Proposer {
 public:
  using Done = absl::AnyInvocable<void(storage::CommandResult)>;

  virtual ~Proposer() = default;
  // A timeout ("etcdserver: request timed out") means that the outcome is unknown, not that the
  // command failed. Fills command->request_id.
  virtual void Propose(stelepb::Command* command, Done done) = 0;

  // Checked each time the command is offered to Raft, which may be long after it was made. If one
  // fails, the command is in no log and its result is CallOverError. Both may be null.
  struct Conditions {
    std::shared_ptr<const Call> call = nullptr;                  // is not over
    std::function<bool(const raft::RaftLog&)> on_log = nullptr;  // runs on Raft's thread
  };
  // The default is for proposers that never hold a command back.
  virtual void ProposeIf(Conditions&& /*conditions*/, stelepb::Command* command, Done done) {
    Propose(command, std::move(done));
  }

  // Whether commands may go to another cluster, which needs Command.password.
  virtual bool needs_passwords() const { return false; }

  // The same for a command that a client asked for: it carries the caller's name, and is proposed
  // again if it was refused only because users or roles had just changed. It is not proposed
  // once the call is over.
  void ProposeFor(const std::shared_ptr<Call>& call, stelepb::Command* command, Done done);
  // Knows the callers. REQUIRES: before the first call; outlives this.
  void set_guard(CallGuard* guard) { guard_ = guard; }

 private:
  CallGuard* guard_ = nullptr;
};

// Reads.
class Reader {
 public:
  using View = std::shared_ptr<const storage::ReadView>;
  using Done = absl::AnyInvocable<void(absl::StatusOr<View>)>;

  virtual ~Reader() = default;
  // A view that contains every write acknowledged anywhere before this call.
  virtual void Linearizable(Done done) = 0;
  // The same at once, if this member need not ask anybody; else null. For reads that are over so
  // soon that the caller's thread can do them.
  virtual View LinearizableNow() { return nullptr; }
  // What this member has, now.
  virtual View Serializable() = 0;
  // The same for work that the caller's thread has no time for.
  virtual void SerializableLater(Done done) { done(Serializable()); }
};

// Deadlines of leases: the leader's opinion, asked on any member.
struct LeaseAnswer {
  bool found = false;
  std::int64_t remaining_seconds = 0;  // whole seconds, rounded down
  std::int64_t granted_seconds = 0;
};

class LeaseClock {
 public:
  using Done = absl::AnyInvocable<void(absl::StatusOr<LeaseAnswer>)>;

  virtual ~LeaseClock() = default;
  // How long the lease still lives; with `renew`, after giving it its whole TTL again. Answered
  // only after leadership was confirmed, so a deposed leader promises nothing.
  virtual void Ask(std::int64_t lease_id, bool renew, Done done) = 0;

  using ListDone = absl::AnyInvocable<void(std::vector<std::int64_t>)>;
  // All leases that exist here, soonest deadline first, in this member's own opinion: a follower
  // does not know of renewals.
  virtual void List(ListDone done) = 0;
};

// Changes of who belongs to the cluster, asked on any member, and the leader's place.
class MemberChanger {
 public:
  using Done = absl::AnyInvocable<void(absl::StatusOr<std::vector<stelepb::MemberRecord>>)>;

  virtual ~MemberChanger() = default;
  // `change` is one of the member_* commands, complete but for the request id. Answers with the
  // members after it, by id; or with the wire's error. A timeout leaves the outcome open.
  virtual void Change(stelepb::Command change, Done done) = 0;
  // The same, but it is not attempted once the call is over.
  virtual void ChangeFor(const std::shared_ptr<Call>& /*call*/, stelepb::Command change,
                         Done done) {
    Change(std::move(change), std::move(done));
  }
  // Only on the leader; answers when `target` leads or did not manage to.
  virtual void MoveLeader(std::uint64_t target, absl::AnyInvocable<void(absl::Status)> done) = 0;
};

// Physical compaction.
class CompactionWatch {
 public:
  virtual ~CompactionWatch() = default;
  // `done` when everything that the compaction of `revision` makes superfluous is gone here.
  virtual void WhenCompacted(std::int64_t revision, absl::AnyInvocable<void()> done) = 0;
};

// Watches for handlers that wait for keys.
struct WatchListener {
  // Called by one thread, one at a time; must not block. Both may still be called, by another
  // thread, while End is.
  std::function<void(const etcdserverpb::WatchResponse&)> on_response;
  std::function<void(const absl::Status&)> on_end;  // once, at the latest
  // The call to which the responses lead: while it has much to send, the watch pauses, and when its
  // caller may not read the range any more, the watch ends. May be null.
  std::shared_ptr<Call> reader = nullptr;
};

class WatchSource {
 public:
  virtual ~WatchSource() = default;
  // Returns the watch's name, never 0. Calls nothing back before it returns.
  virtual std::uint64_t Begin(etcdserverpb::WatchCreateRequest request, WatchListener listener) = 0;
  // on_end follows.
  virtual void End(std::uint64_t watch) = 0;
};

// Facts about the node and the moment, for headers, Status and health.
struct NodeStatus {
  std::uint64_t cluster_id = 0;
  std::uint64_t member_id = 0;
  std::uint64_t leader_id = 0;  // 0: none known
  std::uint64_t raft_term = 0;
  std::uint64_t last_index = 0;
  std::uint64_t applied_index = 0;
  bool is_learner = false;
  std::uint64_t bytes_on_disk = 0;
  std::uint64_t bytes_in_use = 0;
  std::uint64_t keys_estimate = 0;
};

class NodeFacts {
 public:
  virtual ~NodeFacts() = default;
  virtual std::uint64_t cluster_id() const = 0;
  virtual std::uint64_t member_id() const = 0;
  virtual std::uint64_t raft_term() const = 0;
  virtual bool has_leader() const = 0;
  virtual bool is_learner() const { return false; }
  // A learner that is no spare serves little more than serializable reads.
  virtual bool serves_clients() const { return !is_learner(); }
  virtual ServiceState service() const { return {}; }
  virtual NodeStatus Status() const = 0;
  // The bytes in use of this member's store, a moment ago; cheap.
  virtual std::uint64_t store_bytes() const { return 0; }
};

// Gets a copy of this member's store, complete and unchanging.
using BackupDone =
    absl::AnyInvocable<void(absl::StatusOr<std::unique_ptr<storage::SnapshotContent>>)>;

using FollowDone = absl::AnyInvocable<void(absl::StatusOr<stelepb::FollowResponse>)>;

// What the handlers work with. Everything outlives the table.
struct ClientPorts {
  const NodeFacts* facts = nullptr;
  Proposer* proposer = nullptr;
  Reader* reader = nullptr;
  // For etcd's calls on keys, which on a follower also wait for the source. Null: `reader`.
  Reader* key_reader = nullptr;
  CompactionWatch* compaction = nullptr;
  LeaseClock* lease_clock = nullptr;
  MemberChanger* members = nullptr;
  WatchSource* watches = nullptr;
  ArchivePort* archive = nullptr;                 // none: there never is an archive
  std::shared_ptr<QuotaPort> quotas;              // none: no rate is limited
  const std::atomic<bool>* locked_out = nullptr;  // see AuthGate::set_locked_out
  CallGuard* guard = nullptr;                     // none: everybody may do everything
  std::function<std::uint64_t()> random;          // 64 random bits; any thread
  // Runs what reads the whole store, one after another, on a thread that nobody else waits for.
  std::function<void(absl::AnyInvocable<void()>)> in_background;
  // Runs a piece of a long answer; the pieces of all calls take turns on one thread.
  std::function<void(absl::AnyInvocable<void()>)> in_turn;
  // Gives disk space that holds garbage back. Blocks for as long as that takes; nobody else waits.
  std::function<absl::Status()> defragment;
  std::function<void(bool asks_for_own_format, BackupDone)> make_backup;
  // Runs what waits for the files of backups; one after another.
  std::function<void(absl::AnyInvocable<void()>)> with_files;
  // Runs a task not before the delay has passed.
  std::function<void(absl::Duration, std::function<void()>)> after;
  std::function<absl::Duration()> now;  // of a clock that never jumps
  // Told how each request ended (audit/audited_call.h); empty: nobody is.
  std::function<void(std::string line)> audit;
  ApiMeters* meters = nullptr;  // none: nothing is counted
  // How often limits were met.
  std::shared_ptr<LimitHits> hits = std::make_shared<LimitHits>();
  std::shared_ptr<LargeAnswers> large_answers;  // none: they are made like all others
  // For Stele.Report and Stele.Watchers; both leave the header empty.
  std::function<void(stelepb::ReportResponse*)> report = [](stelepb::ReportResponse*) {};
  // For Stele.Follow. The header has only the revision.
  std::function<void(const stelepb::FollowRequest&, FollowDone)> follow =
      [](const stelepb::FollowRequest&, FollowDone done) { done(stelepb::FollowResponse()); };
  // Decides a login. The followed cluster may know better than the hash that is stored here.
  using LoginDone = std::function<void(const absl::Status&)>;
  std::function<void(const std::string& user, const std::string& password, bool matches_hash,
                     const LoginDone&)>
      confirm_login;  // none: the hash decides
  using WatchersListed = std::function<void(stelepb::WatchersResponse*)>;
  std::function<void(std::size_t limit, const std::optional<std::string>& user, WatchersListed)>
      list_watchers;
};

}  // namespace stele::server
