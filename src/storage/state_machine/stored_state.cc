#include "src/storage/state_machine/stored_state.h"

#include "absl/strings/str_cat.h"
#include "src/storage/mvcc/key_codec.h"
#include "src/storage/state_machine/apply_rules.h"

namespace stele::storage {

namespace {

// A store has format 2 until the first change with a time, so that it can be sent to a member with
// an older release for as long as there may be one.
constexpr unsigned kFormatWithoutTimes = 2;
constexpr unsigned kFormatWithTimes = 3;
// The same state record as format 3. Older releases would ignore or misread the other records.
constexpr unsigned kFormatWithSettings = 4;
// Also the same record. From 5 on, the version is the rule for which the cluster was finalized.
constexpr auto kNewestFormat = static_cast<unsigned>(kNewestApplyRule);
// Added to the version while a revision is partly written, so that a program which cannot roll it
// back refuses the store instead of applying the entry to half of its keys.
constexpr unsigned kPartialRevisionBit = 0x80;
constexpr std::size_t kStoredStateBytes = 1 + 6 * 8 + 4 + 2 * 8;
constexpr std::size_t kNewestTimeBytes = 16;

void AppendSigned(std::int64_t number, std::string* out) {
  AppendBigEndian64(static_cast<std::uint64_t>(number), out);
}

std::int64_t LoadSigned(const char* bytes) {
  return static_cast<std::int64_t>(LoadBigEndian64(bytes));
}

}  // namespace

std::string EncodeStoredState(const StoredState& state) {
  const bool has_times =
      state.finalized_rule != 0 || state.needs_format_4 || state.newest_time != NewestTime{};
  unsigned format = has_times ? kFormatWithTimes : kFormatWithoutTimes;
  if (state.needs_format_4) format = kFormatWithSettings;
  if (state.finalized_rule != 0) format = state.finalized_rule;
  std::string bytes;
  bytes.reserve(kStoredStateBytes + kNewestTimeBytes);
  bytes.push_back(
      static_cast<char>(format | (state.has_partial_revision ? kPartialRevisionBit : 0)));
  AppendBigEndian64(state.applied.index.value, &bytes);
  AppendBigEndian64(state.applied.term.value, &bytes);
  AppendSigned(state.current_revision, &bytes);
  AppendSigned(state.compact_revision, &bytes);
  AppendSigned(state.compaction.next.main, &bytes);
  AppendSigned(state.compaction.finished, &bytes);
  AppendBigEndian32(state.compaction.next.sub, &bytes);
  AppendBigEndian64(state.digest.low, &bytes);
  AppendBigEndian64(state.digest.high, &bytes);
  if (has_times) {
    AppendSigned(state.newest_time.revision, &bytes);
    AppendSigned(state.newest_time.time_ms, &bytes);
  }
  return bytes;
}

absl::StatusOr<StoredState> DecodeStoredState(std::string_view bytes) {
  if (bytes.empty()) return absl::DataLossError("store: state record is empty");
  const unsigned first = static_cast<unsigned char>(bytes[0]);
  const unsigned format = first & ~kPartialRevisionBit;
  if (format < kFormatWithoutTimes || format > kNewestFormat) {
    return absl::FailedPreconditionError(absl::StrCat("the store has format version ", first,
                                                      "; this program knows only versions ",
                                                      kFormatWithoutTimes, " to ", kNewestFormat));
  }
  const bool has_times = format >= kFormatWithTimes;
  if (bytes.size() != kStoredStateBytes + (has_times ? kNewestTimeBytes : 0)) {
    return absl::DataLossError("store: state record has a wrong size");
  }
  const char* numbers = bytes.data() + 1;
  StoredState state;
  state.has_partial_revision = (first & kPartialRevisionBit) != 0;
  state.needs_format_4 = format == kFormatWithSettings;
  state.finalized_rule = format > kFormatWithSettings ? format : 0;
  state.applied.index.value = LoadBigEndian64(numbers);
  state.applied.term.value = LoadBigEndian64(numbers + 8);
  state.current_revision = LoadSigned(numbers + 16);
  state.compact_revision = LoadSigned(numbers + 24);
  state.compaction.next.main = LoadSigned(numbers + 32);
  state.compaction.finished = LoadSigned(numbers + 40);
  state.compaction.next.sub = LoadBigEndian32(numbers + 48);
  state.digest = {LoadBigEndian64(numbers + 52), LoadBigEndian64(numbers + 60)};
  if (has_times) state.newest_time = {LoadSigned(numbers + 68), LoadSigned(numbers + 76)};
  return state;
}

}  // namespace stele::storage
