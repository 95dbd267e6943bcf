#include "src/features/follow/comparison.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_join.h"
#include "fmt/format.h"
#include "src/base/status_macros.h"
#include "src/features/follow/fence.h"
#include "src/features/follow/key_comparison.h"
#include "src/features/follow/source_poll.h"
#include "src/storage/tables/follow_rules.h"

namespace stele::server {
namespace {

constexpr absl::Duration kHashTimeout = absl::Minutes(2);
// etcd blocks its writes while it hashes, which takes about a tenth of a second for this size.
constexpr std::int64_t kHashedEtcdBytesMax = std::int64_t{32} << 20U;

// Compacts this store as far as the source, because hashes depend on the compact revision.
absl::Status CompactAsSource(const FollowMember& member, std::int64_t revision) {
  const Reader::View view = member.View();
  if (revision <= std::max<std::int64_t>(view->compact_revision(), 0)) return absl::OkStatus();
  stelepb::Command command;
  command.mutable_compact()->set_revision(revision);
  command.set_is_copied(!storage::ServesAlone(view->follow().plan()));
  const absl::Status status = member.replica.Propose(std::move(command));
  return absl::IsOutOfRange(status) ? absl::OkStatus() : status;
}

absl::StatusOr<MemberComparison> CompareHashes(const FollowMember& member, int endpoint) {
  STELE_TRY(member.Barrier(kSourceTimeout, endpoint).status());
  STELE_TRY_ASSIGN(const auto theirs,
                   member.Call<etcdserverpb::HashKVResponse>(
                       {"/etcdserverpb.Maintenance/HashKV", "", kHashTimeout, endpoint}));
  const std::int64_t revision = theirs.header().revision();
  STELE_TRY(CatchUpWith(member, revision).status());
  STELE_TRY(CompactAsSource(member, theirs.compact_revision()));
  const Reader::View view = member.View();
  if (view->compact_revision() > std::max<std::int64_t>(theirs.compact_revision(), 0)) {
    return absl::AbortedError(
        fmt::format("the source is not yet compacted at revision {}", view->compact_revision()));
  }
  STELE_TRY_ASSIGN(const storage::KvHash ours, view->HashKvAsSource(revision));
  return MemberComparison{revision, ours.hash == theirs.hash()};
}

MemberComparisons CompareAllHashes(const FollowMember& member) {
  MemberComparisons results;
  while (results.size() < member.source->endpoints().size() && member.Leads()) {
    results.push_back(CompareHashes(member, static_cast<int>(results.size())));
  }
  return results;
}

absl::StatusOr<MemberComparisons> CompactAndCompareKeys(const FollowMember& member,
                                                        absl::Duration spread) {
  const absl::StatusOr<std::int64_t> compacted = FindLaterCompaction(member);
  STELE_TRY(compacted.status());
  STELE_TRY(CatchUpWith(member, *compacted).status());
  STELE_TRY(CompactAsSource(member, *compacted));
  return CompareKeys(member, spread);
}

absl::Status RecordComparison(const FollowMember& member, const stelepb::FollowPlan& before,
                              const Comparison& comparison) {
  const SourcePosition position = ReadSourcePosition(member).value_or(SourcePosition());
  return member.Amend([&](stelepb::FollowPlan* plan) {
    const bool is_equal = comparison.difference.empty();
    plan->set_difference(comparison.difference);
    plan->set_equal_revision(is_equal ? comparison.revision : 0);
    plan->set_equal_time_ms(is_equal ? member.replica.host->UnixMilliseconds() : 0);
    plan->set_confirmed_ms(member.board->confirmed_ms());
    position.RecordIn(plan);
    return plan->halt().empty() && plan->phase() == before.phase() &&
           plan->promotions() == before.promotions();
  });
}

}  // namespace

Comparison JudgeMembers(const std::vector<std::string>& endpoints, const MemberComparisons& results,
                        bool by_hashes) {
  Comparison comparison;
  std::vector<std::string> equal;
  for (std::size_t i = 0; i < results.size(); ++i) {
    if (!results[i].ok()) continue;
    comparison.revision = std::max(comparison.revision, results[i]->revision);
    if (results[i]->is_equal) {
      equal.push_back(endpoints[i]);
    } else if (++comparison.differing_members == 1) {
      comparison.difference = fmt::format("the {} of {} at revision {} {} from this cluster's",
                                          by_hashes ? "hash" : "keys", endpoints[i],
                                          results[i]->revision, by_hashes ? "differs" : "differ");
    }
  }
  comparison.equal_members = static_cast<int>(equal.size());
  if (equal.empty() || comparison.differing_members == 0) return comparison;
  if (comparison.is_outvoted()) {
    comparison.difference = fmt::format(
        "the data of {} differs from that of most members of the source, and this cluster has the "
        "same fault; replace that member before you copy the source again",
        absl::StrJoin(equal, " and "));
    return comparison;
  }
  comparison.difference += ", and from that of another member of the source";
  if (comparison.equal_members == comparison.differing_members) {
    comparison.difference += fmt::format(" ({}); no majority shows which is right", equal.front());
  }
  return comparison;
}

absl::StatusOr<Comparison> CompareWithSource(const FollowMember& member, absl::Duration spread) {
  const stelepb::FollowPlan before = member.Plan();
  const std::vector<std::string>& endpoints = member.source->endpoints();
  if (endpoints.empty()) return absl::UnavailableError("this member was started without --follow");
  STELE_TRY_ASSIGN(const SourceState source, ReadSourceState(member, kSourceTimeout));
  const bool hashes = source.is_stele || source.bytes <= kHashedEtcdBytesMax;
  STELE_TRY_ASSIGN(const MemberComparisons results,
                   hashes ? CompareAllHashes(member) : CompactAndCompareKeys(member, spread));
  Comparison comparison = JudgeMembers(endpoints, results, hashes);
  if (comparison.revision == 0) {
    absl::Status failure = absl::CancelledError("this member is no longer the leader");
    for (const absl::StatusOr<MemberComparison>& result : results) {
      if (absl::IsCancelled(failure) || !IsUnreachable(result.status())) failure = result.status();
    }
    return failure;
  }
  STELE_TRY(RecordComparison(member, before, comparison));
  return comparison;
}

}  // namespace stele::server
