#include "src/features/follow/kept_history.h"

#include <algorithm>
#include <optional>
#include <string>
#include <string_view>

#include "absl/functional/function_ref.h"
#include "src/base/status_macros.h"
#include "src/features/follow/source_watch.h"
#include "src/storage/mvcc/errors.h"

namespace stele::server {
namespace {

constexpr std::int64_t kRevisionsRead = 1000;

enum class Shared : std::uint8_t { kYes, kNo, kCompacted };

etcdserverpb::RangeRequest KeyAt(const std::string& key, std::int64_t revision) {
  etcdserverpb::RangeRequest request;
  request.set_key(key);
  request.set_revision(revision);
  return request;
}

// Returns the source's version of the key, or an empty string if the key does not exist.
absl::StatusOr<std::string> VersionAtSource(const FollowMember& member, const std::string& key,
                                            std::int64_t revision) {
  STELE_TRY_ASSIGN(const auto found,
                   member.Call<etcdserverpb::TxnResponse>(RangeCall(KeyAt(key, revision))));
  if (found.responses_size() != 1) return absl::InternalError("a malformed response");
  const auto& kvs = found.responses(0).response_range().kvs();
  return kvs.empty() ? "" : kvs[0].SerializeAsString();
}

// Whether both sides made the revision with the same first change.
absl::StatusOr<Shared> SharesRevision(const FollowMember& member, const storage::ReadView& view,
                                      std::int64_t revision) {
  if (revision == view.follow().plan().promoted_revision()) return Shared::kYes;
  if (revision > view.current_revision()) return Shared::kNo;
  if (revision < view.compact_revision()) return Shared::kCompacted;
  const std::string_view all("\0", 1);
  STELE_TRY_ASSIGN(const auto part,
                   view.ReadRevisionPart(all, all, {revision, 0}, /*with_prev_kv=*/false, 1));
  if (part.events.empty()) return Shared::kCompacted;
  const mvccpb::KeyValue& kv = *part.events.front().kv;
  const bool is_put = part.events.front().type == mvccpb::Event::PUT;
  auto version = VersionAtSource(member, kv.key(), revision);
  bool is_same = version.ok() && *version == (is_put ? kv.SerializeAsString() : "");
  if (is_same && !is_put) {
    version = VersionAtSource(member, kv.key(), revision - 1);
    is_same = version.ok() && !version->empty();
  }
  if (version.ok()) return is_same ? Shared::kYes : Shared::kNo;
  if (version.status() == storage::CompactedError()) version = VersionAtSource(member, kv.key(), 0);
  if (!version.ok()) return version.status();
  return *version == kv.SerializeAsString() ? Shared::kYes : Shared::kCompacted;
}

// Whether both clusters have the same history up to `last`. Both sides expire the same leases, so
// histories that have parted can end alike. Hence this also compares the revisions before `last`,
// back to a put. Of many deletions, it takes only the newest.
absl::StatusOr<Shared> SharesHistory(const FollowMember& member, const storage::ReadView& view,
                                     std::int64_t last) {
  constexpr std::int64_t kDeletionsCompared = 4;
  absl::StatusOr<Shared> newest = SharesRevision(member, view, last);
  if (!newest.ok() || *newest != Shared::kYes) return newest;
  const std::int64_t known = std::max(
      {last - kRevisionsRead, view.follow().plan().promoted_revision(), view.compact_revision()});
  const std::string_view all("\0", 1);
  for (std::int64_t revision = last - 1; revision > known; --revision) {
    STELE_TRY_ASSIGN(const auto part,
                     view.ReadRevisionPart(all, all, {revision, 0}, /*with_prev_kv=*/false, 1));
    const bool is_put = !part.events.empty() && part.events.front().type == mvccpb::Event::PUT;
    if (!is_put && last - revision > kDeletionsCompared) continue;
    absl::StatusOr<Shared> earlier = SharesRevision(member, view, revision);
    if (!earlier.ok() || *earlier == Shared::kNo) return earlier;
    if (is_put) break;
  }
  return newest;
}

// Tells the writes of etcd's clients from this cluster's writes and from expiries, in etcd's order.
class ClientWriteFinder {
 public:
  explicit ClientWriteFinder(const storage::ReadView* view) : view_(*view) {}

  bool IsClientWrite(const mvccpb::Event& event) {
    const std::int64_t revision = event.kv().mod_revision();
    if (!last_shared_ && HasEvent(view_, event).value_or(false)) return false;
    if (!last_shared_) last_shared_ = std::min(revision - 1, view_.current_revision());
    if (event.type() == mvccpb::Event::PUT) return true;
    etcdserverpb::RangeResponse before;
    return view_.Range(KeyAt(event.kv().key(), *last_shared_), &before).ok() &&
           (before.kvs().empty() || before.kvs(0).lease() == 0);
  }

 private:
  const storage::ReadView& view_;
  std::optional<std::int64_t> last_shared_;
};

// Passes the watch's events to `goes_on`. Returns whether it got to revision `last` before `end`.
absl::StatusOr<bool> ReadEventsUpTo(const FollowMember& member, SourceWatch* watch,
                                    std::int64_t last, absl::Duration end,
                                    absl::FunctionRef<bool(const mvccpb::Event&)> goes_on) {
  while (member.Now() < end) {
    if (*member.is_stopping) return absl::CancelledError();
    STELE_TRY_ASSIGN(const auto response, watch->Next(absl::Milliseconds(100)));
    if (!response.has_value()) continue;
    if (!std::ranges::all_of(response->events(), goes_on)) return false;
    const std::int64_t reached = response->events().rbegin()->kv().mod_revision();
    if (reached >= last && !response->fragment()) return true;
  }
  return false;
}

// Whether clients have written to etcd. It reads only as many revisions as one response holds.
absl::StatusOr<bool> HasClientWrites(const FollowMember& member, const storage::ReadView& view,
                                     std::int64_t last, absl::Duration end) {
  const std::int64_t known = std::max(
      {last - kRevisionsRead, view.follow().plan().promoted_revision(), view.compact_revision()});
  if (known == view.compact_revision()) {
    // The histories parted in revisions that this cluster has compacted, so nobody can tell why.
    STELE_TRY_ASSIGN(const Shared oldest, SharesRevision(member, view, known));
    if (oldest == Shared::kNo) return true;
  }
  if (known >= last) return false;
  ClientWriteFinder finder(&view);
  SourceWatch watch(member, known + 1);
  const absl::StatusOr<bool> has_read_all =
      ReadEventsUpTo(member, &watch, last, end,
                     [&](const mvccpb::Event& event) { return !finder.IsClientWrite(event); });
  // Someone else has compacted it, and may have written too.
  if (has_read_all.status() == storage::CompactedError()) return true;
  if (!has_read_all.ok()) return has_read_all.status();
  return !*has_read_all;  // in doubt, etcd is left to its clients
}

// Whether etcd's revisions after `shipped` and up to `last` may be more than expiries of leases.
absl::StatusOr<bool> MayHaveClientWrites(const FollowMember& member, std::int64_t shipped,
                                         std::int64_t last) {
  absl::Status failure;
  const auto is_expiry = [&](const mvccpb::Event& event) {
    if (event.type() == mvccpb::Event::PUT) return false;
    const absl::StatusOr<std::string> version = VersionAtSource(member, event.kv().key(), shipped);
    failure = version.status();
    mvccpb::KeyValue kv;
    return version.ok() && kv.ParseFromString(*version) && kv.lease() != 0;
  };
  SourceWatch watch(member, shipped + 1);
  const absl::StatusOr<bool> has_read_all =
      ReadEventsUpTo(member, &watch, last, member.Now() + kFirstResponseMax, is_expiry);
  failure.Update(has_read_all.status());
  // Someone else has compacted it, and may have written too.
  if (failure == storage::CompactedError()) return true;
  if (!failure.ok()) return failure;
  return !*has_read_all;
}

// For an etcd whose `last` revision is older than this cluster's compaction. Nothing is left to
// compare it with, so only the revisions that are known to have been shipped count as this
// cluster's.
absl::StatusOr<KeptSigns> ExamineCompactedRevisions(const FollowMember& member,
                                                    const storage::ReadView& view,
                                                    std::int64_t last) {
  const stelepb::FollowPlan& plan = view.follow().plan();
  const std::int64_t shipped =
      std::max({plan.promoted_revision(), plan.shipped_revision(), member.board->arrived()});
  // Of its compacted revisions, the store can still read the newest.
  KeptSigns signs{.has_own_revisions = last != shipped,
                  .cannot_catch_up = last + 1 < view.compact_revision()};
  if (last <= shipped) return signs;
  if (!member.Leads()) return absl::UnavailableError("the leader has yet to compare the histories");
  STELE_TRY_ASSIGN(signs.has_clients, MayHaveClientWrites(member, shipped, last));
  return signs;
}

// After an error, `signs` keeps what was found before it.
absl::Status ExamineOwnRevisions(const FollowMember& member, const storage::ReadView& view,
                                 std::int64_t last, absl::Duration end, KeptSigns* signs) {
  if (last > view.current_revision()) {
    STELE_TRY_ASSIGN(const Shared ours, SharesHistory(member, view, view.current_revision()));
    signs->lacks_nothing = ours == Shared::kYes;
  }
  const absl::StatusOr<bool> has_clients = HasClientWrites(member, view, last, end);
  if (has_clients.ok()) signs->has_clients = *has_clients;
  return has_clients.status();
}

}  // namespace

absl::StatusOr<KeptSigns> ExamineKeptSource(const FollowMember& member,
                                            const storage::ReadView& view,
                                            std::int64_t source_revision, bool must_decide) {
  if (source_revision < view.compact_revision()) {
    return ExamineCompactedRevisions(member, view, source_revision);
  }
  STELE_TRY_ASSIGN(const Shared newest, SharesHistory(member, view, source_revision));
  if (newest != Shared::kNo) {
    return KeptSigns{.lacks_nothing = source_revision == view.current_revision()};
  }
  if (!member.Leads()) return absl::CancelledError();  // the leader changes the plan
  KeptSigns signs{.has_own_revisions = true, .has_clients = true};
  for (const absl::Duration end = member.Now() + kFirstResponseMax; member.Now() < end;) {
    absl::Status status = ExamineOwnRevisions(member, view, source_revision, end, &signs);
    if (status.ok()) break;
    if (*member.is_stopping) return absl::CancelledError();
    if (!must_decide) return status;
    member.replica.host->Sleep(absl::Milliseconds(200));
  }
  return signs;
}

}  // namespace stele::server
