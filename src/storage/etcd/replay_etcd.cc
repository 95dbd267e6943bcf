#include "src/storage/etcd/replay_etcd.h"

#include <algorithm>
#include <memory>
#include <string_view>
#include <utility>

#include "fmt/format.h"
#include "src/base/status_macros.h"
#include "src/storage/auth/auth_errors.h"
#include "src/storage/auth/request_needs.h"
#include "src/storage/etcd/etcd_entry.h"
#include "src/storage/mvcc/errors.h"

namespace stele::storage {
namespace {

using etcdfilespb::Request;

// Passwords are left out: a change of users is applied only to find out that it fails.
void TranslateAuth(const Request& request, stelepb::Command* command) {
  const auto change = [command] { return command->mutable_auth(); };
  switch (request.operation_case()) {
    case Request::kAuthEnable:
      change()->mutable_enable();
      break;
    case Request::kAuthDisable:
      change()->mutable_disable();
      break;
    case Request::kUserAdd:
      change()->mutable_user_add()->set_name(request.user_add().name());
      break;
    case Request::kUserDelete:
      *change()->mutable_user_delete() = request.user_delete();
      break;
    case Request::kPasswordChange:
      change()->mutable_password_change()->set_user(request.password_change().name());
      break;
    case Request::kUserGrantRole:
      *change()->mutable_user_grant_role() = request.user_grant_role();
      break;
    case Request::kUserRevokeRole:
      *change()->mutable_user_revoke_role() = request.user_revoke_role();
      break;
    case Request::kRoleAdd:
      *change()->mutable_role_add() = request.role_add();
      break;
    case Request::kRoleDelete:
      *change()->mutable_role_delete() = request.role_delete();
      break;
    case Request::kRoleGrantPermission:
      *change()->mutable_role_grant_permission() = request.role_grant_permission();
      break;
    case Request::kRoleRevokePermission:
      *change()->mutable_role_revoke_permission() = request.role_revoke_permission();
      break;
    default:
      break;
  }
}

// The result has no operation if the request changes nothing that an import keeps.
stelepb::Command Translate(Request request, std::int64_t lease_ttl_seconds_min) {
  stelepb::Command command;
  command.mutable_caller()->set_user(request.header().user());
  command.mutable_caller()->set_auth_revision(request.header().auth_revision());
  switch (request.operation_case()) {
    case Request::kPut:
      command.mutable_put()->Swap(request.mutable_put());
      break;
    case Request::kDeleteRange:
      command.mutable_delete_range()->Swap(request.mutable_delete_range());
      break;
    case Request::kTxn:
      command.mutable_txn()->Swap(request.mutable_txn());
      break;
    case Request::kCompact:
      *command.mutable_compact() = request.compact();
      break;
    case Request::kLeaseGrant:
      command.mutable_lease_grant()->set_id(request.lease_grant().id());
      command.mutable_lease_grant()->set_ttl_seconds(
          std::max(request.lease_grant().ttl(), lease_ttl_seconds_min));
      break;
    case Request::kLeaseRevoke:
      command.mutable_lease_revoke()->set_id(request.lease_revoke().id());
      break;
    case Request::kAlarm:
      *command.mutable_alarm() = request.alarm();
      break;
    default:
      TranslateAuth(request, &command);
  }
  return command;
}

// What every release of etcd checks of a transaction. Later ones also check nested transactions,
// and the lease and prev_kv of a put.
void AddBasicNeeds(const etcdserverpb::TxnRequest& txn, RequestNeeds* needs) {
  for (const etcdserverpb::Compare& each : txn.compare()) needs->Read(each.key(), each.range_end());
  for (const auto* branch : {&txn.success(), &txn.failure()}) {
    for (const etcdserverpb::RequestOp& op : *branch) {
      if (op.has_request_range()) AddNeeds(op.request_range(), needs);
      if (op.has_request_put()) needs->Write(op.request_put().key(), {});
      if (op.has_request_delete_range()) AddNeeds(op.request_delete_range(), needs);
    }
  }
}

enum class EtcdAccess { kAllowed, kDenied, kDependsOnRelease };

// Whether etcd lets the caller do this when it applies the entry.
absl::StatusOr<EtcdAccess> JudgeAccess(const ReadView& view, const stelepb::Command& command) {
  const AuthState& auth = view.auth();
  const stelepb::Caller& caller = command.caller();
  const auto verdict = [](const absl::Status& checked) {
    return checked.ok() ? EtcdAccess::kAllowed : EtcdAccess::kDenied;
  };
  // etcd checks the last three before it proposes them, if at all.
  if (!auth.enabled() || command.has_compact() || command.has_lease_grant() ||
      command.has_alarm()) {
    return EtcdAccess::kAllowed;
  }
  if (command.has_auth()) return verdict(auth.CheckRoot(caller));
  absl::Status read;
  const KeysOfLease keys_of_lease = [&](std::int64_t lease, std::string_view from) {
    absl::StatusOr<KeyPage> page = view.LeaseKeyPage(lease, from, KeyPage::kBytes);
    read.Update(page.status());
    return page;
  };
  const absl::Status strictest = CheckCommand(auth, command, keys_of_lease);
  if (!read.ok()) return read;
  if (strictest.ok()) return EtcdAccess::kAllowed;
  if (command.has_lease_revoke()) {
    STELE_TRY_ASSIGN(const KeyPage page, keys_of_lease(command.lease_revoke().id(), ""));
    if (page.keys.empty()) return EtcdAccess::kAllowed;
    // Only later releases let root do this with an outdated auth revision.
    return auth.CheckRoot(caller).ok() ? EtcdAccess::kDependsOnRelease : EtcdAccess::kDenied;
  }
  if (!command.has_txn()) return EtcdAccess::kDenied;
  RequestNeeds basic;
  AddBasicNeeds(command.txn(), &basic);
  const bool passes = basic.keys.empty() || auth.CheckKeys(caller, basic.keys).ok();
  return passes ? EtcdAccess::kDependsOnRelease : EtcdAccess::kDenied;
}

// Whether every release of etcd rejects a change of users or roles that fails in this way.
bool IsCertainAuthFailure(const absl::Status& status) {
  return status == UserExistsError() || status == UserNotFoundError() ||
         status == RoleExistsError() || status == RoleNotFoundError() ||
         status == RoleNotGrantedError() || status == PermissionNotGrantedError() ||
         status == RootUserNotExistError() || status == RootRoleNotExistError();
}

// Why etcd may have come to another result; empty if it has not.
std::string_view DoubtAbout(const stelepb::Command& command, const ApplyOutput& output) {
  const absl::Status& result = output.results.front().status;
  // The members that did not receive the request skip its ranges, and so apply its writes.
  if (command.has_txn() && (result == CompactedError() || result == FutureRevisionError())) {
    return "is a transaction that reads at an unavailable revision";
  }
  if (!command.has_auth() || command.auth().has_enable()) return "";
  const bool is_certain = result.ok() ? !output.auth_changed : IsCertainAuthFailure(result);
  return is_certain ? "" : "changes users or roles";
}

absl::Status Uncertain(const etcdfilespb::Entry& entry, std::string_view why) {
  return absl::FailedPreconditionError(
      fmt::format("entry {} of etcd's WAL is not in etcd's database and {}, which only etcd can "
                  "apply exactly",
                  entry.index(), why));
}

}  // namespace

absl::Status ReplayEtcdEntry(const etcdfilespb::Entry& entry, std::int64_t lease_ttl_seconds_min,
                             StateMachine* store) {
  STELE_TRY_ASSIGN(EtcdEntryData parsed, ParseEtcdEntry(entry));
  stelepb::Command command =
      Translate(std::move(parsed.request).value_or(Request()), lease_ttl_seconds_min);
  if (command.operation_case() == stelepb::Command::OPERATION_NOT_SET) return absl::OkStatus();
  STELE_TRY_ASSIGN(const EtcdAccess access, JudgeAccess(*store->View(), command));
  if (access == EtcdAccess::kDenied) return absl::OkStatus();
  if (access == EtcdAccess::kDependsOnRelease) {
    return Uncertain(entry, "is a request that some releases permit and others deny");
  }
  command.mutable_caller()->Clear();
  command.mutable_caller()->set_server(true);
  command.set_request_id(1);  // for a result
  const raft::EntryId id{store->applied_index().Next(), {1}};
  ApplyOutput output;
  STELE_TRY(store->Apply({{id, raft::EntryType::kNormal, command.SerializeAsString()}}, &output));
  const std::string_view doubt = DoubtAbout(command, output);
  return doubt.empty() ? absl::OkStatus() : Uncertain(entry, doubt);
}

}  // namespace stele::storage
