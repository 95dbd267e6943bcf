#include "src/features/follow/revision_txn.h"

#include <utility>
#include <vector>

#include "src/base/status_macros.h"

namespace stele::server {
namespace {

using etcdserverpb::RequestOp;

// etcd's default --max-txn-ops is 128, which a nested transaction shares with those around it.
constexpr std::size_t kFlatOpsMax = 128;
constexpr std::size_t kNestedOps = 42;
constexpr std::size_t kOpsMax = 20'000;
constexpr std::size_t kPartBytes = std::size_t{1} << 20U;

etcdserverpb::Compare ModifiedAt(const std::string& key, std::int64_t revision) {
  etcdserverpb::Compare compare;
  compare.set_target(etcdserverpb::Compare::MOD);
  compare.set_key(key);
  compare.set_mod_revision(revision);
  return compare;
}

absl::Status ForEachEvent(const storage::ReadView& view, const storage::EventBatch& batch,
                          const std::function<void(const storage::Event&)>& visit) {
  for (const storage::Event& event : batch.events) visit(event);
  const std::string_view all("\0", 1);
  for (std::optional<std::uint32_t> sub = 0; batch.too_large && sub;) {
    STELE_TRY_ASSIGN(const auto part, view.ReadRevisionPart(all, all, {batch.revision, *sub},
                                                            /*with_prev_kv=*/false, kPartBytes));
    for (const storage::Event& event : part.events) visit(event);
    sub = part.next_sub;
  }
  return absl::OkStatus();
}

// A put, or deletions of ascending keys.
struct Run {
  std::vector<RequestOp> operations;  // no more than kOpsMax
  std::string last_key;
  std::int64_t keys = 0;

  bool deletes() const { return operations.front().has_request_delete_range(); }
  const std::string& first_key() const { return operations.front().request_delete_range().key(); }
};

void AddToRuns(const storage::Event& event, std::vector<Run>* runs) {
  const mvccpb::KeyValue& kv = *event.kv;
  const bool is_put = event.type == mvccpb::Event::PUT;
  if (is_put || runs->empty() || !runs->back().deletes() || kv.key() <= runs->back().last_key) {
    runs->emplace_back();
  }
  Run& run = runs->back();
  run.last_key = kv.key();
  if (std::cmp_greater(++run.keys, kOpsMax)) return;
  RequestOp& operation = run.operations.emplace_back();
  if (!is_put) return operation.mutable_request_delete_range()->set_key(kv.key());
  operation.mutable_request_put()->set_key(kv.key());
  operation.mutable_request_put()->set_value(kv.value());
  operation.mutable_request_put()->set_lease(kv.lease());
}

// The first key of the run's range at a revision, and the count.
absl::StatusOr<etcdserverpb::RangeResponse> RangeOf(const storage::ReadView& view, const Run& run,
                                                    std::int64_t revision) {
  etcdserverpb::RangeRequest request;
  request.set_key(run.first_key());
  request.set_range_end(run.last_key + '\0');
  request.set_revision(revision);
  request.set_keys_only(true);
  request.set_limit(1);
  etcdserverpb::RangeResponse response;
  STELE_TRY(view.Range(request, &response));
  return response;
}

// Makes one operation of the run if it deleted all keys of its range.
absl::Status JoinDeletions(const storage::ReadView& view, std::int64_t revision, Run* run) {
  if (run->keys < 2) return absl::OkStatus();
  const auto before = RangeOf(view, *run, revision - 1);
  const auto after = RangeOf(view, *run, revision);
  if (!before.ok() || !after.ok()) return before.ok() ? after.status() : before.status();
  if (before->count() != run->keys || after->count() != 0) return absl::OkStatus();
  run->operations.resize(1);
  run->operations.front().mutable_request_delete_range()->set_range_end(run->last_key + '\0');
  run->keys = 1;
  return absl::OkStatus();
}

std::vector<RequestOp> Nested(std::vector<RequestOp> operations) {
  while (operations.size() > kNestedOps) {
    std::vector<RequestOp> groups;
    for (std::size_t i = 0; i < operations.size(); ++i) {
      if (i % kNestedOps == 0) groups.emplace_back();
      *groups.back().mutable_request_txn()->add_success() = std::move(operations[i]);
    }
    operations = std::move(groups);
  }
  return operations;
}

std::size_t KeysOf(const std::vector<Run>& runs) {
  std::size_t keys = 0;
  for (const Run& run : runs) keys += static_cast<std::size_t>(run.keys);
  return keys;
}

}  // namespace

absl::StatusOr<RevisionTxn> TxnOfRevision(const storage::ReadView& view,
                                          const storage::EventBatch& batch) {
  RevisionTxn made;
  std::vector<Run> runs;
  absl::Status status = ForEachEvent(view, batch, [&](const storage::Event& event) {
    if (runs.empty()) *made.txn.add_compare() = ModifiedAt(event.kv->key(), event.prev.main);
    if (event.type == mvccpb::Event::PUT) {
      made.is_made = ModifiedAt(event.kv->key(), batch.revision);
    }
    if (event.kv->lease() != 0) made.leases.insert(event.kv->lease());
    AddToRuns(event, &runs);
  });
  const bool is_large = KeysOf(runs) > kFlatOpsMax;
  for (Run& run : runs) {
    if (status.ok() && is_large) status = JoinDeletions(view, batch.revision, &run);
  }
  if (!status.ok()) return status;
  if (KeysOf(runs) > kOpsMax) {
    // No transaction deletes so many single keys.
    const auto before = RangeOf(view, runs.front(), batch.revision - 1);
    if (before.ok() && runs.size() == 1 && !before->kvs().empty()) {
      made.revoked_lease = before->kvs(0).lease();
    }
    if (made.revoked_lease == 0) return absl::OutOfRangeError("it has too many changes");
    return made;
  }
  std::vector<RequestOp> operations;
  for (Run& run : runs) std::ranges::move(run.operations, std::back_inserter(operations));
  if (operations.size() > kFlatOpsMax) operations = Nested(std::move(operations));
  for (RequestOp& operation : operations) *made.txn.add_success() = std::move(operation);
  return made;
}

}  // namespace stele::server
