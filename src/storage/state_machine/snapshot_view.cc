#include "src/storage/state_machine/snapshot_view.h"

#include <string>
#include <utility>

#include "src/raft/check.h"
#include "src/storage/mvcc/change_log.h"
#include "src/storage/mvcc/errors.h"
#include "src/storage/mvcc/event_reader.h"
#include "src/storage/mvcc/kv_hash.h"
#include "src/storage/mvcc/lease_index.h"
#include "src/storage/mvcc/meta_keys.h"
#include "src/storage/mvcc/range.h"
#include "src/storage/mvcc/revision_times.h"
#include "src/storage/mvcc/snapshot_source.h"
#include "src/storage/state_machine/history.h"
#include "src/storage/state_machine/txn.h"
#include "src/storage/tables/alarm_table.h"
#include "src/storage/tables/follow_rules.h"
#include "src/storage/tables/lease_table.h"
#include "src/storage/tables/member_table.h"
#include "src/storage/tables/setting_table.h"
#include "src/storage/wal/crc32c.h"

namespace stele::storage {

namespace {

// The tables of leases and members are small and their readers have no way to report damage.
template <class Value>
Value ValueOrStop(absl::StatusOr<Value> value) {
  STELE_CHECK(value.ok());
  return *std::move(value);
}

class SnapshotView : public ReadView {
 public:
  SnapshotView(std::shared_ptr<const EngineSnapshot> snapshot, const StoredState& state,
               ViewTables tables, std::shared_ptr<ReadMemory> memory,
               std::optional<std::uint64_t> key_count)
      : snapshot_(std::move(snapshot)),
        memory_(std::move(memory)),
        latest_(*snapshot_, state.current_revision, memory_.get()),
        state_(state),
        tables_(std::move(tables)),
        key_count_(key_count) {}

  raft::Index applied_index() const override { return state_.applied.index; }
  std::int64_t current_revision() const override { return state_.current_revision; }
  std::int64_t compact_revision() const override { return state_.compact_revision; }
  std::uint64_t compacted_versions() const override { return tables_.compacted_versions; }
  const KeySource& latest() const { return latest_; }

  absl::Status Range(const etcdserverpb::RangeRequest& request,
                     etcdserverpb::RangeResponse* response) const override {
    RangeBounds any;
    return RangeWithHeader(request, &any, response);
  }
  absl::Status RangeWithHeader(const etcdserverpb::RangeRequest& request, RangeBounds* left,
                               etcdserverpb::RangeResponse* response) const {
    response->mutable_header()->set_revision(state_.current_revision);
    return RangeWithin(request, {}, left, response);
  }

  absl::Status RangeWithin(const etcdserverpb::RangeRequest& request, Revision last,
                           RangeBounds* left,
                           etcdserverpb::RangeResponse* response) const override {
    const auto evaluate = [&](const SnapshotSource& source) {
      return EvaluateRange(source, request, left, response);
    };
    if (last.IsNone()) return Read(request.revision(), evaluate);
    STELE_CHECK(last.main <= state_.current_revision);
    if (last == Revision{state_.current_revision, kSubMax}) return evaluate(latest_);
    return evaluate(HistoricalSource(latest_, last));
  }

  absl::Status EncodeRange(const etcdserverpb::RangeRequest& request, const RangeBounds& bounds,
                           std::string* out) const override {
    return EncodeSplicedRange(request, bounds, out, nullptr);
  }

  absl::Status EncodeSplicedRange(const etcdserverpb::RangeRequest& request,
                                  const RangeBounds& bounds, std::string* out,
                                  Splices* splices) const override {
    if (!IsReadable()) return NotServingError();
    RepeatedLists::Found list;
    if (RepeatedLists::IsList(request)) {
      list = memory_->lists.Find(request, state_.current_revision, bounds);
    }
    if (list.answer != nullptr) {
      out->append(*list.answer);
      return absl::OkStatus();
    }
    const std::size_t before = out->size();
    absl::Status status = Read(request.revision(), [&](const SnapshotSource& source) {
      return storage::EncodeRange(source, request, bounds, out, splices);
    });
    if (list.ticket != 0) {
      std::vector<std::string_view> pieces = {*out};
      if (splices != nullptr) pieces = splices->Pieces(*out);
      pieces.front().remove_prefix(before);
      if (!status.ok()) pieces.clear();
      memory_->lists.KeepPieces(list.ticket, pieces);
    }
    return status;
  }

  bool EncodeRemembered(const etcdserverpb::RangeRequest& request,
                        std::string* out) const override {
    return request.revision() <= 0 && IsReadable() &&
           storage::EncodeRemembered(memory_.get(), state_.current_revision, request, out);
  }

  absl::Status RangePage(const etcdserverpb::RangeRequest& request, std::int64_t keys_max,
                         std::size_t bytes_max, etcdserverpb::RangeResponse* response,
                         bool* more) const override {
    return Read(request.revision(), [&](const SnapshotSource& source) {
      return EvaluateRangePage(source, request, keys_max, bytes_max, response, more);
    });
  }

  absl::Status ReadOnlyTxn(const etcdserverpb::TxnRequest& request, RangeBounds bounds,
                           etcdserverpb::TxnResponse* response) const override;

  absl::Status ReadEvents(std::string_view key, std::string_view range_end, std::int64_t from,
                          bool with_prev_kv, std::size_t bytes_max, std::size_t revisions_max,
                          std::vector<EventBatch>* batches, std::int64_t* next) const override {
    if (follow().copy().has_load()) return CompactedError();
    return ReadEventHistory(*snapshot_, KeyInterval(key, range_end), from, state_.current_revision,
                            state_.compact_revision, with_prev_kv, {bytes_max, revisions_max},
                            batches, next);
  }

  absl::StatusOr<RevisionPart> ReadRevisionPart(std::string_view key, std::string_view range_end,
                                                Revision from, bool with_prev_kv,
                                                std::size_t bytes_max) const override {
    STELE_CHECK(from.main <= state_.current_revision);
    if (from.main < state_.compact_revision || follow().copy().has_load()) return CompactedError();
    return ReadEventPart(*snapshot_, KeyInterval(key, range_end), from,
                         with_prev_kv && from.main > state_.compact_revision, bytes_max);
  }

  absl::Status ReadChangeLog(const stelepb::HistoryRequest& request,
                             stelepb::HistoryResponse* response) const override {
    if (!IsReadable()) return IncompleteCopyError();
    return storage::ReadChangeLog(latest_, state_.compact_revision, request, response);
  }
  absl::Status RevisionAt(std::int64_t time_ms,
                          stelepb::RevisionAtResponse* response) const override {
    if (!IsReadable()) return IncompleteCopyError();
    return FindRevisionAt(*snapshot_, state_.current_revision, state_.compact_revision, time_ms,
                          response);
  }

  std::optional<std::uint64_t> key_count() const override { return key_count_; }
  absl::StatusOr<std::int64_t> CountRange(std::string_view key, std::string_view range_end,
                                          std::size_t read_max) const override {
    if (!IsReadable()) return NotServingError();
    const KeyInterval interval(key, range_end);
    if (interval.IsEmpty()) return 0;
    return interval.IsSingle() ? latest_.KeySource::Count(interval, read_max)
                               : latest_.Count(interval, read_max);
  }

  absl::StatusOr<std::shared_ptr<const mvccpb::KeyValue>> Previous(
      const Event& event) const override {
    if (WrittenValues::Version version = memory_->written.Find(event.prev)) return version;
    return ReadPrevious(*snapshot_, event);
  }

  std::optional<LeaseChange> Lease(std::int64_t id) const override {
    return ValueOrStop(ReadLease(*snapshot_, id));
  }
  std::vector<LeaseChange> Leases() const override { return ValueOrStop(ReadLeases(*snapshot_)); }
  std::vector<std::string> LeaseKeys(std::int64_t id) const override {
    return ValueOrStop(AttachedKeys(*snapshot_, id));
  }
  absl::StatusOr<KeyPage> LeaseKeyPage(std::int64_t id, std::string_view from,
                                       std::size_t bytes_max) const override {
    return AttachedKeyPage(*snapshot_, id, from, bytes_max);
  }
  std::vector<stelepb::MemberRecord> Members() const override {
    return ValueOrStop(ReadMembers(*snapshot_));
  }
  std::vector<std::uint64_t> RemovedMembers() const override {
    return ValueOrStop(ReadRemovedMembers(*snapshot_));
  }
  std::map<std::uint64_t, std::uint32_t> ApplyRules() const override {
    return ValueOrStop(ReadApplyRules(*snapshot_));
  }
  std::uint32_t finalized_rule() const override { return state_.finalized_rule; }
  std::uint64_t history_id() const override { return ValueOrStop(ReadHistoryId(*snapshot_)); }
  stelepb::History history() const override { return ValueOrStop(ReadHistory(*snapshot_)); }
  std::vector<stelepb::MemberRecord> Founders() const override {
    return ValueOrStop(ReadFounders(*snapshot_));
  }
  const AuthState& auth() const override { return *tables_.auth; }
  const stelepb::FollowState& follow() const override { return *tables_.follow; }
  std::vector<etcdserverpb::AlarmMember> Alarms() const override {
    return ValueOrStop(ReadAlarms(*snapshot_));
  }
  std::vector<stelepb::Setting> Settings(std::string_view prefix) const override {
    return ValueOrStop(ReadSettings(*snapshot_, prefix));
  }
  StateDigest digest() const override { return state_.digest; }
  absl::StatusOr<KvHash> HashKv(std::int64_t revision) const override {
    if (!IsReadable()) return IncompleteCopyError();
    return HashKeyValues(*snapshot_, revision, state_.current_revision, state_.compact_revision,
                         state_.compaction.finished);
  }
  absl::StatusOr<KvHash> HashKvAsSource(std::int64_t revision) const override {
    if (!IsReadable()) return IncompleteCopyError();
    return HashKeyValues(*snapshot_, revision, state_.current_revision, state_.compact_revision,
                         state_.compaction.finished, follow().plan().blank_revision());
  }
  absl::StatusOr<std::uint32_t> HashAll() const override;

 private:
  bool IsReadable() const { return HasReadableKeys(follow()); }

  // `use(source)` with the keys as they were at the revision; not above 0: as they are.
  template <class Use>
  absl::Status Read(std::int64_t revision, const Use& use) const {
    if (!IsReadable()) return NotServingError();
    absl::Status readable =
        CheckReadableRevision(revision, state_.current_revision, state_.compact_revision);
    if (!readable.ok()) return readable;
    if (revision <= 0 || revision == state_.current_revision) return use(latest_);
    return use(HistoricalSource(latest_, revision));
  }

  const std::shared_ptr<const EngineSnapshot> snapshot_;
  const std::shared_ptr<ReadMemory> memory_;
  const LatestSource latest_;
  const StoredState state_;
  const ViewTables tables_;
  const std::optional<std::uint64_t> key_count_;
};

class ViewTxnStore : public TxnStore {
 public:
  ViewTxnStore(const SnapshotView& view, RangeBounds bounds) : view_(view), left_(bounds) {}

  const KeySource& Latest() const override { return view_.latest(); }
  std::int64_t RevisionNow() const override { return view_.current_revision(); }
  absl::Status Range(const etcdserverpb::RangeRequest& request,
                     etcdserverpb::RangeResponse* response) override {
    if (request.revision() < 0 && request.revision() < view_.compact_revision()) {
      return CompactedError();
    }
    return view_.RangeWithHeader(request, &left_, response);
  }
  absl::Status Put(etcdserverpb::PutRequest* /*request*/,
                   etcdserverpb::PutResponse* /*response*/) override {
    return WriteRefused();
  }
  absl::Status DeleteRange(const etcdserverpb::DeleteRangeRequest& /*request*/,
                           etcdserverpb::DeleteRangeResponse* /*response*/) override {
    return WriteRefused();
  }

 private:
  static absl::Status WriteRefused() {
    return absl::InternalError("a transaction with writes was run as read-only");
  }
  const SnapshotView& view_;
  RangeBounds left_;
};

absl::StatusOr<std::uint32_t> SnapshotView::HashAll() const {
  absl::StatusOr<KvHash> keys = HashKv(0);
  if (!keys.ok()) return keys.status();
  std::uint32_t crc = keys->hash;
  for (const char table : {kLeaseTable, kMemberTable, kAlarmTable, kUserTable, kRoleTable,
                           kAuthKey.front(), kSettingTable}) {
    const std::unique_ptr<Iterator> iterator =
        snapshot_->NewIterator(Family::kMeta, TableEnd(table));
    for (iterator->Seek(std::string(1, table)); iterator->Valid(); iterator->Next()) {
      crc = wal::ExtendCrc32c(crc, iterator->key());
      crc = wal::ExtendCrc32c(crc, iterator->value());
    }
    if (!iterator->status().ok()) return iterator->status();
  }
  return crc;
}

absl::Status SnapshotView::ReadOnlyTxn(const etcdserverpb::TxnRequest& request, RangeBounds bounds,
                                       etcdserverpb::TxnResponse* response) const {
  if (!IsReadable()) return NotServingError();
  ViewTxnStore store(*this, bounds);
  etcdserverpb::TxnRequest taken_apart = request;
  absl::Status status = RunTxn(store, &taken_apart, response);
  response->mutable_header()->set_revision(state_.current_revision);
  return status;
}

}  // namespace

std::shared_ptr<const ReadView> MakeSnapshotView(std::shared_ptr<const EngineSnapshot> snapshot,
                                                 const StoredState& state, ViewTables tables,
                                                 std::shared_ptr<ReadMemory> memory,
                                                 std::optional<std::uint64_t> key_count) {
  return std::make_shared<const SnapshotView>(std::move(snapshot), state, std::move(tables),
                                              std::move(memory), key_count);
}

}  // namespace stele::storage
