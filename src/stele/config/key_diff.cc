#include "src/stele/config/key_diff.h"

#include <algorithm>
#include <cstddef>
#include <utility>

#include "src/base/status_macros.h"
#include "src/command/archive_reads.h"
#include "src/stele/config/point.h"

namespace stele::client {
namespace {

constexpr std::int64_t kFirstPageKeys = 16;
constexpr std::int64_t kPageKeysMax = 2000;
constexpr std::size_t kPageBytes = std::size_t{2} << 20U;

}  // namespace

RangeReader::RangeReader(const Caller& caller, const KeyRange& range, std::int64_t revision,
                         bool keys_only)
    : caller_(caller),
      range_(range),
      request_(
          GetOf(range, {.limit = kFirstPageKeys, .revision = revision, .keys_only = keys_only})) {}

mvccpb::KeyValue* RangeReader::Peek() {
  if (position_ < page_.kvs_size()) return page_.mutable_kvs(position_);
  if (!status_.ok() || (has_begun_ && !page_.more())) return nullptr;
  absl::StatusOr<etcdserverpb::RangeResponse> page = RangeWithArchive(caller_, request_);
  if (!page.ok()) {
    status_ = ExplainRevisionError(caller_, range_, request_.revision(), page.status());
    return nullptr;
  }
  page_ = *std::move(page);
  position_ = 0;
  if (!std::exchange(has_begun_, true)) key_count_ = page_.count();
  if (request_.revision() == 0) request_.set_revision(page_.header().revision());
  if (page_.kvs().empty()) return nullptr;
  request_.set_key(page_.kvs().rbegin()->key() + '\0');
  const bool may_grow = page_.ByteSizeLong() < kPageBytes;
  request_.set_limit(std::clamp<std::int64_t>(
      may_grow ? 2 * request_.limit() : request_.limit() / 2, 1, kPageKeysMax));
  return page_.mutable_kvs(0);
}

absl::Status DiffKeys(RangeReader* before, RangeReader* after,
                      absl::FunctionRef<absl::Status(KeyChange)> take) {
  while (true) {
    mvccpb::KeyValue* const old_kv = before->Peek();
    if (!before->status().ok()) return before->status();
    mvccpb::KeyValue* const new_kv = after->Peek();
    if (!after->status().ok()) return after->status();
    if (old_kv == nullptr && new_kv == nullptr) return absl::OkStatus();
    const int order = old_kv == nullptr   ? 1
                      : new_kv == nullptr ? -1
                                          : old_kv->key().compare(new_kv->key());
    const bool is_same =
        order == 0 && old_kv->value() == new_kv->value() && old_kv->lease() == new_kv->lease();
    KeyChange change;
    if (order <= 0) {
      change.before = std::move(*old_kv);
      before->Next();
    }
    if (order >= 0) {
      change.after = std::move(*new_kv);
      after->Next();
    }
    if (is_same) continue;
    STELE_TRY(take(std::move(change)));
  }
}

}  // namespace stele::client
