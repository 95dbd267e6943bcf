#include "src/server/replication/entry_effects.h"

#include <algorithm>
#include <cstdint>
#include <string_view>
#include <vector>

#include "proto/command.pb.h"
#include "src/base/pki/setting_names.h"
#include "src/server/runtime/mutation.h"
#include "src/storage/state_machine/command_head.h"

namespace stele::server {
namespace {

std::uint64_t OperationOf(const raft::Entry& entry) {
  if (entry.type != raft::EntryType::kNormal) return 0;
  return storage::ReadCommandHead(entry.data.view()).operation();
}

stelepb::Command CommandOf(const raft::Entry& entry) {
  stelepb::Command command;
  command.ParseFromArray(entry.data.view().data(), static_cast<int>(entry.data.size()));
  return command;
}

// These settings change in ordinary operation, and no member copies them to a file.
bool StaysInStore(std::string_view setting) {
  return setting == pki::kBackupProgressSetting || setting.starts_with(pki::kClientsPrefix) ||
         setting.starts_with(pki::kInvitesPrefix) || setting == kLeaseCheckpointSetting;
}

bool MayApplyUnsynced(const raft::Entry& entry, std::uint64_t operation) {
  using stelepb::Command;
  switch (operation) {
    case Command::kPut:
    case Command::kDeleteRange:
    case Command::kTxn:
    case Command::kPackedTxn:
    case Command::kCompact:
    case Command::kLeaseGrant:
    case Command::kLeaseRevoke:
    case Command::kAlarm:
    case Command::kAuth:
    case Command::kFollow:
    case Command::kStateCheck:
      return true;
    case Command::kSetting:
      return StaysInStore(CommandOf(entry).setting().name());
    default:
      return entry.data.empty();
  }
}

}  // namespace

std::optional<std::set<std::int64_t>> LeasesRevokedAfter(const raft::RaftLog& log,
                                                         raft::Index applied) {
  std::vector<raft::Entry> entries;
  if (!log.Read(applied.Next(), UINT64_MAX, &entries)) return std::nullopt;
  std::set<std::int64_t> leases;
  for (const raft::Entry& entry : entries) {
    if (entry.id.index > log.commit_index()) break;
    if (OperationOf(entry) == stelepb::Command::kLeaseRevoke) {
      leases.insert(CommandOf(entry).lease_revoke().id());
    }
  }
  return leases;
}

void Regrants::Read(const raft::RaftLog& log) {
  std::vector<raft::Entry> entries;
  has_gap_ |= !log.Read(read_.Next(), UINT64_MAX, &entries);
  for (const raft::Entry& entry : entries) {
    read_ = entry.id.index;
    const std::uint64_t operation = OperationOf(entry);
    if (operation == stelepb::Command::kLeaseRevoke) {
      revoked_.insert(CommandOf(entry).lease_revoke().id());
    } else if (operation == stelepb::Command::kLeaseGrant) {
      const std::int64_t id = CommandOf(entry).lease_grant().id();
      if (revoked_.contains(id)) granted_.insert(id);
    }
  }
}

bool AppliesUnsynced(const raft::Entry& entry) {
  return MayApplyUnsynced(entry, OperationOf(entry));
}

std::size_t BatchLength(std::span<const raft::Entry> entries) {
  if (entries.size() <= 1 || Planted(Mutation::kEarlyBootRecord)) return entries.size();
  for (std::size_t i = 0; i < entries.size(); ++i) {
    const std::uint64_t operation = OperationOf(entries[i]);
    if (i > 0 && operation == stelepb::Command::kCompact) return i;
    if (!MayApplyUnsynced(entries[i], operation)) return i + 1;
  }
  return entries.size();
}

}  // namespace stele::server
