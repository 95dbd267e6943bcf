#include "src/storage/mvcc/range.h"

#include <algorithm>
#include <limits>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "src/base/status_macros.h"
#include "src/storage/mutation.h"
#include "src/storage/mvcc/errors.h"
#include "src/storage/mvcc/key_interval.h"
#include "src/storage/mvcc/key_value_wire.h"
#include "src/storage/mvcc/ranking.h"

namespace stele::storage {

namespace {

using etcdserverpb::RangeRequest;
using etcdserverpb::RangeResponse;

// Values of a page that are read at once, however small those before were.
constexpr std::size_t kPageBatchMax = 64;

// Keys that are counted, if the answer must be small: a few milliseconds.
std::size_t CountedMax(std::size_t keys_max) {
  constexpr std::size_t kFewMilliseconds = 10'000;
  return keys_max == RangeBounds::kAny ? RangeBounds::kAny : kFewMilliseconds;
}

bool WithinBounds(std::int64_t value, std::int64_t min, std::int64_t max) {
  return (min == 0 || value >= min) && (max == 0 || value <= max);
}

bool PassesFilters(const RangeRequest& request, const KeyMeta& meta) {
  return WithinBounds(meta.mod.main, request.min_mod_revision(), request.max_mod_revision()) &&
         WithinBounds(meta.create_revision, request.min_create_revision(),
                      request.max_create_revision());
}

bool HasFilters(const RangeRequest& request) {
  return request.min_mod_revision() != 0 || request.max_mod_revision() != 0 ||
         request.min_create_revision() != 0 || request.max_create_revision() != 0;
}

// A target other than KEY is sorted by even when no order is asked for: ascending.
bool WantsSort(const RangeRequest& request) {
  return request.sort_target() != RangeRequest::KEY ||
         request.sort_order() == RangeRequest::DESCEND;
}

// Without an order, only what the limit and one more let through is sorted: clients know that from
// etcd.
bool IsCutBeforeSorting(const RangeRequest& request) {
  return request.sort_order() == RangeRequest::NONE && !HasFilters(request) &&
         request.limit() > 0 && request.limit() < std::numeric_limits<std::int64_t>::max();
}

// What is to be returned, values not read yet.
struct Selection {
  std::vector<FoundKey> found;
  std::int64_t count = 0;
  bool more = false;
};

// Calls `keep(key, meta)`, which returns a status, for the keys that may be returned, in key order.
// Sets the count, and `more` if the limit has left a key out.
template <class Keep>
absl::Status Walk(const KeySource& source, const RangeRequest& request, std::size_t keys_max,
                  Selection* selection, const Keep& keep) {
  const KeyInterval interval(request.key(), request.range_end());
  if (interval.IsEmpty()) return absl::OkStatus();
  if (interval.IsSingle()) {
    STELE_TRY_ASSIGN(const std::optional<KeyMeta> meta, source.Find(request.key()));
    selection->count = meta ? 1 : 0;
    const bool is_kept = meta && !request.count_only() && PassesFilters(request, *meta);
    return is_kept ? keep(request.key(), *meta) : absl::OkStatus();
  }
  if (request.count_only()) {
    STELE_TRY_ASSIGN(selection->count, source.Count(interval, CountedMax(keys_max)));
    return absl::OkStatus();
  }
  std::uint64_t wanted = std::numeric_limits<std::uint64_t>::max();
  if (request.limit() > 0 && !WantsSort(request)) {
    wanted = static_cast<std::uint64_t>(request.limit());
  } else if (IsCutBeforeSorting(request)) {
    wanted = static_cast<std::uint64_t>(request.limit()) + 1;
  }
  const bool has_filters = HasFilters(request);
  const std::unique_ptr<KeyCursor> cursor = source.Scan(interval);
  std::size_t count = 0;
  for (; cursor->Valid(); cursor->Next(), ++count) {
    const bool passes = !has_filters || PassesFilters(request, cursor->meta());
    if (passes && wanted-- == 0) break;
    if (count >= keys_max) return BeyondBoundsError();
    if (passes) STELE_TRY(keep(cursor->key(), cursor->meta()));
  }
  STELE_TRY(cursor->status());
  selection->more = cursor->Valid();
  if (selection->more) {
    STELE_TRY_ASSIGN(selection->count,
                     source.Count(interval.From(cursor->key()), CountedMax(keys_max)));
  }
  selection->count += static_cast<std::int64_t>(count);
  return absl::OkStatus();
}

// `key_bytes` is what a key counts against `left` besides its own bytes.
absl::Status SelectSorted(const KeySource& source, const RangeRequest& request,
                          std::size_t key_bytes, RangeBounds* left, Selection* selection) {
  Ranking ranking(source, request, key_bytes, left);
  STELE_TRY(
      Walk(source, request, left->keys_max, selection,
           [&](std::string_view key, const KeyMeta& meta) { return ranking.Add(key, meta); }));
  STELE_TRY_ASSIGN(selection->found, ranking.Finish());
  selection->more = ranking.has_cut();
  return absl::OkStatus();
}

// In the order in which it is to be returned.
absl::Status Select(const KeySource& source, const RangeRequest& request, RangeBounds* left,
                    Selection* selection) {
  STELE_TRY(CheckRange(request));
  if (WantsSort(request)) {
    return SelectSorted(source, request, RangeBounds::kKeyBytes, left, selection);
  }
  return Walk(source, request, left->keys_max, selection,
              [&](std::string_view key, const KeyMeta& meta) {
                if (!left->Take(RangeBounds::kKeyBytes + key.size())) return BeyondBoundsError();
                selection->found.emplace_back(std::string(key), meta);
                return absl::OkStatus();
              });
}

absl::Status Load(const SnapshotSource& source, const RangeRequest& request,
                  const std::vector<FoundKey>& found, RangeBounds* left, KeyValues* kvs) {
  // Each key becomes a message, which is then encoded.
  for (const FoundKey& element : found) {
    if (!left->Take(2 * (RangeBounds::kKeyBytes + element.key.size()))) return BeyondBoundsError();
  }
  if (!request.keys_only()) return LoadVersions(source.snapshot(), found, left, kvs);
  for (const FoundKey& element : found) FillKeyValue(element.key, element.meta, kvs->Add());
  return absl::OkStatus();
}

}  // namespace

absl::Status CheckRange(const RangeRequest& request) {
  if (request.key().empty()) return EmptyKeyError();
  if (!RangeRequest::SortOrder_IsValid(request.sort_order()) ||
      !RangeRequest::SortTarget_IsValid(request.sort_target())) {
    return InvalidSortOptionError();
  }
  return absl::OkStatus();
}

absl::Status EvaluateRange(const SnapshotSource& source, const RangeRequest& request,
                           RangeBounds* left, RangeResponse* response) {
  Selection selection;
  STELE_TRY(Select(source, request, left, &selection));
  response->set_count(selection.count);
  response->set_more(selection.more);
  return Load(source, request, selection.found, left, response->mutable_kvs());
}

absl::Status EncodeRange(const SnapshotSource& source, const RangeRequest& request,
                         RangeBounds bounds, std::string* out, Splices* splices) {
  Selection selection;
  STELE_TRY(Select(source, request, &bounds, &selection));
  if (request.keys_only()) {
    for (const FoundKey& element : selection.found) {
      if (!bounds.Take(2 * element.key.size())) return BeyondBoundsError();  // `out` doubles
      AppendKeyValue(element.key, element.meta, "", out);
    }
  } else {
    STELE_TRY(EncodeVersions(source.snapshot(), selection.found, bounds.bytes_max, source.memory(),
                             out, splices));
  }
  AppendMoreAndCount(selection.more, selection.count, out);
  return absl::OkStatus();
}

absl::StatusOr<std::size_t> MeasureRange(const KeySource& source, const RangeRequest& request,
                                         std::size_t most) {
  std::size_t bytes = 0;
  std::string wire;
  const auto measure = [&](std::string_view key, const KeyMeta& meta) -> absl::Status {
    mvccpb::KeyValue kv;
    if (!request.keys_only()) STELE_TRY(source.Load(key, meta, &kv));
    wire.clear();
    AppendKeyValue(key, meta, kv.value(), &wire);
    bytes += wire.size();
    return bytes > most ? BeyondBoundsError() : absl::OkStatus();
  };
  Selection selection;
  if (WantsSort(request) && request.limit() > 0) {
    // The ranking must count only bytes that the response would have too.
    const bool hides_values = request.sort_target() == RangeRequest::VALUE && request.keys_only();
    RangeBounds left = {.bytes_max = hides_values ? RangeBounds::kAny : most + 1};
    STELE_TRY(SelectSorted(source, request, /*key_bytes=*/0, &left, &selection));
    for (const FoundKey& element : selection.found) STELE_TRY(measure(element.key, element.meta));
  } else {
    STELE_TRY(Walk(source, request, RangeBounds::kAny, &selection, measure));
  }
  wire.clear();
  AppendMoreAndCount(selection.more, selection.count, &wire);
  return bytes + wire.size();
}

bool EncodeRemembered(ReadMemory* memory, std::int64_t revision, const RangeRequest& request,
                      std::string* out) {
  const bool is_plain = !request.key().empty() && request.range_end().empty() &&
                        request.sort_order() == RangeRequest::NONE && !WantsSort(request) &&
                        !HasFilters(request) && !request.keys_only() && !request.count_only();
  if (!is_plain) return false;
  const std::optional<MetaCache::Meta> known = memory->metas.FindAt(request.key(), revision);
  if (!known) return false;
  if (const MetaCache::Meta& meta = *known) {
    constexpr std::size_t kCopiedAtOnceBytesMax = std::size_t{64} << 10U;
    std::shared_ptr<const std::string> value = memory->values.Find(meta->mod);
    if (value == nullptr) {
      const WrittenValues::Version version = memory->written.Find(meta->mod);
      if (version == nullptr || version->value().size() > kCopiedAtOnceBytesMax) return false;
      value = {version, &version->value()};
    }
    AppendKeyValue(request.key(), *meta, *value, out);
  }
  AppendMoreAndCount(/*more=*/false, *known ? 1 : 0, out);
  return true;
}

absl::Status EvaluateRangePage(const SnapshotSource& source, const RangeRequest& request,
                               std::int64_t keys_max, std::size_t bytes_max,
                               RangeResponse* response, bool* more) {
  *more = false;
  const KeyInterval interval(request.key(), request.range_end());
  if (interval.IsEmpty()) return absl::OkStatus();
  RangeBounds any;
  if (interval.IsSingle()) return EvaluateRange(source, request, &any, response);
  std::size_t bytes = 0;
  const std::unique_ptr<KeyCursor> cursor = source.Scan(interval);
  const std::size_t batch_bytes_max = 4 * std::clamp<std::size_t>(bytes_max, 1 << 20, INT32_MAX);
  std::vector<FoundKey> batch;
  while (cursor->Valid()) {
    const auto found = static_cast<std::size_t>(response->kvs_size());
    *more = response->kvs_size() >= keys_max || (bytes >= bytes_max && bytes > 0);
    if (*more) break;
    // Many together are read faster; how many fit is told by those before.
    std::size_t fit =
        found == 0 ? 1 : std::max<std::size_t>(1, (bytes_max - bytes) / (bytes / found));
    fit = std::min({fit, kPageBatchMax, static_cast<std::size_t>(keys_max) - found});
    batch.clear();
    for (std::size_t keys = 0; cursor->Valid() && batch.size() < fit && keys <= bytes_max;
         cursor->Next()) {
      keys += batch.emplace_back(std::string(cursor->key()), cursor->meta()).key.size();
    }
    // A batch that is much larger than a page is left for the next one.
    RangeBounds left = {.bytes_max = batch.size() == 1 ? RangeBounds::kAny : batch_bytes_max};
    const absl::Status status = Load(source, request, batch, &left, response->mutable_kvs());
    if (absl::IsCancelled(status)) {
      const auto whole = static_cast<int>(found);
      response->mutable_kvs()->DeleteSubrange(whole, response->kvs_size() - whole);
      *more = true;
      break;
    }
    STELE_TRY(status);
    for (auto i = static_cast<int>(found); i < response->kvs_size(); ++i) {
      bytes += response->kvs(i).ByteSizeLong();
    }
  }
  return cursor->status();
}

absl::Status CheckReadableRevision(std::int64_t revision, std::int64_t current_revision,
                                   std::int64_t compact_revision) {
  if (revision <= 0) return absl::OkStatus();
  if (revision > current_revision) return FutureRevisionError();
  const bool is_compacted =
      revision < compact_revision && !Planted(Mutation::kCompactedReadAnswered);
  if (is_compacted) return CompactedError();
  return absl::OkStatus();
}

}  // namespace stele::storage
