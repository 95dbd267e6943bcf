// The log as files: what a start reads, whatever is in them.
//
// Random bytes would end at the first checksum, so an input says what records there are, with any
// payload, and where a byte is changed afterwards.
#include <algorithm>
#include <numeric>
#include <optional>
#include <string>
#include <vector>

#include "src/raft/check.h"
#include "src/storage/wal/batch_encoder.h"
#include "src/storage/wal/log_store.h"
#include "src/storage/wal/payloads.h"
#include "src/storage/wal/recovery.h"
#include "tests/fuzz/fuzz_target.h"
#include "tests/sim/sim_file_system.h"

namespace stele::storage {
namespace {

constexpr char kDir[] = "/log";
constexpr std::uint64_t kSegmentBytes = 16 << 10;
// A batch that begins before this leaves room for the roll record, as the writer sees to.
constexpr std::uint64_t kBatchBeginMax = 2048;

std::string_view TextOf(std::span<const std::byte> bytes) {
  return {reinterpret_cast<const char*>(bytes.data()), bytes.size()};
}

// Small numbers are likely to fit together.
raft::EntryId TakeId(fuzz::Input* in) {
  return {raft::Index{in->TakeByte()}, raft::Term{in->TakeByte()}};
}

raft::SnapshotMeta TakeSnapshot(fuzz::Input* in) {
  raft::SnapshotMeta snapshot;
  snapshot.last = TakeId(in);
  snapshot.conf_state.voters = {raft::NodeId{1}};
  return snapshot;
}

void AddRecord(fuzz::Input* in, std::uint32_t sequence, wal::BatchEncoder* batch) {
  using wal::RecordType;
  switch (in->TakeByte() % 9) {
    case 0:
      return batch->Add(RecordType::kHardState,
                        wal::EncodeHardState({raft::Term{in->TakeByte()}, raft::NodeId{1},
                                              raft::Index{in->TakeByte()}}));
    case 1:
      return batch->Add(RecordType::kInstall,
                        wal::EncodeInstall({TakeSnapshot(in), (in->TakeByte() & 1) != 0}));
    case 2:
      return batch->Add(RecordType::kRelease,
                        wal::EncodeRelease({TakeSnapshot(in), TakeId(in), {}}));
    case 3:
      return batch->AddSeal();
    case 4:
      return batch->Add(RecordType::kRoll, wal::EncodeRoll(sequence + 1));
    case 5:
      return batch->Add(static_cast<RecordType>(1 + in->TakeByte() % wal::kRecordTypeMax),
                        in->TakeCounted());
    default: {
      const raft::EntryId id = TakeId(in);
      return batch->AddEntry({id, raft::EntryType::kNormal, std::string(in->TakeCounted())});
    }
  }
}

// Segments as a member would leave them: each head repeats what the log was before it.
class LogFiles {
 public:
  void AddSegment(fuzz::Input* in) {
    if (!segments_.empty())
      AddBatch([&] { batch_.Add(wal::RecordType::kRoll, wal::EncodeRoll(sequence() + 1)); });
    const wal::SegmentHead head = NextHead(in);
    segments_.emplace_back();
    batch_.Begin({.segment_id = wal::MakeSegmentId(sequence(), 7),
                  .offset = wal::kPreambleBytes,
                  .chain = end_.chain,
                  .batch = 0});
    batch_.AddPreamble();
    batch_.Add(wal::RecordType::kSegmentHead, wal::EncodeSegmentHead(head));
    Finish();
    while (!in->empty() && segments_.back().size() < kBatchBeginMax) {
      const int records = in->TakeByte() % 4;
      if (records == 0) break;
      AddBatch([&] {
        for (int i = 0; i < records; ++i) AddRecord(in, sequence(), &batch_);
      });
    }
  }

  // As large as their heads say.
  std::vector<std::string> Finished() const {
    std::vector<std::string> files = segments_;
    for (std::string& file : files) file.resize(std::max(file.size(), kSegmentBytes));
    return files;
  }

 private:
  std::uint32_t sequence() const { return static_cast<std::uint32_t>(segments_.size()); }

  void AddBatch(absl::FunctionRef<void()> add) {
    end_ = batch_.next();
    batch_.Begin(end_);
    add();
    Finish();
  }

  void Finish() {
    for (const auto piece : batch_.Finish()) segments_.back() += TextOf(piece);
  }

  wal::SegmentHead NextHead(fuzz::Input* in) const {
    wal::SegmentHead head;
    head.file_bytes = kSegmentBytes;
    head.previous_end = end_.offset;
    if (in->TakeByte() % 8 == 7) {
      head = wal::DecodeSegmentHead(in->TakeCounted()).value_or(head);
    } else if (segments_.empty()) {
      head.summary.base = head.summary.last = head.summary.snapshot.last = TakeId(in);
      head.summary.hard_state.commit = head.summary.base.index;
    } else if (const auto summary = SummaryBeforeRoll()) {
      head.summary = *summary;
    }
    return head;
  }

  std::optional<wal::LogSummary> SummaryBeforeRoll() const {
    std::vector<std::string> files = Finished();
    std::fill(files.back().begin() + static_cast<std::ptrdiff_t>(end_.offset), files.back().end(),
              '\0');
    std::vector<std::uint32_t> sequences(files.size());
    std::iota(sequences.begin(), sequences.end(), wal::kFirstSequence);
    const auto log = wal::RecoverLog(kDir, sequences, std::nullopt, [&](std::uint32_t sequence) {
      return absl::StatusOr<wal::SegmentBytes>(wal::SegmentBytes(files[sequence - 1]));
    });
    if (!log.ok()) return std::nullopt;
    return log->contents.summary();
  }

  std::vector<std::string> segments_;
  wal::BatchEncoder batch_;
  wal::SegmentPosition end_;  // of the log, without the roll that follows
};

LogStoreOptions SmallLog() {
  LogStoreOptions options;
  options.segment_bytes = kSegmentBytes;
  options.zero_ahead_bytes = 0;
  return options;
}

struct State {
  raft::HardState hard_state;
  raft::Index first;
  std::vector<raft::Entry> entries;
  friend bool operator==(const State&, const State&) = default;
};

std::optional<State> Start(FileSystem* fs) {
  const auto log = LogStore::Open(fs, kDir, SmallLog());
  if (!log.ok()) return std::nullopt;
  State state{(*log)->hard_state(), (*log)->first_index(), {}};
  STELE_CHECK((*log)->last_index().Next() >= state.first);
  if (state.first <= (*log)->last_index()) {
    STELE_CHECK((*log)->Entries(state.first, (*log)->last_index().Next(), UINT64_MAX,
                                &state.entries) == raft::LogReadStatus::kOk);
  }
  return state;
}

void Write(FileSystem* fs, std::uint32_t sequence, const std::string& bytes) {
  const auto file = fs->OpenForWrite(std::string(kDir) + "/" + wal::SegmentName(sequence));
  STELE_CHECK(file.ok() && (*file)->WriteAt(0, std::as_bytes(std::span(bytes))).ok());
  STELE_CHECK((*file)->Sync().ok());
}

void Run(std::string_view input) {
  fuzz::Input in(input);
  const int segments = 1 + in.TakeByte() % 3;
  const std::uint8_t change = in.TakeByte();
  const std::uint16_t place = in.TakeShort();
  LogFiles log;
  for (int i = 0; i < segments; ++i) log.AddSegment(&in);
  std::vector<std::string> files = log.Finished();
  char& changed = files.back()[place % files.back().size()];
  changed = static_cast<char>(changed ^ change);
  sim::SimFileSystem fs(1);
  STELE_CHECK(fs.CreateDir(kDir).ok());
  for (std::uint32_t i = 0; i < files.size(); ++i) Write(&fs, i + 1, files[i]);

  const std::optional<State> first = Start(&fs);
  if (!first) return;
  // What a start has put right stays so.
  const std::optional<State> second = Start(&fs);
  STELE_CHECK(second.has_value() && *second == *first);
}

const fuzz::Registration kTarget("wal", Run);

}  // namespace
}  // namespace stele::storage
