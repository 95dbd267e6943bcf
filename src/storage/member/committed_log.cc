#include "src/storage/member/committed_log.h"

#include <algorithm>
#include <cstdint>
#include <limits>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "src/base/status_macros.h"
#include "src/storage/member/boot_record.h"
#include "src/storage/member/migrate.h"
#include "src/storage/member/replay_log.h"
#include "src/storage/member/wal_dir.h"
#include "src/storage/wal/log_store.h"

namespace stele::server {
namespace {

bool IsCompactionEntry(const raft::Entry& entry) {
  stelepb::Command command;
  return entry.type == raft::EntryType::kNormal &&
         command.ParseFromString(std::string(entry.data.view())) && command.has_compact();
}

// No other member can replace what the only member has appended as the leader.
bool IsCommittedAlone(const std::vector<raft::Entry>& tail, const storage::LogStore& log,
                      const storage::ReadView& view) {
  const raft::HardState& state = log.hard_state();
  return view.Members().size() == 1 && state.vote.value == log.identity().member_id &&
         std::ranges::all_of(tail, [&state](const raft::Entry& entry) {
           return entry.type == raft::EntryType::kNormal && entry.id.term == state.term;
         });
}

}  // namespace

absl::Status ReplayKnownCommitted(const storage::LogStore& log, const stelepb::BootRecord& boot,
                                  storage::StateMachine* store) {
  absl::Status status = ReplayLog(log, KnownCommitted(log, boot), store);
  if (!status.ok() || store->applied_index().value >= boot.applied_index()) return status;
  // Every release syncs a change of members before it records it.
  const auto bytes = [](const stelepb::MemberRecord& member) { return member.SerializeAsString(); };
  if (std::ranges::equal(store->View()->Members(), boot.members(), {}, bytes, bytes)) return status;
  return absl::DataLossError(absl::StrCat("lacks a change of members between entries ",
                                          store->applied_index().Next().value, " and ",
                                          boot.applied_index()));
}

absl::Status ApplyCommittedLog(storage::FileSystem* fs, const DataDir& dir,
                               storage::StateMachine* store) {
  STELE_TRY_ASSIGN(const auto read, ReadBootRecord(fs, dir.member()));
  const stelepb::BootRecord boot = read.value_or(stelepb::BootRecord());
  if (boot.has_repair()) return absl::FailedPreconditionError("the member is in quarantine");
  if (store->View()->Members().empty()) return absl::OkStatus();  // its first start was cut short
  const auto lock = LockLinkedWal(fs, dir.member());
  if (!lock.ok()) return lock.status();
  storage::LogStoreOptions options;
  options.expected_identity = {boot.cluster_id(), boot.member_id()};
  STELE_TRY_ASSIGN(const auto opened, storage::LogStore::Open(fs, dir.wal(), options));
  const storage::LogStore& log = *opened;
  absl::Status status = ReplayKnownCommitted(log, boot, store);
  if (!status.ok() || store->applied_index() >= log.last_index()) return status;
  std::vector<raft::Entry> tail;
  if (log.Entries(store->applied_index().Next(), log.last_index().Next(),
                  std::numeric_limits<std::uint64_t>::max(), &tail) != raft::LogReadStatus::kOk) {
    return absl::DataLossError("the end of the WAL cannot be read");
  }
  if (IsCommittedAlone(tail, log, *store->View())) return ReplayLog(log, log.last_index(), store);
  if (std::ranges::none_of(tail, IsCompactionEntry)) return absl::OkStatus();
  return absl::UnavailableError(
      "the member does not know whether its last compaction is committed");
}

}  // namespace stele::server
