#include "src/features/follow/fence.h"

#include <algorithm>
#include <string>

#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "fmt/format.h"
#include "spdlog/spdlog.h"
#include "src/base/status_macros.h"
#include "src/features/follow/source_leases.h"
#include "src/server/runtime/mutation.h"
#include "src/storage/mvcc/errors.h"

namespace stele::server {
namespace {

using stelepb::FollowRequest;

absl::StatusOr<stelepb::FollowResponse> TellStele(const FollowMember& member,
                                                  FollowRequest::Action action, std::uint64_t fence,
                                                  std::uint64_t generation,
                                                  absl::Duration timeout) {
  FollowRequest request;
  request.set_action(action);
  request.set_id(fence);
  request.set_cluster_id(member.replica.facts->cluster_id());
  request.set_generation(generation);
  return member.Call<stelepb::FollowResponse>(
      {"/stelepb.Stele/Follow", request.SerializeAsString(), timeout});
}

absl::Status SetAlarm(const FollowMember& member, etcdserverpb::AlarmRequest::AlarmAction action,
                      std::uint64_t fence, absl::Duration timeout,
                      etcdserverpb::AlarmType type = etcdserverpb::CORRUPT) {
  etcdserverpb::AlarmRequest request;
  request.set_action(action);
  request.set_memberid(fence);
  request.set_alarm(type);
  return member
      .Call<etcdserverpb::AlarmResponse>(
          {"/etcdserverpb.Maintenance/Alarm", request.SerializeAsString(), timeout})
      .status();
}

// Returns the member ID of an alarm. `text` is like "memberID:123 alarm:CORRUPT ". Listing the
// alarms would write to etcd's log.
std::uint64_t MemberOfAlarm(const std::string& text) {
  const std::size_t begin = text.find_first_of("0123456789");
  std::uint64_t id = 0;
  const bool has_id = begin != std::string::npos &&
                      absl::SimpleAtoi(text.substr(begin, text.find(' ', begin) - begin), &id);
  return has_id ? id : 0;
}

bool IsDead(const stelepb::FollowPlan& plan, std::uint64_t fence) {
  return std::ranges::contains(plan.dead_fences(), fence);
}

}  // namespace

bool SourceState::Has(std::uint64_t fence) const { return std::ranges::contains(fences, fence); }

bool SourceState::IsFrozenByOther(const stelepb::FollowPlan& plan) const {
  return follows_this_cluster || std::ranges::any_of(fences, [&](std::uint64_t fence) {
           return fence != plan.fence() && !IsDead(plan, fence);
         });
}

absl::StatusOr<SourceState> ReadSourceState(const FollowMember& member, absl::Duration timeout) {
  STELE_TRY_ASSIGN(const auto status, member.SourceStatus(timeout));
  SourceState state;
  state.revision = status.header().revision();
  state.applied_index = status.raftappliedindex();
  state.bytes = status.dbsize();
  for (const std::string& error : status.errors()) {
    if (absl::StrContains(error, "CORRUPT")) state.fences.push_back(MemberOfAlarm(error));
    state.is_out_of_space |= absl::StrContains(error, "NOSPACE");
  }
  const auto stele = TellStele(member, FollowRequest::STATUS, 0, 0, timeout);
  if (absl::IsUnimplemented(stele.status())) return state;
  if (!stele.ok()) return stele.status();
  const stelepb::FollowPlan& plan = stele->plan();
  state.is_stele = true;
  state.bytes = status.dbsizeinuse();
  state.generation = plan.generation();
  if (plan.phase() == stelepb::FollowPlan::DEMOTED) state.fences.push_back(plan.fence());
  state.follows_this_cluster = plan.source_cluster_id() == member.replica.facts->cluster_id() &&
                               (plan.phase() == stelepb::FollowPlan::FOLLOWING ||
                                plan.phase() == stelepb::FollowPlan::FREEZING);
  return state;
}

absl::StatusOr<stelepb::FollowResponse> RaiseFence(const FollowMember& member, bool is_stele,
                                                   const stelepb::FollowPlan& plan,
                                                   absl::Duration timeout) {
  if (is_stele) {
    return TellStele(member, FollowRequest::DEMOTE, plan.fence(), plan.generation(), timeout);
  }
  STELE_TRY(SetAlarm(member, etcdserverpb::AlarmRequest::ACTIVATE, plan.fence(), timeout));
  return stelepb::FollowResponse();
}

absl::Status FreezeKeptSource(const FollowMember& member, const stelepb::FollowPlan& plan) {
  // This alarm refuses puts and grants, but still allows revocations.
  absl::Status status = SetAlarm(member, etcdserverpb::AlarmRequest::ACTIVATE, plan.fence(),
                                 kSourceTimeout, etcdserverpb::NOSPACE);
  if (status.ok() && !Planted(Mutation::kFreezeKeepsSessions)) {
    status = RevokeForeignSessions(member);
  }
  if (!status.ok() && status != storage::CorruptError()) return status;
  return RaiseFence(member, /*is_stele=*/false, plan, kSourceTimeout).status();
}

absl::Status LiftDeadFences(const FollowMember& member, const SourceState& source,
                            const stelepb::FollowPlan& plan) {
  absl::Status status;
  for (const std::uint64_t fence : source.fences) {
    if (!IsDead(plan, fence)) continue;
    spdlog::info("follow: unfreezing the source");
    status.Update(
        source.is_stele
            ? TellStele(member, FollowRequest::RELEASE, fence, 0, kSourceTimeout).status()
            : SetAlarm(member, etcdserverpb::AlarmRequest::DEACTIVATE, fence, kSourceTimeout));
  }
  return status;
}

std::string OtherKeeperText(std::int64_t mark) {
  return fmt::format(
      "another follower has taken over from the source, and keeps it current; follow that cluster "
      "instead. Only if it is gone, run `etcdctl lease revoke {:016x}` at the source",
      mark);
}

std::int64_t KeeperMarkOf(const FollowMember& member) {
  return kKeeperMarkPrefix | static_cast<std::uint32_t>(member.replica.facts->cluster_id());
}

std::int64_t OtherKeeperOf(const FollowMember& member) {
  for (const storage::LeaseChange& lease : member.View()->Leases()) {
    if (IsKeeperMark(lease.id) && lease.ttl_seconds == kKeeperMarkTtlSeconds &&
        lease.id != KeeperMarkOf(member)) {
      return lease.id;
    }
  }
  return 0;
}

absl::Status ConfirmDemotion(const FollowMember& member, const stelepb::FollowPlan& plan) {
  return TellStele(member, FollowRequest::CONFIRM, plan.fence(), plan.generation(), kSourceTimeout)
      .status();
}

}  // namespace stele::server
