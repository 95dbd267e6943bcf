#include "src/features/follow/source_leases.h"

#include <algorithm>
#include <utility>

#include "src/base/status_macros.h"
#include "src/storage/mvcc/errors.h"

namespace stele::server {
namespace {

// Returns the first error other than `harmless`.
absl::Status FirstFailure(const std::vector<absl::StatusOr<std::string>>& results,
                          const absl::Status& harmless) {
  for (const absl::StatusOr<std::string>& result : results) {
    if (!result.ok() && result.status() != harmless) return result.status();
  }
  return absl::OkStatus();
}

template <class Request>
SourceCall CallWithId(const char* path, std::int64_t lease, absl::Duration timeout) {
  Request request;
  request.set_id(lease);
  return {path, request.SerializeAsString(), timeout};
}

// Returns whether the lease is gone or has that TTL. One with keys stays, because their deletion
// would be a revision of the source's own.
absl::StatusOr<bool> RevokeOtherGrant(const FollowMember& member, std::int64_t lease,
                                      std::int64_t ttl_seconds, absl::Duration timeout) {
  etcdserverpb::LeaseTimeToLiveRequest request;
  request.set_id(lease);
  request.set_keys(true);
  STELE_TRY_ASSIGN(const auto found, member.Call<etcdserverpb::LeaseTimeToLiveResponse>(
                                         {"/etcdserverpb.Lease/LeaseTimeToLive",
                                          request.SerializeAsString(), timeout}));
  if (found.grantedttl() == ttl_seconds) return true;
  if (!found.keys().empty()) return false;
  STELE_TRY(
      FirstFailure(member.CallAll({RevokeCall(lease, timeout)}), storage::LeaseNotFoundError()));
  return true;
}

}  // namespace

SourceCall RenewalCall(std::int64_t lease, absl::Duration timeout) {
  return CallWithId<etcdserverpb::LeaseKeepAliveRequest>("/etcdserverpb.Lease/LeaseKeepAlive",
                                                         lease, timeout);
}

SourceCall TimeToLiveCall(std::int64_t lease, absl::Duration timeout) {
  return CallWithId<etcdserverpb::LeaseTimeToLiveRequest>("/etcdserverpb.Lease/LeaseTimeToLive",
                                                          lease, timeout);
}

SourceCall RevokeCall(std::int64_t lease, absl::Duration timeout) {
  return CallWithId<etcdserverpb::LeaseRevokeRequest>("/etcdserverpb.Lease/LeaseRevoke", lease,
                                                      timeout);
}

SourceCall GrantCall(std::int64_t lease, std::int64_t ttl_seconds, absl::Duration timeout) {
  etcdserverpb::LeaseGrantRequest request;
  request.set_id(lease);
  request.set_ttl(ttl_seconds);
  return {"/etcdserverpb.Lease/LeaseGrant", request.SerializeAsString(), timeout};
}

absl::StatusOr<LeaseIds> ListSourceLeases(const FollowMember& member, absl::Duration timeout) {
  // A member lists what it has applied. A proxy may pass each call to another member.
  constexpr int kListsMax = 6;
  std::set<std::uint64_t> current_members;
  for (int lists = 1; lists <= kListsMax; ++lists) {
    for (int i = 0; i < lists; ++i) {
      STELE_TRY_ASSIGN(const auto barrier, member.Barrier(timeout));
      current_members.insert(barrier.member_id());
    }
    STELE_TRY_ASSIGN(const auto listed, member.Call<etcdserverpb::LeaseLeasesResponse>(
                                            {"/etcdserverpb.Lease/LeaseLeases", "", timeout}));
    if (!current_members.contains(listed.header().member_id())) continue;
    LeaseIds leases;
    for (const etcdserverpb::LeaseStatus& lease : listed.leases()) leases.insert(lease.id());
    return leases;
  }
  return absl::UnavailableError("another member has listed the leases");
}

absl::StatusOr<LeaseTtls> ReadSourceTtls(const FollowMember& member, const LeaseIds& leases,
                                         absl::Duration timeout) {
  std::vector<SourceCall> calls;
  for (const std::int64_t lease : leases) calls.push_back(TimeToLiveCall(lease, timeout));
  LeaseTtls ttls;
  for (const absl::StatusOr<std::string>& bytes : member.CallAll(std::move(calls))) {
    const auto response = Parsed<etcdserverpb::LeaseTimeToLiveResponse>(bytes);
    if (response.status() == storage::LeaseNotFoundError()) continue;
    if (!response.ok()) return response.status();
    if (response->grantedttl() > 0) ttls[response->id()] = response->grantedttl();
  }
  return ttls;
}

absl::StatusOr<LeaseTtls> ListSourceTtls(const FollowMember& member, LeaseTtls known,
                                         absl::Duration timeout) {
  STELE_TRY_ASSIGN(LeaseIds unknown, ListSourceLeases(member, timeout));
  std::erase_if(known, [&](const auto& lease) { return unknown.erase(lease.first) == 0; });
  absl::StatusOr<LeaseTtls> ttls = ReadSourceTtls(member, unknown, timeout);
  if (ttls.ok()) ttls->merge(known);
  return ttls;
}

absl::Status TakeLeases(const FollowMember& member, const storage::ReadView& before,
                        const LeaseTtls& source) {
  stelepb::FollowCommand command;
  stelepb::FollowCommand::Leases& changes = *command.mutable_leases();
  LeaseTtls lacking = source;
  for (const storage::LeaseChange& lease : before.Leases()) {
    const auto found = source.find(lease.id);
    if (found == source.end()) {
      changes.add_gone(lease.id);
    } else if (found->second == lease.ttl_seconds) {
      lacking.erase(lease.id);
    }
  }
  for (const auto& [id, ttl_seconds] : lacking) {
    stelepb::CopiedLease* const granted = changes.add_granted();
    granted->set_id(id);
    granted->set_ttl_seconds(ttl_seconds);
  }
  return changes.ByteSizeLong() == 0 ? absl::OkStatus() : member.Propose(std::move(command));
}

absl::Status CopySourceLeases(const FollowMember& member, bool rereads_ttls,
                              absl::Duration timeout) {
  const Reader::View before = member.View();
  LeaseTtls known;
  for (const storage::LeaseChange& lease : before->Leases()) {
    if (!rereads_ttls && !member.board->IsTtlInDoubt(lease.id)) known[lease.id] = lease.ttl_seconds;
  }
  const absl::StatusOr<LeaseTtls> ttls = ListSourceTtls(member, std::move(known), timeout);
  absl::Status status = ttls.ok() ? TakeLeases(member, *before, *ttls) : ttls.status();
  if (status.ok()) member.board->NoteTtlsRead(before->current_revision());
  return status;
}

absl::Status GrantAtSource(const FollowMember& member, const LeaseTtls& leases,
                           absl::Duration timeout) {
  std::vector<SourceCall> calls;
  for (const auto& [id, ttl_seconds] : leases) calls.push_back(GrantCall(id, ttl_seconds, timeout));
  return FirstFailure(member.CallAll(std::move(calls)), storage::LeaseExistsError());
}

absl::Status ShipGrants(const FollowMember& member, const LeaseTtls& wanted, LeaseTtls* at_source,
                        absl::Duration timeout) {
  LeaseTtls lacking;
  for (const auto& [id, ttl_seconds] : wanted) {
    if (const auto there = at_source->find(id); there != at_source->end()) {
      if (there->second == ttl_seconds) continue;
      STELE_TRY_ASSIGN(const bool is_free, RevokeOtherGrant(member, id, ttl_seconds, timeout));
      if (!is_free) continue;
    }
    lacking[id] = (*at_source)[id] = ttl_seconds;
  }
  return GrantAtSource(member, lacking, timeout);
}

absl::Status ShipLeasesAndCompaction(const FollowMember& member, LeaseTtls* at_source,
                                     const storage::ReadView& view, absl::Duration timeout) {
  LeaseTtls wanted;
  for (const storage::LeaseChange& lease : view.Leases()) wanted[lease.id] = lease.ttl_seconds;
  std::vector<SourceCall> calls;
  for (const auto& [id, ttl_seconds] : *at_source) {
    if (!wanted.contains(id)) calls.push_back(RevokeCall(id, timeout));
  }
  std::erase_if(*at_source, [&](const auto& lease) { return !wanted.contains(lease.first); });
  absl::Status status =
      FirstFailure(member.CallAll(std::move(calls)), storage::LeaseNotFoundError());
  if (status.ok()) status = ShipGrants(member, wanted, at_source, timeout);
  if (!status.ok() || view.compact_revision() <= 0) return status;
  etcdserverpb::CompactionRequest compaction;
  compaction.set_revision(view.compact_revision());
  return FirstFailure(
      member.CallAll({{"/etcdserverpb.KV/Compact", compaction.SerializeAsString(), timeout}}),
      storage::CompactedError());
}

absl::Status RevokeForeignSessions(const FollowMember& member) {
  STELE_TRY_ASSIGN(LeaseIds foreign, ListSourceLeases(member, kSourceTimeout));
  for (const storage::LeaseChange& lease : member.View()->Leases()) foreign.erase(lease.id);
  STELE_TRY_ASSIGN(const LeaseTtls ttls, ReadSourceTtls(member, foreign, kSourceTimeout));
  std::vector<SourceCall> calls;
  for (const auto& [id, ttl_seconds] : ttls) {
    if (absl::Seconds(ttl_seconds) < kLongLease) calls.push_back(RevokeCall(id, kSourceTimeout));
  }
  return FirstFailure(member.CallAll(std::move(calls)), storage::LeaseNotFoundError());
}

absl::Status LeaseUpkeep::Renew(const FollowMember& member, absl::Duration timeout) {
  STELE_TRY_ASSIGN(const LeaseIds leases, ListSourceLeases(member, timeout));
  std::erase_if(due_, [&](const auto& lease) { return !leases.contains(lease.first); });
  const absl::Duration now = member.Now();
  // The source may get a later grant of the same ID with a shorter TTL.
  for (const storage::LeaseChange& lease : member.View()->Leases()) {
    const auto due = due_.find(lease.id);
    if (due == due_.end()) continue;
    due->second = std::min(due->second, now + absl::Seconds(lease.ttl_seconds) / 4);
  }
  std::vector<SourceCall> calls;
  for (const std::int64_t lease : leases) {
    if (due_.try_emplace(lease, now).first->second <= now) {
      calls.push_back(RenewalCall(lease, timeout));
    }
  }
  absl::Status status;
  for (const absl::StatusOr<std::string>& bytes : member.CallAll(std::move(calls))) {
    const auto response = Parsed<etcdserverpb::LeaseKeepAliveResponse>(bytes);
    if (response.ok()) due_[response->id()] = now + absl::Seconds(response->ttl()) / 4;
    status.Update(response.status());
  }
  return status;
}

}  // namespace stele::server
