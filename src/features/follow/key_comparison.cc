#include "src/features/follow/key_comparison.h"

#include <algorithm>
#include <cstddef>
#include <string>
#include <utility>

#include "src/base/status_macros.h"
#include "src/storage/mvcc/errors.h"

namespace stele::server {
namespace {

constexpr absl::Duration kCatchUpTime = absl::Seconds(10);
constexpr std::int64_t kPageKeys = 1000;
constexpr std::size_t kPageBytes = std::size_t{1} << 20U;

std::string OpenBound() { return {'\0'}; }

bool AreEqualVersions(const mvccpb::KeyValue& one, const mvccpb::KeyValue& other) {
  return one.key() == other.key() && one.value() == other.value() &&
         one.create_revision() == other.create_revision() &&
         one.mod_revision() == other.mod_revision() && one.version() == other.version() &&
         one.lease() == other.lease();
}

absl::StatusOr<bool> IsEqualPage(const etcdserverpb::RangeResponse& ours,
                                 const absl::StatusOr<std::string>& bytes) {
  // The read was linearizable, so that member has lost a revision.
  if (bytes.status() == storage::FutureRevisionError()) return false;
  STELE_TRY_ASSIGN(const auto theirs, Parsed<etcdserverpb::TxnResponse>(bytes));
  if (theirs.responses_size() != 1) return absl::InternalError("a malformed response");
  return std::ranges::equal(ours.kvs(), theirs.responses(0).response_range().kvs(),
                            AreEqualVersions);
}

// Asks the members that have been equal so far. Returns whether any still is.
absl::StatusOr<bool> ComparePage(const FollowMember& member,
                                 const etcdserverpb::RangeRequest& range,
                                 const etcdserverpb::RangeResponse& ours,
                                 MemberComparisons* results) {
  std::vector<std::size_t> asked;
  std::vector<SourceCall> calls;
  for (std::size_t i = 0; i < results->size(); ++i) {
    if (!(*results)[i].value_or(MemberComparison()).is_equal) continue;
    asked.push_back(i);
    calls.push_back(RangeCall(range, kSourceTimeout, static_cast<int>(i)));
  }
  const std::vector<absl::StatusOr<std::string>> pages = member.CallAll(std::move(calls));
  bool is_any_equal = false;
  for (std::size_t i = 0; i < asked.size(); ++i) {
    const absl::StatusOr<bool> is_equal = IsEqualPage(ours, pages[i]);
    if (is_equal.status() == storage::CompactedError()) return is_equal.status();
    if (is_equal.ok()) {
      (*results)[asked[i]] = MemberComparison{range.revision(), *is_equal};
    } else {
      (*results)[asked[i]] = is_equal.status();
    }
    is_any_equal |= is_equal.value_or(false);
  }
  return is_any_equal;
}

// Compares at one revision. It starts at *from, and moves that past each page that it has compared.
absl::Status CompareKeysFrom(const FollowMember& member, absl::Duration hurry_at, std::string* from,
                             MemberComparisons* results) {
  STELE_TRY_ASSIGN(const auto barrier, member.Barrier());
  STELE_TRY_ASSIGN(const Reader::View view, CatchUpWith(member, barrier.revision()));
  for (bool has_more = true; has_more;) {
    if (!member.Leads()) return absl::CancelledError("this member is no longer the leader");
    etcdserverpb::RangeRequest range;
    range.set_key(*from);
    range.set_range_end(OpenBound());
    range.set_revision(barrier.revision());
    etcdserverpb::RangeResponse ours;
    STELE_TRY(view->RangePage(range, kPageKeys, kPageBytes, &ours, &has_more));
    // Without an end, etcd would count all later keys for each page.
    if (has_more) range.set_range_end(ours.kvs().rbegin()->key() + '\0');
    range.set_limit(ours.kvs_size() + 1);
    const absl::Duration asked_at = member.Now();
    const absl::StatusOr<bool> is_any_equal = ComparePage(member, range, ours, results);
    if (!is_any_equal.value_or(false)) return is_any_equal.status();
    *from = range.range_end();
    if (has_more && member.Now() < hurry_at) {
      // A switch makes its own comparison.
      if (member.Plan().has_request()) return absl::CancelledError("a switch has begun");
      member.replica.host->Sleep(std::min(19 * (member.Now() - asked_at), absl::Seconds(1)));
    }
  }
  return absl::OkStatus();
}

}  // namespace

absl::StatusOr<MemberComparisons> CompareKeys(const FollowMember& member, absl::Duration spread) {
  const absl::Duration hurry_at = member.Now() + spread;
  MemberComparisons results(member.source->endpoints().size(), MemberComparison{.is_equal = true});
  std::string from = OpenBound();
  while (true) {
    const std::string began = from;
    const absl::Status status = CompareKeysFrom(member, hurry_at, &from, &results);
    if (status.ok()) return results;
    // If a compaction overtakes the revision, the remaining keys are compared at a later one.
    if (status != storage::CompactedError() || from == began) return status;
  }
}

// Only HashKV and watches name the compact revision, and both may read the whole history.
absl::StatusOr<std::int64_t> FindLaterCompaction(const FollowMember& member) {
  STELE_TRY_ASSIGN(const auto barrier, member.Barrier());
  const std::int64_t known = std::max<std::int64_t>(member.View()->compact_revision(), 1);
  std::int64_t oldest = known;  // all earlier revisions are compacted
  for (std::int64_t readable = barrier.revision(); oldest < readable;) {
    etcdserverpb::RangeRequest range;
    range.set_key(OpenBound());
    range.set_revision(oldest == known ? known : oldest + (readable - oldest) / 2);
    const absl::Status status = member.CallAll({RangeCall(range)}).front().status();
    if (status.ok()) {
      readable = range.revision();
    } else if (status == storage::CompactedError()) {
      oldest = range.revision() + 1;
    } else {
      return status;
    }
  }
  return oldest > known ? oldest : 0;
}

absl::StatusOr<Reader::View> CatchUpWith(const FollowMember& member, std::int64_t revision) {
  absl::StatusOr<Reader::View> view = member.AwaitRevision(revision, kCatchUpTime);
  if (view.ok()) return view;
  return absl::UnavailableError("this cluster has not reached the source's revision");
}

}  // namespace stele::server
