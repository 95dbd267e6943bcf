// Txn.
#include <cstddef>

#include "src/base/status_macros.h"
#include "src/raft/check.h"
#include "src/storage/mutation.h"
#include "src/storage/mvcc/errors.h"
#include "src/storage/mvcc/range.h"
#include "src/storage/mvcc/snapshot_source.h"
#include "src/storage/state_machine/apply_pass.h"
#include "src/storage/state_machine/apply_rules.h"
#include "src/storage/state_machine/response_reads.h"
#include "src/storage/state_machine/txn.h"

namespace stele::storage {

namespace {

// See MeasuresRanges. No flag: all members must judge alike.
constexpr std::size_t kAnswerBytesMax = std::size_t{64} << 20U;

class PassTxnStore : public TxnStore {
 public:
  explicit PassTxnStore(ApplyPass& pass) : pass_(pass) {}

  const KeySource& Latest() const override { return pass_.writes; }
  std::int64_t RevisionNow() const override { return pass_.writes.RevisionNow(); }

  absl::Status Range(const etcdserverpb::RangeRequest& request,
                     etcdserverpb::RangeResponse* response) override {
    ++pass_.output.counts.ranges;
    // The revision is judged against the state before the transaction, whose own writes have none
    // yet. Unlike outside a transaction, a negative one may be compacted.
    const std::int64_t revision = request.revision();
    if (revision > pass_.state.current_revision) return FutureRevisionError();
    const std::int64_t compacted = Planted(Mutation::kTxnReadsByGarbage)
                                       ? pass_.state.compaction.finished
                                       : pass_.state.compact_revision;
    if (revision != 0 && revision < compacted) return CompactedError();
    response->mutable_header()->set_revision(RevisionNow());
    STELE_TRY(CheckRange(request));
    if (MeasuresRanges(pass_.apply_rule)) STELE_TRY(Measure(request, *response));
    NoteRead(pass_, revision > 0 ? Revision{revision, kSubMax} : pass_.writes.LastChange(),
             request);
    return Count(absl::OkStatus());
  }
  absl::Status Put(etcdserverpb::PutRequest* request,
                   etcdserverpb::PutResponse* response) override {
    return Count(ApplyPut(pass_, PutPlace::kInTxn, request, response));
  }
  absl::Status DeleteRange(const etcdserverpb::DeleteRangeRequest& request,
                           etcdserverpb::DeleteRangeResponse* response) override {
    return Count(ApplyDeleteRange(pass_, request, response));
  }

 private:
  absl::Status Count(absl::Status outcome) {
    ++pass_.operation;
    return outcome;
  }

  absl::Status Measure(const etcdserverpb::RangeRequest& request,
                       const etcdserverpb::RangeResponse& only_header) {
    // The pass began at the current revision: see StateMachine::Apply.
    const std::int64_t revision = request.revision();
    STELE_CHECK(revision <= 0 || pass_.writes.IsEmpty() || pass_.writes.HasDraft());
    const std::size_t most = kAnswerBytesMax - answer_bytes_;
    const absl::StatusOr<std::size_t> bytes =
        revision <= 0 ? MeasureRange(pass_.writes, request, most)
                      : MeasureRange(HistoricalSource(LatestSource(pass_.writes.base()), revision),
                                     request, most);
    if (absl::IsCancelled(bytes.status())) return TxnAnswerTooLargeError();
    if (!bytes.ok()) return bytes.status();
    answer_bytes_ += only_header.ByteSizeLong() + *bytes;
    return answer_bytes_ > kAnswerBytesMax ? TxnAnswerTooLargeError() : absl::OkStatus();
  }

  ApplyPass& pass_;
  std::size_t answer_bytes_ = 0;  // of all ranges
};

}  // namespace

absl::Status ApplyTxn(ApplyPass& pass, etcdserverpb::TxnRequest* request,
                      etcdserverpb::TxnResponse* response) {
  PassTxnStore store(pass);
  ApplyCounts& counts = pass.output.counts;
  const std::uint64_t before = counts.puts + counts.deletes + counts.ranges;
  absl::Status status = RunTxn(store, request, response);
  if (counts.puts + counts.deletes + counts.ranges > before + 1) ++counts.txns;
  // A read that sees the whole revision can use the counts of keys.
  if (pass.result->reads != nullptr) {
    for (ResponseReads::Read& read : pass.result->reads->reads) {
      if (read.last == pass.writes.LastChange()) read.last.sub = kSubMax;
    }
  }
  return status;
}

}  // namespace stele::storage
