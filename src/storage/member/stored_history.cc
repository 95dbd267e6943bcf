#include "src/storage/member/stored_history.h"

#include <cstdint>
#include <limits>
#include <memory>
#include <optional>
#include <vector>

#include "fmt/format.h"
#include "src/base/status_macros.h"
#include "src/storage/member/boot_record.h"
#include "src/storage/member/current_store.h"
#include "src/storage/state_machine/history.h"

namespace stele::server {
namespace {

absl::StatusOr<stelepb::History> HistoryOfStoreInForce(Disk* disk, const std::string& stores) {
  STELE_TRY_ASSIGN(const std::string name, StoreInForce(disk->files(), stores));
  return ReadStoredHistory(disk, stores + "/" + name);
}

// Whether `cluster` holds `base` and all entries of `log`, which must reach back to `base`.
bool HoldsWithLog(const stelepb::History& cluster, stelepb::History base,
                  const storage::LogStore& log) {
  std::vector<raft::Entry> entries;
  if (log.first_index() <= log.last_index() &&
      log.Entries(log.first_index(), log.last_index().Next(),
                  std::numeric_limits<std::uint64_t>::max(),
                  &entries) != raft::LogReadStatus::kOk) {
    return false;
  }
  // The log is also compared by itself, as it may not belong to the store beside it.
  stelepb::History of_log;
  raft::Term base_term;
  if (log.TermAt(log.first_index().Previous(), &base_term) != raft::LogReadStatus::kOk) {
    return false;
  }
  of_log.set_index(log.first_index().Previous().value);
  of_log.set_term(base_term.value);
  for (const raft::Entry& entry : entries) {
    storage::Advance(entry, &of_log);
    if (entry.id.index.value > base.index()) storage::Advance(entry, &base);
  }
  return !storage::Diverged(cluster, of_log) && storage::Holds(cluster, base);
}

}  // namespace

absl::StatusOr<stelepb::History> ReadStoredHistory(Disk* disk, const std::string& dir) {
  STELE_TRY_ASSIGN(const auto engine, disk->OpenStoreReadOnly(dir));
  return storage::ReadHistory(*engine->Snapshot());
}

absl::Status CheckStoreCanBeOpened(Disk* disk, const std::string& stores,
                                   const storage::LogStore& log) {
  const std::uint64_t needed = log.first_index().Previous().value;
  if (needed == 0) return absl::OkStatus();
  // A snapshot whose installation a crash interrupted takes the place of the store in force.
  const std::string received = stores + "/" + SnapshotStoreName(log.LatestSnapshot().last.index);
  STELE_TRY_ASSIGN(const stelepb::History history, disk->files()->Exists(received)
                                                       ? ReadStoredHistory(disk, received)
                                                       : HistoryOfStoreInForce(disk, stores));
  if (history.index() >= needed) return absl::OkStatus();
  return absl::DataLossError(
      fmt::format("{}: holds entries up to {} only, but the log begins at {}", stores,
                  history.index(), needed + 1));
}

bool ClusterHoldsAllOf(Disk* disk, const std::string& dir, const stelepb::History& cluster) {
  const stelepb::BootRecord boot =
      ReadBootRecord(disk->files(), dir).value_or(std::nullopt).value_or(stelepb::BootRecord());
  const stelepb::History of_store =
      HistoryOfStoreInForce(disk, dir + "/store").value_or(stelepb::History());
  if (storage::Diverged(cluster, boot.history()) || storage::Diverged(cluster, of_store)) {
    return false;
  }
  const stelepb::History& known =
      of_store.index() >= boot.history().index() ? of_store : boot.history();
  const auto log = storage::LogStore::Open(disk->files(), dir + "/wal", {});
  if (log.ok() && (*log)->first_index().Previous().value <= known.index() &&
      (*log)->end() >= storage::LogEnd{boot.log_segment(), boot.log_offset()}) {
    return HoldsWithLog(cluster, known, **log);
  }
  // The end of the data is unknown. If the cluster is still in the term that this member was known
  // to be in, the same leader sent everything after that, and it has not lost its log.
  return known.index() > 0 && cluster.term() == known.term() && storage::Holds(cluster, known);
}

}  // namespace stele::server
