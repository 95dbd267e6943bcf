#include "src/storage/mvcc/change_log.h"

#include <algorithm>
#include <limits>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "src/base/status_macros.h"
#include "src/storage/mvcc/errors.h"
#include "src/storage/mvcc/event_reader.h"
#include "src/storage/mvcc/key_codec.h"

namespace stele::storage {
namespace {

constexpr std::int64_t kDefaultChanges = 100;
constexpr std::int64_t kChangesPerPageMax = 1000;
constexpr std::size_t kChangePageBytes = std::size_t{1} << 20U;
// What one call reads, whether or not it belongs on the page.
constexpr std::size_t kRecordsPerCallMax = 20'000;
constexpr std::size_t kBytesPerCallMax = std::size_t{32} << 20U;

// Takes records of `rev` in descending order until the page is complete.
class ChangePage {
 public:
  ChangePage(const LatestSource& latest, std::int64_t compact_revision,
             const stelepb::HistoryRequest& request, stelepb::HistoryResponse* response)
      : latest_(latest),
        compact_revision_(compact_revision),
        request_(request),
        interval_(request.key(), request.range_end()),
        limit_(request.limit() <= 0 ? kDefaultChanges
                                    : std::min(request.limit(), kChangesPerPageMax)),
        response_(response) {}

  // `newest` is the first change that may be listed.
  absl::Status Fill(Revision newest) {
    if (interval_.IsEmpty()) return absl::OkStatus();
    if (interval_.IsSingle()) return FillFromOneKey(newest);
    const absl::StatusOr<std::vector<Revision>> changes =
        ChangesByKey(latest_.snapshot(), interval_, request_.min_revision(), kRecordsPerCallMax);
    if (absl::IsOutOfRange(changes.status())) return FillFromAllChanges(newest);
    if (!changes.ok()) return changes.status();
    for (auto change = std::ranges::upper_bound(*changes, newest);
         change != changes->begin() && IsOpen();) {
      LoadAndOffer(*--change);
    }
    return status_;
  }

 private:
  bool IsOpen() const { return !ended_ && status_.ok(); }

  absl::Status FillFromOneKey(Revision newest) {
    const std::string& key = interval_.begin();
    STELE_TRY_ASSIGN(const std::optional<KeyMeta> live, latest_.Find(key));
    if (live && live->mod <= newest) LoadAndOffer(live->mod);
    std::string engine_key;
    EncodeHistoryKey(key, Revision{0, 0}, &engine_key);
    const std::unique_ptr<Iterator> older =
        latest_.snapshot().NewIterator(Family::kHistory, engine_key);
    EncodeHistoryKey(key, newest, &engine_key);
    for (older->Seek(engine_key); older->Valid() && IsOpen(); older->Next()) {
      Revision revision;
      if (!DecodeHistoryKey(older->key(), &engine_key, &revision)) return DamagedRecord("history");
      LoadAndOffer(revision);
      if (revision.main < compact_revision_) break;  // the rest is compacted
    }
    return status_.ok() ? older->status() : status_;
  }

  absl::Status FillFromAllChanges(Revision newest) {
    const std::unique_ptr<Iterator> iterator = latest_.snapshot().NewIterator(Family::kRev, "");
    std::string engine_key;
    EncodeRevisionKey(newest, &engine_key);
    for (iterator->SeekForPrev(engine_key); iterator->Valid() && IsOpen(); iterator->Prev()) {
      Revision revision;
      if (!DecodeRevisionKey(iterator->key(), &revision)) return DamagedRecord("change");
      Offer(revision, iterator->value());
    }
    return status_.ok() ? iterator->status() : status_;
  }

  void LoadAndOffer(Revision revision) {
    std::string engine_key;
    EncodeRevisionKey(revision, &engine_key);
    const absl::StatusOr<std::optional<std::string>> record =
        latest_.snapshot().Get(Family::kRev, engine_key);
    status_ = record.status();
    if (record.ok()) Offer(revision, record->value_or(""));
  }

  void Offer(Revision revision, std::string_view record) {
    ChangeRecord change;
    if (!DecodeChange(record, revision, &change)) {
      status_ = DamagedRecord("change");
      return;
    }
    const bool is_listed = interval_.Contains(change.key) && SurvivesCompaction(change);
    // Times are in order only among the revisions that can be read.
    const bool is_too_old = change.stamp.time_ms != 0 && change.stamp.time_ms < request_.since_ms();
    ended_ = revision.main < request_.min_revision() ||
             (is_too_old && (is_listed || revision.main >= compact_revision_));
    if (ended_) return;
    const bool is_full = response_->changes_size() >= limit_ || page_bytes_ >= kChangePageBytes;
    if ((is_listed && is_full) || records_read_ >= kRecordsPerCallMax ||
        bytes_read_ >= kBytesPerCallMax) {
      EncodeRevisionKey(revision, response_->mutable_next_page());
      ended_ = true;
      return;
    }
    ++records_read_;
    bytes_read_ += record.size();
    if (is_listed) Add(change);
  }

  bool SurvivesCompaction(const ChangeRecord& change) {
    if (change.meta.mod.main >= compact_revision_) return true;
    const absl::StatusOr<std::optional<KeyMeta>> then =
        HistoricalSource(latest_, compact_revision_).Find(change.key);
    status_.Update(then.status());
    return then.ok() && *then && (*then)->mod == change.meta.mod;
  }

  void Add(const ChangeRecord& change) {
    stelepb::Change* const added = response_->add_changes();
    added->set_type(change.tombstone           ? stelepb::Change::DELETE
                    : change.meta.version == 1 ? stelepb::Change::CREATE
                                               : stelepb::Change::UPDATE);
    FillKeyValue(change.key, change.meta, added->mutable_kv());
    added->set_value_size(std::ssize(change.value));
    added->set_time_ms(change.stamp.time_ms);
    added->set_user(std::string(change.stamp.user));
    added->set_cause(static_cast<stelepb::Change::Cause>(change.stamp.cause));
    added->set_message(change.stamp.shares_message ? SharedMessage(change.meta.mod.main)
                                                   : std::string(change.stamp.message));
    if (request_.with_values()) {
      added->mutable_kv()->set_value(std::string(change.value));
      if (change.meta.mod.main > compact_revision_) AddPrevious(change.prev, added);
    }
    page_bytes_ += added->ByteSizeLong();
  }

  // Below the compact revision, the first change may be gone on some members and not on others.
  const std::string& SharedMessage(std::int64_t revision) {
    if (std::exchange(shared_revision_, revision) == revision) return shared_message_;
    shared_message_.clear();
    if (revision < compact_revision_) return shared_message_;
    std::string engine_key;
    EncodeRevisionKey(Revision{revision, 0}, &engine_key);
    const auto record = latest_.snapshot().Get(Family::kRev, engine_key);
    status_.Update(record.status());
    ChangeRecord first;
    if (record.ok() && *record && DecodeChange(**record, Revision{revision, 0}, &first)) {
      shared_message_ = first.stamp.message;
    } else {
      status_.Update(DamagedRecord("change with a message"));
    }
    return shared_message_;
  }

  void AddPrevious(Revision previous, stelepb::Change* change) {
    Event event;
    event.kv = std::shared_ptr<const mvccpb::KeyValue>(std::shared_ptr<void>(), &change->kv());
    event.prev = previous;
    const auto found = ReadPrevious(latest_.snapshot(), event);
    status_.Update(found.status());
    if (found.ok() && *found != nullptr) *change->mutable_prev_kv() = **found;
  }

  const LatestSource& latest_;
  const std::int64_t compact_revision_;
  const stelepb::HistoryRequest& request_;
  const KeyInterval interval_;
  const std::int64_t limit_;
  stelepb::HistoryResponse* const response_;
  std::size_t page_bytes_ = 0;
  std::size_t records_read_ = 0;
  std::size_t bytes_read_ = 0;
  std::int64_t shared_revision_ = 0;
  std::string shared_message_;
  bool ended_ = false;
  absl::Status status_;
};

}  // namespace

absl::Status ReadChangeLog(const LatestSource& latest, std::int64_t compact_revision,
                           const stelepb::HistoryRequest& request,
                           stelepb::HistoryResponse* response) {
  if (request.key().empty()) return EmptyKeyError();
  Revision newest{request.max_revision() > 0 ? request.max_revision()
                                             : std::numeric_limits<std::int64_t>::max(),
                  kSubMax};
  if (!request.page().empty()) {
    Revision next;
    if (!DecodeRevisionKey(request.page(), &next) || next.main <= 0) {
      return absl::InvalidArgumentError("stele: page must be the next_page of an earlier response");
    }
    newest = std::min(newest, next);
  }
  response->set_compact_revision(std::max<std::int64_t>(compact_revision, 0));
  return ChangePage(latest, compact_revision, request, response).Fill(newest);
}

}  // namespace stele::storage
