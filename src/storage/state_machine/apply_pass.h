// What the appliers of the single commands work on during one apply pass.
#pragma once

#include <cstdint>

#include "absl/container/btree_map.h"
#include "absl/status/status.h"
#include "proto/command.pb.h"
#include "src/raft/types.h"
#include "src/storage/mvcc/kept_bytes.h"
#include "src/storage/mvcc/pending_writes.h"
#include "src/storage/mvcc/state_machine.h"
#include "src/storage/state_machine/apply_rules.h"
#include "src/storage/state_machine/command_cost.h"
#include "src/storage/state_machine/stored_state.h"
#include "src/storage/tables/alarm_table.h"
#include "src/storage/tables/auth_table.h"
#include "src/storage/tables/follow_table.h"
#include "src/storage/tables/lease_table.h"
#include "src/storage/tables/quota_table.h"
#include "src/storage/tables/setting_table.h"

namespace stele::storage {

using MemberMap = absl::btree_map<std::uint64_t, stelepb::MemberRecord>;

struct ApplyPass {
  StoredState& state;  // the revisions in it lag behind `writes` until the command is done
  PendingWrites& writes;
  LeaseTable& leases;
  MemberMap& members;
  std::uint64_t& history_id;
  AlarmTable& alarms;
  AuthTable& auth;
  QuotaTable& quotas;
  FollowTable& follow;
  SettingTable& settings;
  KeptBytes& kept_bytes;
  WriteBatch& batch;
  ApplyOutput& output;
  ApplyRule apply_rule = ApplyRule::kFirst;  // the command's
  CommandResult* result = nullptr;           // the command's
  std::uint32_t operation = 0;               // see ResponseReads::Read
};

// Notes that the response of the running operation has these keys, as they were after `last`.
void NoteRead(ApplyPass& pass, Revision last, etcdserverpb::RangeRequest request);

// A status is the command's answer, or the engine's failure (IsEngineFailure), which ends the
// process. Answers with an error leave no draft behind only after writes.Drop().
//
// The requests are taken apart: keys and values are moved out of them.
//
// A put that is wrong twice, its key and its lease missing, is refused for the lease when it stands
// alone and for the key in a transaction: etcd's order.
enum class PutPlace { kAlone, kInTxn };
absl::Status ApplyPut(ApplyPass& pass, PutPlace place, etcdserverpb::PutRequest* request,
                      etcdserverpb::PutResponse* response);
absl::Status ApplyDeleteRange(ApplyPass& pass, const etcdserverpb::DeleteRangeRequest& request,
                              etcdserverpb::DeleteRangeResponse* response);
absl::Status ApplyTxn(ApplyPass& pass, etcdserverpb::TxnRequest* request,
                      etcdserverpb::TxnResponse* response);
absl::Status ApplyCompact(ApplyPass& pass, const etcdserverpb::CompactionRequest& request);
absl::Status ApplyLeaseGrant(ApplyPass& pass, const stelepb::LeaseGrant& grant,
                             etcdserverpb::LeaseGrantResponse* response);
absl::Status ApplyLeaseRevoke(ApplyPass& pass, raft::Term entry_term,
                              const stelepb::LeaseRevoke& revoke);
absl::Status ApplyMemberAttributes(ApplyPass& pass, const stelepb::MemberAttributes& attributes);
absl::Status ApplyMemberUpdate(ApplyPass& pass, const stelepb::MemberUpdate& update);
void ApplyAlarm(ApplyPass& pass, const etcdserverpb::AlarmRequest& request,
                etcdserverpb::AlarmResponse* response);
absl::Status ApplyAuth(ApplyPass& pass, raft::Index index, const stelepb::AuthChange& change);
absl::Status ApplyFollow(ApplyPass& pass, raft::Index index, stelepb::FollowCommand* command);
// Raises the revision without changes. REQUIRES: the command is the first of its pass.
void SkipTo(ApplyPass& pass, std::int64_t revision, std::int64_t compact_revision);
// Whether the command must be the first of its pass.
bool ReadsStoredState(const stelepb::FollowCommand& command);
// The answer to a command that the state of following forbids; ok otherwise.
absl::Status RefusedByFollow(const stelepb::FollowState& state, const stelepb::Command& command);
// The answer to a command whose caller may not have it done now; ok otherwise.
absl::Status RefusedByAuth(const ApplyPass& pass, const stelepb::Command& command);
// The answer to a command that must not be applied while an alarm is raised; ok otherwise.
absl::Status RefusedByAlarm(const AlarmTable& alarms, const stelepb::Command& command);
// Makes the member table say what `conf` says. `change` came with it and names what a config does
// not: the record of a new member. It may be empty.
void ApplyConf(ApplyPass& pass, raft::Index index, const raft::ConfState& conf,
               const stelepb::Command& change);
// Revokes the certificates of the users that were deleted since `before`, and those that an earlier
// user has left to a new one of its name.
void RevokeFormerUsers(ApplyPass& pass, raft::Index index, const AuthState& before);
// Revokes its pki/root, and notes that it had the keys of the CAs. REQUIRES: it is out of the table
void RevokeRemovedMember(ApplyPass& pass, raft::Index index, const stelepb::MemberRecord& member);

// Errors of the engine carry no code that a command answers with.
bool IsEngineFailure(const absl::Status& status);

}  // namespace stele::storage
