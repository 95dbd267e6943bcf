// Reads the WAL of a stopped etcd member, without changing it.
//
// The WAL is a directory of files named SEQUENCE-INDEX.wal. A file is a series of frames: a length
// of 8 bytes, a record (proto/etcd_files.proto), and padding to a multiple of 8. Zeros follow the
// last frame. An entry replaces all earlier ones that have the same or a greater index.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "proto/etcd_files.pb.h"
#include "src/raft/types.h"
#include "src/storage/file_system.h"

namespace stele::storage {

// The names of the WAL's files in `dir`, oldest first; none if there is no such directory.
absl::StatusOr<std::vector<std::string>> ListEtcdWalFiles(FileSystem* fs, const std::string& dir);

// Holds the positions of the entries, not their data. Const methods are thread-safe.
class EtcdWal {
 public:
  // Verifies every record. kNotFound: `dir` has no WAL. kDataLoss: it is corrupt. A last record
  // that was written only in part is left out. `fs` outlives the object.
  static absl::StatusOr<EtcdWal> Open(FileSystem* fs, const std::string& dir);

  const etcdfilespb::WalOwner& owner() const { return owner_; }
  // The commit index may be too low, because etcd does not sync a change of it.
  const etcdfilespb::HardState& hard_state() const { return hard_state_; }
  // The committed snapshots that the WAL records, oldest first.
  const std::vector<raft::EntryId>& snapshots() const { return snapshots_; }
  // Raft's voters at one of them; none if it does not record them, as before etcd 3.5.
  std::set<std::uint64_t> VotersAt(raft::EntryId snapshot) const;

  // The WAL has the entries from here to last(), which may be none.
  std::uint64_t first_index() const { return base_.index.value + 1; }
  raft::EntryId last() const;
  // REQUIRES for both: first_index() <= index <= last().index
  absl::StatusOr<etcdfilespb::Entry> Read(std::uint64_t index) const;
  // See etcd_entry.h.
  bool MayChangeV2Store(std::uint64_t index) const { return At(index).may_change_v2_store; }

  // Where etcd would write its next record.
  const std::string& last_file() const { return files_.back(); }
  std::uint64_t end_offset() const { return end_offset_; }

 private:
  struct Position {
    std::uint64_t term = 0;
    std::uint64_t offset = 0;  // of the record
    std::uint64_t size = 0;
    std::uint32_t file = 0;
    std::uint32_t crc = 0;  // of all records up to this one
    std::uint32_t previous_crc = 0;
    bool may_change_v2_store = false;
  };

  EtcdWal(FileSystem* fs, std::string dir, std::vector<std::string> files);
  absl::Status ScanFile(std::uint32_t file);
  // These return false for a record that cannot be right.
  bool TakeRecord(const etcdfilespb::WalRecord& record, const Position& position);
  bool TakeEntry(const std::string& bytes, Position position);
  void TakeSnapshot(raft::EntryId snapshot);
  void RestartAfter(raft::EntryId base);
  const Position& At(std::uint64_t index) const { return entries_[index - first_index()]; }
  absl::Status Corrupt(std::uint32_t file, std::uint64_t offset, std::string_view what) const;

  FileSystem* fs_;
  std::string dir_;
  std::vector<std::string> files_;
  etcdfilespb::WalOwner owner_;
  etcdfilespb::HardState hard_state_;
  std::vector<raft::EntryId> snapshots_;
  std::map<std::uint64_t, std::set<std::uint64_t>> voters_;  // by the index of the snapshot
  // A snapshot from the leader replaces the log, but only once a later record confirms it.
  std::optional<raft::EntryId> received_;
  raft::EntryId base_;  // before the first entry; its term is known if there are no entries
  std::vector<Position> entries_;
  std::uint32_t crc_ = 0;
  std::uint64_t end_offset_ = 0;
  etcdfilespb::Entry scratch_;
};

}  // namespace stele::storage
