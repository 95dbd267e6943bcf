// Put, DeleteRange and Compact.
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "src/storage/mutation.h"
#include "src/storage/mvcc/errors.h"
#include "src/storage/state_machine/apply_pass.h"
#include "src/storage/state_machine/response_reads.h"

namespace stele::storage {

namespace {

absl::Status CheckPut(const ApplyPass& pass, PutPlace place, bool exists,
                      const etcdserverpb::PutRequest& request) {
  if (request.key().empty()) return EmptyKeyError();
  if (request.ignore_value() && !request.value().empty()) return ValueProvidedError();
  if (request.ignore_lease() && request.lease() != 0) return LeaseProvidedError();
  const bool lease_lives = request.lease() == 0 || pass.leases.Contains(request.lease()) ||
                           Planted(Mutation::kPutOnDeadLease);
  const bool keeps_something = request.ignore_value() || request.ignore_lease();
  const bool key_is_missing = keeps_something && !exists;
  if (place == PutPlace::kInTxn && key_is_missing) return KeyNotFoundError();
  if (!lease_lives) return LeaseNotFoundError();
  return key_is_missing ? KeyNotFoundError() : absl::OkStatus();
}

struct DoomedKey {
  std::string key;
  KeyMeta meta;
};

// The first keys of the interval. Sets *next to the rest of it, if keys were left out.
absl::StatusOr<std::vector<DoomedKey>> FindDoomed(const PendingWrites& writes,
                                                  const KeyInterval& interval,
                                                  std::optional<KeyInterval>* next) {
  constexpr std::size_t kPageBytes = std::size_t{128} << 10U;
  std::vector<DoomedKey> doomed;
  if (interval.IsEmpty()) return doomed;
  if (interval.IsSingle()) {
    absl::StatusOr<std::optional<KeyMeta>> meta = writes.Find(interval.begin());
    if (!meta.ok()) return meta.status();
    if (*meta) doomed.push_back({interval.begin(), **meta});
    return doomed;
  }
  const std::unique_ptr<KeyCursor> cursor = writes.Scan(interval);
  for (std::size_t bytes = 0; cursor->Valid(); cursor->Next()) {
    if (bytes >= kPageBytes) {
      *next = interval.From(cursor->key());
      break;
    }
    bytes += sizeof(DoomedKey) + cursor->key().size();
    doomed.push_back({std::string(cursor->key()), cursor->meta()});
  }
  if (!cursor->status().ok()) return cursor->status();
  return doomed;
}

void NotePrevious(ApplyPass& pass, Revision last, const std::string& key,
                  const std::string& range_end) {
  etcdserverpb::RangeRequest request;
  request.set_key(key);
  request.set_range_end(range_end);
  NoteRead(pass, last, std::move(request));
}

}  // namespace

void NoteRead(ApplyPass& pass, Revision last, etcdserverpb::RangeRequest request) {
  std::shared_ptr<ResponseReads>& reads = pass.result->reads;
  if (reads == nullptr) reads = std::make_shared<ResponseReads>();
  reads->reads.push_back({pass.operation, last, std::move(request)});
}

bool IsEngineFailure(const absl::Status& status) {
  return status.code() == absl::StatusCode::kDataLoss ||
         status.code() == absl::StatusCode::kInternal ||
         status.code() == absl::StatusCode::kResourceExhausted;
}

absl::Status ApplyPut(ApplyPass& pass, PutPlace place, etcdserverpb::PutRequest* request,
                      etcdserverpb::PutResponse* response) {
  ++pass.output.counts.puts;
  pass.output.counts.put_bytes += request->key().size() + request->value().size();
  absl::StatusOr<std::optional<KeyMeta>> before = pass.writes.Find(request->key());
  if (!before.ok()) return before.status();
  absl::Status checked = CheckPut(pass, place, before->has_value(), *request);
  if (!checked.ok()) return checked;

  if (*before && request->prev_kv())
    NotePrevious(pass, pass.writes.LastChange(), request->key(), "");
  std::string value = std::move(*request->mutable_value());
  if (request->ignore_value()) {
    mvccpb::KeyValue before_kv;
    absl::Status loaded = pass.writes.Load(request->key(), **before, &before_kv);
    if (!loaded.ok()) return loaded;
    value = std::move(*before_kv.mutable_value());
  }
  // Unlike the entry's own values, those that it keeps can add up to the whole store.
  const std::size_t kept_bytes = request->ignore_value() ? ChangeBytes(request->key(), value) : 0;
  const std::int64_t lease = request->ignore_lease() ? (*before)->lease : request->lease();
  checked = pass.quotas.NoteChange(pass.writes, request->key(), *before, value.size());
  if (!checked.ok()) return checked;
  pass.writes.Put(request->key(), std::move(value), lease, *before);
  response->mutable_header()->set_revision(pass.writes.RevisionNow());
  return pass.writes.Grow(kept_bytes);
}

absl::Status ApplyDeleteRange(ApplyPass& pass, const etcdserverpb::DeleteRangeRequest& request,
                              etcdserverpb::DeleteRangeResponse* response) {
  ++pass.output.counts.deletes;
  if (request.key().empty()) return EmptyKeyError();
  if (request.prev_kv()) {
    NotePrevious(pass, pass.writes.LastChange(), request.key(), request.range_end());
  }
  std::optional<KeyInterval> rest(std::in_place, request.key(), request.range_end());
  while (rest) {
    const KeyInterval interval = *std::exchange(rest, std::nullopt);
    absl::StatusOr<std::vector<DoomedKey>> doomed = FindDoomed(pass.writes, interval, &rest);
    if (!doomed.ok()) return doomed.status();
    for (const DoomedKey& key : *doomed) {
      absl::Status deleted = pass.quotas.NoteChange(pass.writes, key.key, key.meta, std::nullopt);
      if (deleted.ok()) deleted = pass.writes.Delete(key.key, key.meta);
      if (!deleted.ok()) return deleted;
    }
    response->set_deleted(response->deleted() + std::ssize(*doomed));
  }
  response->mutable_header()->set_revision(pass.writes.RevisionNow());
  return absl::OkStatus();
}

absl::Status ApplyCompact(ApplyPass& pass, const etcdserverpb::CompactionRequest& request) {
  StoredState& state = pass.state;
  if (request.revision() <= state.compact_revision) return CompactedError();
  if (request.revision() > state.current_revision) return FutureRevisionError();
  RetargetCompaction(state.compact_revision, &state.compaction);
  state.compact_revision = request.revision();
  return absl::OkStatus();
}

}  // namespace stele::storage
