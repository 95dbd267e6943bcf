#include "src/storage/etcd/etcd_wal.h"

#include <google/protobuf/io/coded_stream.h>

#include <algorithm>
#include <charconv>
#include <limits>
#include <utility>

#include "fmt/format.h"
#include "src/base/status_macros.h"
#include "src/storage/etcd/etcd_entry.h"
#include "src/storage/wal/crc32c.h"
#include "src/storage/wal/fixed_codec.h"

namespace stele::storage {
namespace {

enum EtcdRecordType : std::int64_t {
  kOwnerRecord = 1,
  kEntryRecord = 2,
  kHardStateRecord = 3,
  kCrcRecord = 4,  // begins every file, with the checksum at which the previous one ended
  kSnapshotRecord = 5,
};

constexpr std::size_t kLengthBytes = 8;
constexpr std::size_t kDiskSectorBytes = 512;
constexpr std::size_t kHexDigits = 16;

std::optional<std::uint64_t> SequenceOf(std::string_view name) {
  constexpr std::string_view kSuffix = ".wal";
  if (name.size() != 2 * kHexDigits + 1 + kSuffix.size() || !name.ends_with(kSuffix)) {
    return std::nullopt;
  }
  std::uint64_t sequence = 0;
  const char* const end = std::from_chars(name.data(), &name[kHexDigits], sequence, 16).ptr;
  return end == &name[kHexDigits] && *end == '-' ? std::optional(sequence) : std::nullopt;
}

struct EtcdFrame {
  std::uint64_t record_bytes = 0;
  std::uint64_t bytes = kLengthBytes;  // with the length and the padding
};

// The low 56 bits are the size of the record. If the top bit is set, the next byte has the padding.
EtcdFrame FrameAt(std::string_view rest) {
  const auto length = wal::FixedReader(rest).Take<std::uint64_t>();
  const std::uint64_t size = length & ((std::uint64_t{1} << 56U) - 1);
  const std::uint64_t padding = (length >> 63U) != 0 ? (length >> 56U) & 7U : 0;
  return {size, kLengthBytes + size + padding};
}

// Whether the record's own fields give it the size that its frame does: type, checksum, data.
bool IsSizeConfirmed(std::string_view head, const EtcdFrame& frame) {
  google::protobuf::io::CodedInputStream in(reinterpret_cast<const std::uint8_t*>(head.data()),
                                            static_cast<int>(head.size()));
  std::uint64_t number = 0;
  for (int field = 0; field < 3; ++field) {
    if (in.ReadTag() == 0 || !in.ReadVarint64(&number)) return false;
  }
  return static_cast<std::uint64_t>(in.CurrentPosition()) + number == frame.record_bytes;
}

// Whether the frame at `offset` is a write that was cut short: from a sector boundary within it,
// the file has only zeros, or it ends. etcd also accepts a gap that data follows, but that cannot
// be told from the loss of a sector with acknowledged entries.
bool IsTornFrame(std::string_view file, std::uint64_t offset, const EtcdFrame& frame) {
  const std::size_t used = file.find_last_not_of('\0') + 1;
  const std::size_t boundary = (used + kDiskSectorBytes - 1) / kDiskSectorBytes * kDiskSectorBytes;
  if (std::min(boundary, file.size()) >= offset + frame.bytes) return false;
  // A corrupt length would also reach past the end, and hide the records after it.
  constexpr std::size_t kRecordHeadBytesMax = 16;
  return used < offset + kLengthBytes + kRecordHeadBytesMax ||
         IsSizeConfirmed(file.substr(offset + kLengthBytes, kRecordHeadBytesMax), frame);
}

}  // namespace

absl::StatusOr<std::vector<std::string>> ListEtcdWalFiles(FileSystem* fs, const std::string& dir) {
  if (!fs->Exists(dir)) return std::vector<std::string>();
  absl::StatusOr<std::vector<std::string>> names = fs->List(dir);
  if (names.ok()) std::erase_if(*names, [](const std::string& name) { return !SequenceOf(name); });
  return names;
}

EtcdWal::EtcdWal(FileSystem* fs, std::string dir, std::vector<std::string> files)
    : fs_(fs), dir_(std::move(dir)), files_(std::move(files)) {}

absl::StatusOr<EtcdWal> EtcdWal::Open(FileSystem* fs, const std::string& dir) {
  STELE_TRY_ASSIGN(std::vector<std::string> files, ListEtcdWalFiles(fs, dir));
  if (files.empty()) return absl::NotFoundError(fmt::format("{} has no WAL of etcd", dir));
  EtcdWal log(fs, dir, std::move(files));
  const std::uint64_t first_sequence = SequenceOf(log.files_.front()).value_or(0);
  for (std::uint32_t file = 0; file < log.files_.size(); ++file) {
    if (SequenceOf(log.files_[file]) != first_sequence + file) {
      return log.Corrupt(file, 0, "the previous file is missing");
    }
    STELE_TRY(log.ScanFile(file));
  }
  const std::uint64_t commit = log.hard_state_.commit();
  std::erase_if(log.snapshots_, [commit](raft::EntryId id) { return id.index.value > commit; });
  const auto last_file = static_cast<std::uint32_t>(log.files_.size() - 1);
  if (log.owner_.member_id() == 0) return log.Corrupt(last_file, 0, "it names no member");
  if (commit > log.last().index.value) {
    return log.Corrupt(last_file, log.end_offset_, "it ends before its commit index");
  }
  return log;
}

absl::Status EtcdWal::ScanFile(std::uint32_t file) {
  STELE_TRY_ASSIGN(const std::string content, fs_->ReadAll(dir_ + "/" + files_[file]));
  const std::string_view bytes = content;
  etcdfilespb::WalRecord record;
  for (end_offset_ = 0;;) {
    const std::string_view rest = bytes.substr(end_offset_);
    const EtcdFrame frame = FrameAt(rest);
    // etcd syncs the first records of a file before it gives the file its name.
    const bool is_first = end_offset_ == 0;
    if (!is_first && rest.find_first_not_of('\0') == std::string_view::npos) {
      return absl::OkStatus();
    }
    const bool is_parsed =
        frame.record_bytes > 0 && frame.bytes <= rest.size() &&
        frame.record_bytes <= std::numeric_limits<int>::max() &&
        record.ParseFromArray(&rest[kLengthBytes], static_cast<int>(frame.record_bytes));
    if (is_parsed && is_first && file == 0) crc_ = record.crc();  // earlier files may be purged
    const std::uint32_t crc = is_parsed ? wal::ExtendCrc32c(crc_, record.data()) : 0;
    if (!is_parsed || record.crc() != crc) {
      const bool is_last = file + 1 == files_.size();
      if (is_last && !is_first && IsTornFrame(bytes, end_offset_, frame)) return absl::OkStatus();
      return Corrupt(file, end_offset_, "a record is incomplete or has a wrong checksum");
    }
    const Position position{.offset = end_offset_ + kLengthBytes,
                            .size = frame.record_bytes,
                            .file = file,
                            .crc = crc,
                            .previous_crc = crc_};
    if (is_first != (record.type() == kCrcRecord) || !TakeRecord(record, position)) {
      return Corrupt(file, end_offset_, "a record is malformed or out of order");
    }
    crc_ = crc;
    end_offset_ += frame.bytes;
  }
}

bool EtcdWal::TakeRecord(const etcdfilespb::WalRecord& record, const Position& position) {
  switch (record.type()) {
    case kOwnerRecord: {
      const etcdfilespb::WalOwner known = owner_;
      return owner_.ParseFromString(record.data()) &&
             (known.member_id() == 0 || (known.member_id() == owner_.member_id() &&
                                         known.cluster_id() == owner_.cluster_id()));
    }
    case kEntryRecord:
      return TakeEntry(record.data(), position);
    case kHardStateRecord:
      if (!hard_state_.ParseFromString(record.data())) return false;
      if (received_ && hard_state_.commit() >= received_->index.value) RestartAfter(*received_);
      return true;
    case kCrcRecord:
      return true;
    case kSnapshotRecord: {
      etcdfilespb::WalSnapshot snapshot;
      if (!snapshot.ParseFromString(record.data())) return false;
      const auto& voters = snapshot.config().voters();
      voters_[snapshot.index()] = std::set<std::uint64_t>(voters.begin(), voters.end());
      TakeSnapshot({{snapshot.index()}, {snapshot.term()}});
      return true;
    }
    default:
      return false;
  }
}

bool EtcdWal::TakeEntry(const std::string& bytes, Position position) {
  if (!scratch_.ParseFromString(bytes) || scratch_.index() == 0) return false;
  const std::uint64_t index = scratch_.index();
  if (received_ && index == received_->index.value + 1) RestartAfter(*received_);
  received_.reset();
  if (index < first_index() || index - 1 > last().index.value) {
    // The log may begin in the middle only if its first files were purged.
    const bool may_begin = entries_.empty() && SequenceOf(files_.front()) != 0;
    if (index >= first_index() && !may_begin) return false;
    RestartAfter({{index - 1}, {}});
  }
  entries_.resize(index - first_index());
  position.term = scratch_.term();
  position.may_change_v2_store = storage::MayChangeV2Store(scratch_);
  entries_.push_back(position);
  return true;
}

// A member also records the snapshots that it takes itself, of entries that it has.
void EtcdWal::TakeSnapshot(raft::EntryId snapshot) {
  snapshots_.push_back(snapshot);
  const std::uint64_t index = snapshot.index.value;
  if (index < first_index()) return;
  if (index > last().index.value || At(index).term != snapshot.term.value) received_ = snapshot;
}

void EtcdWal::RestartAfter(raft::EntryId base) {
  base_ = base;
  entries_.clear();
  received_.reset();
}

std::set<std::uint64_t> EtcdWal::VotersAt(raft::EntryId snapshot) const {
  const auto found = voters_.find(snapshot.index.value);
  return found == voters_.end() ? std::set<std::uint64_t>() : found->second;
}

raft::EntryId EtcdWal::last() const {
  if (entries_.empty()) return base_;
  return {{base_.index.value + entries_.size()}, {entries_.back().term}};
}

absl::StatusOr<etcdfilespb::Entry> EtcdWal::Read(std::uint64_t index) const {
  const Position& position = At(index);
  STELE_TRY_ASSIGN(const std::string bytes,
                   fs_->ReadAt(dir_ + "/" + files_[position.file], position.offset, position.size));
  etcdfilespb::WalRecord record;
  etcdfilespb::Entry entry;
  if (!record.ParseFromString(bytes) ||
      wal::ExtendCrc32c(position.previous_crc, record.data()) != position.crc ||
      !entry.ParseFromString(record.data())) {
    return Corrupt(position.file, position.offset, "a record changed while it was read");
  }
  return entry;
}

absl::Status EtcdWal::Corrupt(std::uint32_t file, std::uint64_t offset,
                              std::string_view what) const {
  return absl::DataLossError(
      fmt::format("{}/{} is corrupt at byte {}: {}", dir_, files_[file], offset, what));
}

}  // namespace stele::storage
