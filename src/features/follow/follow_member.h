// What the threads of following do with their own member and with the source. It owns nothing. The
// methods block for a bounded time, so the apply thread and the network threads must not call them.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "src/features/follow/follow_status.h"
#include "src/features/follow/source_gate.h"
#include "src/features/follow/view_waits.h"
#include "src/server/replication/blocking_replica.h"

namespace stele::server {

inline constexpr absl::Duration kSourceTimeout = absl::Seconds(5);

// A read as a Txn, so that the source's count of Range calls is that of its other clients.
SourceCall RangeCall(const etcdserverpb::RangeRequest& range,
                     absl::Duration timeout = kSourceTimeout, int endpoint = kAnyEndpoint);

// A linearizable read that returns nothing.
SourceCall BarrierCall(absl::Duration timeout = kSourceTimeout, int endpoint = kAnyEndpoint);

template <class Response>
absl::StatusOr<Response> Parsed(const absl::StatusOr<std::string>& bytes) {
  if (!bytes.ok()) return bytes.status();
  Response response;
  if (!response.ParseFromString(*bytes)) return absl::InternalError("a malformed response");
  return response;
}

class UsersCheck;

// Everything outlives this object.
struct FollowMember {
  BlockingReplica replica;
  SourceGate* source;
  ViewWaits* waits;
  FollowStatus* board;  // where the threads post their measurements and errors
  std::function<bool()> is_leader;
  std::function<std::uint64_t()> free_bytes;  // 0 if the disk is short
  const std::atomic<bool>* is_stopping;
  UsersCheck* users;

  absl::Duration Now() const { return replica.host->Now(); }
  std::int64_t NowMs() const { return replica.host->UnixMilliseconds(); }
  Reader::View View() const { return replica.reader->Serializable(); }
  stelepb::FollowPlan Plan() const { return View()->follow().plan(); }
  bool Leads() const { return !*is_stopping && is_leader(); }
  absl::StatusOr<Reader::View> AwaitView(ViewWaits::Condition condition,
                                         absl::Duration patience) const;
  absl::StatusOr<Reader::View> AwaitRevision(std::int64_t revision, absl::Duration patience) const;

  absl::Status Propose(stelepb::FollowCommand change) const;
  // Commits what `change` makes of the current plan, unless it returns false or changes nothing.
  absl::Status Amend(const std::function<bool(stelepb::FollowPlan*)>& change,
                     std::int64_t if_revision = 0, std::int64_t jump = 0) const;
  // Gives up keeping the clusters equal, unless there was a switch since `seen`.
  absl::Status Halt(const stelepb::FollowPlan& seen, const std::string& reason) const;

  // Makes the calls, many at a time, and returns their results in order.
  std::vector<absl::StatusOr<std::string>> CallAll(std::vector<SourceCall> calls) const;
  template <class Response>
  absl::StatusOr<Response> Call(SourceCall call) const {
    return Parsed<Response>(CallAll({std::move(call)}).front());
  }
  // Makes a linearizable read. The header has the source's revision and the responding member.
  absl::StatusOr<etcdserverpb::ResponseHeader> Barrier(absl::Duration timeout = kSourceTimeout,
                                                       int endpoint = kAnyEndpoint) const;
  absl::StatusOr<etcdserverpb::StatusResponse> SourceStatus(
      absl::Duration timeout = kSourceTimeout) const {
    return Call<etcdserverpb::StatusResponse>({"/etcdserverpb.Maintenance/Status", "", timeout});
  }
  // Downloads a snapshot, and reports the progress to `board`. Only the leader may omit `limit`.
  absl::StatusOr<std::unique_ptr<SourceCopy>> DownloadCopy(
      const std::string& activity, std::optional<absl::Duration> limit = std::nullopt) const;
};

}  // namespace stele::server
