#include "src/storage/member/etcd_dir.h"

#include <algorithm>
#include <set>
#include <utility>
#include <vector>

#include "absl/functional/function_ref.h"
#include "fmt/format.h"
#include "src/base/prefix.h"
#include "src/base/status_macros.h"
#include "src/storage/etcd/etcd_format.h"
#include "src/storage/etcd/etcd_members.h"

namespace stele::server {
namespace {

struct EtcdDatabase {
  storage::BoltFile file;
  std::uint64_t applied_index = 0;
  storage::EtcdFormat format = storage::EtcdFormat::kWithV2Store;
  // Read together with the index, because a running etcd soon reuses the pages.
  absl::StatusOr<storage::EtcdMembers> members;
};

absl::StatusOr<EtcdDatabase> OpenEtcdDatabase(storage::FileSystem* fs, const std::string& path) {
  if (!fs->Exists(path)) return absl::DataLossError(path + " is missing");
  STELE_TRY_ASSIGN(storage::BoltFile file, storage::BoltFile::Open(fs, path));
  STELE_TRY_ASSIGN(const storage::EtcdFormat format, storage::ReadEtcdFormat(file));
  STELE_TRY_ASSIGN(const std::uint64_t index, storage::ConsistentIndex(file));
  absl::StatusOr<storage::EtcdMembers> members = storage::ReadMembersOfDatabase(file);
  return EtcdDatabase{std::move(file), index, format, std::move(members)};
}

std::string SnapshotPath(const EtcdPaths& paths, raft::EntryId id) {
  return fmt::format("{}/{:016x}-{:016x}.snap", paths.snap, id.term.value, id.index.value);
}

// The newest of the WAL's snapshots that `counts`; index 0 if there is none.
raft::EntryId NewestSnapshot(const storage::EtcdWal& wal,
                             absl::FunctionRef<bool(raft::EntryId)> counts) {
  raft::EntryId newest;
  for (const raft::EntryId id : wal.snapshots()) {
    if (id.index > newest.index && counts(id)) newest = id;
  }
  return newest;
}

absl::Status CheckWalContinues(const EtcdPaths& paths, const storage::EtcdWal& wal,
                               std::uint64_t index, const char* what) {
  if (index + 1 >= wal.first_index() && index <= wal.last().index.value) return absl::OkStatus();
  return absl::DataLossError(
      fmt::format("etcd's {} is at entry {}, but the WAL in {} has the entries {} to {}", what,
                  index, paths.wal, wal.first_index(), wal.last().index.value));
}

// Applies the entries after `index`.
absl::StatusOr<storage::EtcdMembers> AdvanceMembers(storage::EtcdMembers cluster,
                                                    const storage::EtcdWal& wal,
                                                    std::uint64_t index) {
  while (index++ < wal.last().index.value) {
    if (!wal.MayChangeV2Store(index)) continue;
    STELE_TRY_ASSIGN(const etcdfilespb::Entry entry, wal.Read(index));
    STELE_TRY(storage::ApplyToEtcdMembers(entry, &cluster));
  }
  return cluster;
}

absl::StatusOr<storage::EtcdMembers> MembersFromSnapFile(storage::FileSystem* fs,
                                                         const EtcdPaths& paths,
                                                         const storage::EtcdWal& wal,
                                                         raft::EntryId snapshot) {
  STELE_TRY(CheckWalContinues(paths, wal, snapshot.index.value, "newest .snap file"));
  if (snapshot.index.value == 0) return AdvanceMembers({}, wal, 0);
  const std::string path = SnapshotPath(paths, snapshot);
  STELE_TRY_ASSIGN(const std::string file, fs->ReadAll(path));
  absl::StatusOr<storage::EtcdMembers> cluster = storage::ParseEtcdSnapshotFile(file);
  if (!cluster.ok()) return Prefix(path + " is corrupt: ", cluster.status());
  return AdvanceMembers(*std::move(cluster), wal, snapshot.index.value);
}

// A database that etcd 3.4 or 3.5 once wrote may list a promoted learner as a learner, or a member
// of an earlier cluster. Raft's quorum is then another than the database says. Members that an
// entry after the snapshot tries to change are not compared.
absl::Status CheckVoters(const storage::EtcdMembers& cluster, const storage::EtcdWal& wal,
                         raft::EntryId snapshot) {
  std::set<std::uint64_t> disputed = wal.VotersAt(snapshot);
  if (disputed.empty()) return absl::OkStatus();
  for (const auto& [id, member] : cluster.members) {
    if (!member.is_learner() && disputed.erase(id) == 0) disputed.insert(id);
  }
  std::uint64_t index = std::max(snapshot.index.value, wal.first_index() - 1);
  while (!disputed.empty() && index++ < wal.last().index.value) {
    if (!wal.MayChangeV2Store(index)) continue;
    STELE_TRY_ASSIGN(const etcdfilespb::Entry entry, wal.Read(index));
    etcdfilespb::ConfChange change;
    if (entry.type() == etcdfilespb::Entry::CONF_CHANGE && change.ParseFromString(entry.data()) &&
        change.type() != etcdfilespb::ConfChange::UPDATE) {
      disputed.erase(change.member_id());
    }
  }
  if (disputed.empty()) return absl::OkStatus();
  return absl::InvalidArgumentError(fmt::format(
      "etcd's database and its WAL disagree on whether member {:x} is a voter: in etcd, promote it "
      "if it is listed as a learner, and otherwise remove it",
      *disputed.begin()));
}

absl::StatusOr<storage::EtcdMembers> MembersFromDatabase(const EtcdDatabase& database,
                                                         const storage::EtcdWal& wal,
                                                         raft::EntryId snapshot) {
  if (!database.members.ok()) return database.members.status();
  STELE_TRY(CheckVoters(*database.members, wal, snapshot));
  return AdvanceMembers(*database.members, wal, database.applied_index);
}

stelepb::EtcdLog DescribeEtcdLog(const storage::EtcdWal& wal, const storage::EtcdMembers& cluster) {
  stelepb::EtcdLog log;
  log.set_cluster_id(wal.owner().cluster_id());
  log.set_member_id(wal.owner().member_id());
  log.set_last_term(wal.last().term.value);
  log.set_last_index(wal.last().index.value);
  log.set_term(std::max(wal.hard_state().term(), log.last_term()));
  for (const auto& [id, member] : cluster.members) *log.add_members() = member;
  log.mutable_removed()->Assign(cluster.removed.begin(), cluster.removed.end());
  return log;
}

}  // namespace

absl::StatusOr<EtcdDir> ReadEtcdDir(storage::FileSystem* fs, const EtcdPaths& paths,
                                    bool is_running) {
  // The database first: while etcd runs, the WAL then reaches it.
  absl::StatusOr<EtcdDatabase> database = OpenEtcdDatabase(fs, paths.database);
  // The WAL of a newer etcd might look corrupt.
  if (absl::IsOutOfRange(database.status())) return database.status();
  STELE_TRY_ASSIGN(storage::EtcdWal wal, storage::EtcdWal::Open(fs, paths.wal));
  if (!database.ok()) return database.status();
  const std::uint64_t index_max = is_running ? database->applied_index : wal.last().index.value;
  const raft::EntryId recorded =
      NewestSnapshot(wal, [&](raft::EntryId id) { return id.index.value <= index_max; });
  const raft::EntryId with_file = NewestSnapshot(wal, [&](raft::EntryId id) {
    return id.index.value <= index_max && fs->Exists(SnapshotPath(paths, id));
  });
  const std::string received = fmt::format("{}/{:016x}.snap.db", paths.snap, recorded.index.value);
  if (database->applied_index < recorded.index.value && fs->Exists(received)) {
    database = OpenEtcdDatabase(fs, received);
    if (!database.ok()) return database.status();
  }
  const bool database_has_members = database->format == storage::EtcdFormat::kWithoutV2Store ||
                                    (database->format == storage::EtcdFormat::kUndecided &&
                                     with_file.index.value + 1 < wal.first_index());
  const raft::EntryId snapshot = database_has_members ? recorded : with_file;
  // etcd commits its database before it takes a snapshot.
  if (database->applied_index < snapshot.index.value) {
    return absl::DataLossError(fmt::format("{} is at entry {}, before etcd's snapshot of entry {}",
                                           paths.database, database->applied_index,
                                           snapshot.index.value));
  }
  STELE_TRY(CheckWalContinues(paths, wal, database->applied_index, "database"));
  STELE_TRY_ASSIGN(const storage::EtcdMembers cluster,
                   database_has_members ? MembersFromDatabase(*database, wal, snapshot)
                                        : MembersFromSnapFile(fs, paths, wal, snapshot));
  STELE_TRY_ASSIGN(auto fingerprint, TakeFingerprint(fs, paths, wal.last_file(), wal.end_offset()));
  const std::uint64_t commit = std::max(wal.hard_state().commit(), database->applied_index);
  stelepb::EtcdLog log = DescribeEtcdLog(wal, cluster);
  return EtcdDir{.wal = std::move(wal),
                 .database = std::move(database->file),
                 .applied_index = database->applied_index,
                 .commit_index = commit,
                 .is_changing_members = cluster.changed_at > commit,
                 .log = std::move(log),
                 .fingerprint = std::move(fingerprint),
                 .v2_keys = cluster.v2_keys.Names()};
}

}  // namespace stele::server
