// Owns what the parts of following have measured on this member, for each other and for `stele
// follow status`. None of it is replicated or survives a restart. Any thread may use it.
#pragma once

#include <atomic>
#include <cstdint>
#include <deque>
#include <map>
#include <mutex>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "proto/follow.pb.h"
#include "src/base/invariants.h"
#include "src/raft/types.h"
#include "src/server/runtime/clock.h"

namespace stele::server {

// A lease with at least this TTL is taken for an expiry date, such as that of Kubernetes' events,
// and not for the session of a client.
inline constexpr absl::Duration kLongLease = absl::Hours(1);

inline constexpr char kReachTask[] = "cannot reach the source";

class FollowStatus {
 public:
  // Both outlive this object.
  FollowStatus(const Clock* clock, std::atomic<std::int64_t>* confirmed_ms)
      : clock_(*clock), confirmed_ms_(*confirmed_ms) {}

  // Forgets the revisions, because the direction or the leader has changed.
  void ResetLag();
  // Records the current revision of the cluster that takes the writes.
  void NoteWritten(std::int64_t revision);
  // Records the revision that the other cluster has reached.
  void NoteArrived(std::int64_t revision);
  std::int64_t written() const;
  std::int64_t arrived() const;

  // A linearizable read of the source, which began at that Unix time, has returned the revision.
  void NoteRead(std::int64_t began_ms, std::int64_t revision);
  // The time of the last such read whose revision has arrived, or 0.
  std::int64_t confirmed_ms() const { return confirmed_ms_; }
  void set_confirmed_ms(std::int64_t time_ms) { confirmed_ms_ = time_ms; }

  // Records the lists of an ApplyOutput, and the revision after them.
  void NoteWrites(const std::vector<std::int64_t>& copied,
                  const std::vector<std::int64_t>& forwarded, std::int64_t revision);
  // The time since the last write to the source that no member has forwarded.
  absl::Duration SinceDirectWrite();

  void NoteLeasesUsed(const std::vector<std::int64_t>& leases);
  // The time since a member has granted or renewed the lease at the source.
  absl::Duration SinceLeaseUsed(std::int64_t lease) const;

  // A client may have granted a lease's ID again with another TTL, which no watch reports. So the
  // TTL is in doubt from each revision that gives the lease a key, until it was read after that.
  void DoubtTtl(std::int64_t lease, std::int64_t revision);
  bool IsTtlInDoubt(std::int64_t lease) const;
  void NoteTtlsRead(std::int64_t revision);

  void NoteReachedBy(std::uint64_t member_id);
  // The members that have reached the source within that time, while another was the leader.
  std::set<raft::NodeId> ReachedWithin(absl::Duration time) const;

  // Whether the source has refused a poll, and accepted none since. The users here may then be out
  // of date.
  void set_is_refused(bool is_refused) { is_refused_ = is_refused; }
  bool is_refused() const { return is_refused_; }
  // Whether the member cannot tell who may use its copy (source_poll.h).
  void set_locked_out(bool is_locked_out) { is_locked_out_ = is_locked_out; }
  const std::atomic<bool>* locked_out() const { return &is_locked_out_; }

  // Sets the work in progress that the report shows. An empty text clears it.
  void SetActivity(std::string activity, std::uint64_t done = 0, std::uint64_t total = 0);
  void SetSourceClients(std::vector<std::string> signs);
  // An error counts as a problem once the task has failed for a few seconds.
  void SetOutcome(const std::string& task, const absl::Status& status);
  bool IsFailing(const std::string& task) const;

  // The lag is reported only if `keeps_equal`.
  void Report(bool keeps_equal, stelepb::FollowReport* report) const;

 private:
  struct Failure {
    std::string message;
    absl::Duration since;
  };
  void SweepWrites();

  const Clock& clock_;
  std::atomic<std::int64_t>& confirmed_ms_;
  std::atomic<bool> is_refused_ = false;
  std::atomic<bool> is_locked_out_ = false;
  mutable std::mutex mutex_;  // guards what follows
  std::int64_t written_ = 0;
  std::int64_t arrived_ = 0;
  absl::Duration written_at_ = clock_.Now();
  std::deque<std::pair<std::int64_t, absl::Duration>> under_way_;  // revisions, and since when
  absl::Duration last_lag_;
  std::deque<std::pair<std::int64_t, std::int64_t>> reads_;  // revisions, and Unix times
  std::map<std::int64_t, absl::Duration> unclaimed_;
  std::set<std::int64_t> claims_;  // of revisions that have not arrived
  absl::Duration direct_write_at_ = -absl::InfiniteDuration();
  std::map<std::int64_t, absl::Duration> leases_used_at_;
  absl::Duration forget_leases_at_;
  std::map<std::int64_t, std::int64_t> doubted_ttls_;  // revisions, by lease
  std::map<raft::NodeId, absl::Duration> reached_at_;
  std::string activity_;
  int percent_ = 0;
  std::vector<std::string> source_clients_;
  std::map<std::string, Failure> failures_;  // by task

  // The revisions under way are written and have not arrived. They and the reads are bounded.
  void CheckInvariants() const;
  const CheckedEachStep checked_{[this] { CheckInvariants(); }};
};

}  // namespace stele::server
