#include "src/storage/mvcc/value_reader.h"

#include <algorithm>
#include <deque>
#include <memory>
#include <span>
#include <utility>

#include "absl/functional/function_ref.h"
#include "src/base/status_macros.h"
#include "src/storage/mvcc/key_codec.h"
#include "src/storage/mvcc/key_value_wire.h"

namespace stele::storage {
namespace {

// Fewer versions are looked up one by one.
constexpr std::size_t kFewVersions = 4;
// From this size on, a reference to a value is cheaper than a copy.
constexpr std::size_t kLargeValueBytes = 2048;
constexpr std::size_t kLookupsAtOnce = 32;

using Owner = std::shared_ptr<const void>;
// Takes the value of found[position]; false ends the read. The value is valid during the call, and
// for as long as `owner` is kept if that is not null.
using TakeValue =
    absl::FunctionRef<bool(std::size_t position, std::string_view value, const Owner& owner)>;

// Moves forward to the record with this key; false if there is none. A few steps are cheaper than a
// seek.
bool Reach(std::string_view engine_key, Iterator* iterator) {
  constexpr int kStepsMax = 8;
  for (int step = 0; iterator->Valid() && step < kStepsMax; ++step) {
    if (iterator->key() >= engine_key) break;
    iterator->Next();
  }
  if (!iterator->Valid() || iterator->key() < engine_key) iterator->Seek(engine_key);
  return iterator->Valid() && iterator->key() == engine_key;
}

// Reads in revision order, so that each block of the engine is needed only once.
class ValueReader {
 public:
  ValueReader(const EngineSnapshot& snapshot, const std::vector<FoundKey>& found, TakeValue take)
      : snapshot_(snapshot), found_(found), take_(take) {}

  // Leaves out the versions that are not null in `known`, which may be empty.
  absl::Status Run(std::span<const WrittenValues::Version> known) {
    if (found_.size() < kFewVersions && known.empty()) return ReadFew();
    order_.reserve(found_.size());
    for (std::size_t i = 0; i < found_.size(); ++i) {
      if (known.empty() || known[i] == nullptr) order_.push_back(i);
    }
    if (order_.empty()) return absl::OkStatus();
    const auto revision_of = [this](std::size_t i) { return found_[i].meta.mod; };
    if (!std::ranges::is_sorted(order_, {}, revision_of)) {
      std::ranges::sort(order_, {}, revision_of);
    }
    absl::Status status = IsDense() ? ScanSmallValues() : absl::OkStatus();
    while (status.ok() && HasMore()) status = LookUpBatch();
    return status;
  }

 private:
  bool HasMore() const { return !stopped_ && done_ < order_.size(); }

  // Whether the versions are a large part of the records between the first and the last of them.
  bool IsDense() const {
    constexpr double kRecordsPerVersionMax = 4;
    std::uint32_t sub_max = 0;
    for (const FoundKey& each : found_) sub_max = std::max(sub_max, each.meta.mod.sub);
    const std::int64_t revisions =
        found_[order_.back()].meta.mod.main - found_[order_.front()].meta.mod.main + 1;
    return static_cast<double>(revisions) * (sub_max + 1.0) <=
           kRecordsPerVersionMax * static_cast<double>(order_.size());
  }

  absl::Status ReadFew() {
    std::string engine_key;
    for (std::size_t i = 0; i < found_.size() && !stopped_; ++i) {
      EncodeRevisionKey(found_[i].meta.mod, &engine_key);
      STELE_TRY_ASSIGN(const std::optional<std::string> record,
                       snapshot_.Get(Family::kRev, engine_key));
      STELE_TRY(Offer(i, record, nullptr));
    }
    return absl::OkStatus();
  }

  // Stops once the values turn out to be large, because an iterator's values must be copied.
  absl::Status ScanSmallValues() {
    const std::unique_ptr<Iterator> iterator = snapshot_.NewIterator(Family::kRev, "");
    std::string engine_key;
    while (HasMore() && (done_ < kFewVersions || bytes_ < done_ * kLargeValueBytes / 2)) {
      const std::size_t position = order_[done_];
      EncodeRevisionKey(found_[position].meta.mod, &engine_key);
      if (!Reach(engine_key, iterator.get())) {
        return iterator->status().ok() ? DamagedRecord("version of a key") : iterator->status();
      }
      STELE_TRY(Offer(position, iterator->value(), nullptr));
    }
    return absl::OkStatus();
  }

  // Batches grow with what has been read, so that a read which stops early has wasted little.
  absl::Status LookUpBatch() {
    const std::size_t count =
        std::min(std::clamp<std::size_t>(done_, 1, kLookupsAtOnce), order_.size() - done_);
    const std::span<const std::size_t> positions = std::span(order_).subspan(done_, count);
    engine_keys_.resize(count);
    for (std::size_t i = 0; i < count; ++i) {
      EncodeRevisionKey(found_[positions[i]].meta.mod, &engine_keys_[i]);
    }
    STELE_TRY_ASSIGN(const HeldValues held, snapshot_.GetMany(Family::kRev, engine_keys_));
    std::size_t bytes = 0;
    for (const auto& record : held.values) bytes += record ? record->size() : 0;
    // The owner holds the blocks of the small values, too.
    const bool is_worth_keeping = held.may_keep && bytes >= count * kLargeValueBytes;
    const Owner owner = is_worth_keeping ? held.owner : nullptr;
    for (std::size_t i = 0; i < count && !stopped_; ++i) {
      STELE_TRY(Offer(positions[i], held.values[i], owner));
    }
    return absl::OkStatus();
  }

  absl::Status Offer(std::size_t position, std::optional<std::string_view> record,
                     const Owner& owner) {
    const FoundKey& wanted = found_[position];
    ChangeRecord change;
    if (!record || !DecodeChange(*record, wanted.meta.mod, &change) || change.key != wanted.key ||
        change.tombstone) {
      return DamagedRecord("version of a key");
    }
    ++done_;
    bytes_ += change.value.size();
    stopped_ = !take_(position, change.value, owner);
    return absl::OkStatus();
  }

  const EngineSnapshot& snapshot_;
  const std::vector<FoundKey>& found_;
  const TakeValue take_;
  std::vector<std::size_t> order_;  // positions in found_, by revision
  std::vector<std::string> engine_keys_;
  std::size_t done_ = 0;
  std::size_t bytes_ = 0;
  bool stopped_ = false;
};

absl::Status ReadValues(const EngineSnapshot& snapshot, const std::vector<FoundKey>& found,
                        TakeValue take, std::span<const WrittenValues::Version> known = {}) {
  return ValueReader(snapshot, found, take).Run(known);
}

// Copies of values, which stay where they are.
class ValueCopies {
 public:
  std::string_view Add(std::string_view value) {
    constexpr std::size_t kChunkBytesMin = std::size_t{4} << 10U;
    constexpr std::size_t kChunkBytesMax = std::size_t{1} << 20U;
    if (chunks_.empty() || chunks_.back().size() + value.size() > chunks_.back().capacity()) {
      chunks_.emplace_back().reserve(
          std::max(value.size(), std::clamp(bytes_, kChunkBytesMin, kChunkBytesMax)));
    }
    std::string& chunk = chunks_.back();
    chunk.append(value);
    bytes_ += value.size();
    return std::string_view(chunk).substr(chunk.size() - value.size());
  }

 private:
  std::deque<std::string> chunks_;
  std::size_t bytes_ = 0;
};

absl::Status EncodeFew(const EngineSnapshot& snapshot, const std::vector<FoundKey>& found,
                       std::size_t bytes_max, ReadMemory* memory, std::string* out) {
  const std::size_t before = out->size();
  for (const FoundKey& each : found) {
    if (out->size() - before > bytes_max) return BeyondBoundsError();
    if (const std::shared_ptr<const std::string> value = memory->values.Find(each.meta.mod)) {
      AppendKeyValue(each.key, each.meta, *value, out);
      continue;
    }
    if (const WrittenValues::Version version = memory->written.Find(each.meta.mod)) {
      AppendKeyValue(each.key, each.meta, version->value(), out);
      continue;
    }
    absl::Status status =
        ReadValues(snapshot, {each}, [&](std::size_t, std::string_view value, const Owner&) {
          AppendKeyValue(each.key, each.meta, value, out);
          memory->values.Put(each.meta.mod, value);
          return true;
        });
    if (!status.ok()) return status;
  }
  return absl::OkStatus();
}

}  // namespace

absl::Status LoadVersion(const EngineSnapshot& snapshot, std::string_view key, const KeyMeta& meta,
                         mvccpb::KeyValue* kv) {
  FillKeyValue(key, meta, kv);
  return ReadValues(snapshot, {{std::string(key), meta}},
                    [&](std::size_t, std::string_view value, const Owner&) {
                      kv->set_value(value.data(), value.size());
                      return true;
                    });
}

absl::Status LoadVersions(const EngineSnapshot& snapshot, const std::vector<FoundKey>& found,
                          RangeBounds* left, KeyValues* kvs) {
  const int first = kvs->size();
  kvs->Reserve(first + static_cast<int>(found.size()));
  for (const FoundKey& each : found) FillKeyValue(each.key, each.meta, kvs->Add());
  bool fits = true;
  STELE_TRY(ReadValues(snapshot, found, [&](std::size_t i, std::string_view value, const Owner&) {
    fits = left->Take(2 * value.size());
    if (fits) kvs->Mutable(first + static_cast<int>(i))->set_value(value.data(), value.size());
    return fits;
  }));
  return fits ? absl::OkStatus() : BeyondBoundsError();
}

absl::Status EncodeVersions(const EngineSnapshot& snapshot, const std::vector<FoundKey>& found,
                            std::size_t bytes_max, ReadMemory* memory, std::string* out,
                            Splices* splices) {
  if (memory != nullptr && found.size() < kFewVersions) {
    return EncodeFew(snapshot, found, bytes_max, memory, out);
  }
  const auto is_spliced = [splices](std::string_view value) {
    return splices != nullptr && value.size() >= kLargeValueBytes;
  };
  std::vector<std::string_view> values(found.size());
  ValueCopies copies;
  const auto spliced_copies = std::make_shared<ValueCopies>();
  const auto known = std::make_shared<const std::vector<WrittenValues::Version>>(
      memory == nullptr ? std::vector<WrittenValues::Version>() : memory->written.FindAll(found));
  std::vector<Owner> owners = {spliced_copies, known};
  const std::size_t values_max = std::min<std::size_t>(bytes_max, INT32_MAX);  // of any message
  std::size_t bytes = 0;
  for (std::size_t i = 0; i < known->size(); ++i) {
    if ((*known)[i] != nullptr) values[i] = (*known)[i]->value();
    bytes += values[i].size();
  }
  absl::Status status = ReadValues(
      snapshot, found,
      [&](std::size_t i, std::string_view value, const Owner& owner) {
        if (owner == nullptr) {
          value = is_spliced(value) ? spliced_copies->Add(value) : copies.Add(value);
        } else if (owner != owners.back()) {
          owners.push_back(owner);
        }
        values[i] = value;
        bytes += value.size();
        return bytes <= values_max;
      },
      *known);
  if (!status.ok()) return status;
  if (bytes > values_max) return BeyondBoundsError();

  constexpr std::size_t kNumbersBytes = 48;  // an estimate of a version's tags and numbers
  std::size_t size = out->size();
  for (std::size_t i = 0; i < found.size(); ++i) {
    size += found[i].key.size() + kNumbersBytes + (is_spliced(values[i]) ? 0 : values[i].size());
  }
  // What is not spliced is held a second time for a moment.
  if (splices != nullptr && bytes + size > bytes_max) return BeyondBoundsError();
  out->reserve(size);
  for (std::size_t i = 0; i < found.size(); ++i) {
    AppendKeyValue(found[i].key, found[i].meta, values[i], out,
                   is_spliced(values[i]) ? splices : nullptr);
  }
  if (splices != nullptr && !splices->values.empty()) splices->owners = std::move(owners);
  return absl::OkStatus();
}

}  // namespace stele::storage
