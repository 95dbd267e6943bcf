#include "src/features/follow/forwarded_call.h"

#include <algorithm>
#include <variant>

#include "src/features/follow/source_leases.h"

namespace stele::server {
namespace {

namespace pb = etcdserverpb;

std::optional<SourceCall> CallOfAuthChange(const stelepb::Command& command) {
  const stelepb::AuthChange& change = command.auth();
  const auto call = [](const std::string& method, const google::protobuf::MessageLite& request) {
    return SourceCall{"/etcdserverpb.Auth/" + method, request.SerializeAsString()};
  };
  switch (change.change_case()) {
    case stelepb::AuthChange::kEnable:
      return call("AuthEnable", change.enable());
    case stelepb::AuthChange::kDisable:
      return call("AuthDisable", change.disable());
    case stelepb::AuthChange::kUserAdd: {
      pb::AuthUserAddRequest request;
      request.set_name(change.user_add().name());
      request.set_password(command.password());
      *request.mutable_options() = change.user_add().options();
      if (!command.has_password() && !request.options().no_password()) return std::nullopt;
      return call("UserAdd", request);
    }
    case stelepb::AuthChange::kPasswordChange: {
      pb::AuthUserChangePasswordRequest request;
      request.set_name(change.password_change().user());
      request.set_password(command.password());
      if (!command.has_password()) return std::nullopt;
      return call("UserChangePassword", request);
    }
    case stelepb::AuthChange::kUserDelete:
      return call("UserDelete", change.user_delete());
    case stelepb::AuthChange::kUserGrantRole:
      return call("UserGrantRole", change.user_grant_role());
    case stelepb::AuthChange::kUserRevokeRole:
      return call("UserRevokeRole", change.user_revoke_role());
    case stelepb::AuthChange::kRoleAdd:
      return call("RoleAdd", change.role_add());
    case stelepb::AuthChange::kRoleDelete:
      return call("RoleDelete", change.role_delete());
    case stelepb::AuthChange::kRoleGrantPermission:
      return call("RoleGrantPermission", change.role_grant_permission());
    case stelepb::AuthChange::kRoleRevokePermission:
      return call("RoleRevokePermission", change.role_revoke_permission());
    default:
      return std::nullopt;
  }
}

std::optional<SourceCall> CallOfChange(const stelepb::Command& command) {
  switch (command.operation_case()) {
    case stelepb::Command::kPut:
      return SourceCall{"/etcdserverpb.KV/Put", command.put().SerializeAsString()};
    case stelepb::Command::kDeleteRange:
      return SourceCall{"/etcdserverpb.KV/DeleteRange", command.delete_range().SerializeAsString()};
    case stelepb::Command::kTxn:
      return SourceCall{"/etcdserverpb.KV/Txn", command.txn().SerializeAsString()};
    case stelepb::Command::kCompact: {
      pb::CompactionRequest request;
      request.set_revision(command.compact().revision());
      return SourceCall{"/etcdserverpb.KV/Compact", request.SerializeAsString()};
    }
    case stelepb::Command::kLeaseGrant:
      return GrantCall(command.lease_grant().id(), command.lease_grant().ttl_seconds(), {});
    case stelepb::Command::kLeaseRevoke:
      return RevokeCall(command.lease_revoke().id(), {});
    default:
      return CallOfAuthChange(command);
  }
}

template <class Response>
storage::CommandResult ResultWith(const std::string& bytes) {
  storage::CommandResult result;
  Response& response = result.response.emplace<Response>();
  if (!response.ParseFromString(bytes)) result.status = absl::InternalError("a malformed response");
  result.revision = response.header().revision();
  return result;
}

bool HasWritten(const pb::TxnResponse& response) {
  return std::ranges::any_of(response.responses(), [](const pb::ResponseOp& each) {
    return each.has_response_put() || each.response_delete_range().deleted() > 0 ||
           (each.has_response_txn() && HasWritten(each.response_txn()));
  });
}

}  // namespace

std::optional<SourceCall> CallOfCommand(const stelepb::Command& command, absl::Duration timeout) {
  std::optional<SourceCall> call = CallOfChange(command);
  if (!call) return call;
  call->timeout = timeout;
  call->is_for_client = true;
  return call;
}

storage::CommandResult ResultOfCall(const stelepb::Command& command, const std::string& response) {
  switch (command.operation_case()) {
    case stelepb::Command::kPut:
      return ResultWith<pb::PutResponse>(response);
    case stelepb::Command::kDeleteRange:
      return ResultWith<pb::DeleteRangeResponse>(response);
    case stelepb::Command::kTxn:
      return ResultWith<pb::TxnResponse>(response);
    case stelepb::Command::kLeaseGrant:
      return ResultWith<pb::LeaseGrantResponse>(response);
    case stelepb::Command::kLeaseRevoke:
      return ResultWith<pb::LeaseRevokeResponse>(response);
    default:  // the responses to changes of users also have only a header
      return ResultWith<pb::CompactionResponse>(response);
  }
}

bool HasWritten(const storage::CommandResult& result) {
  if (const auto* txn = std::get_if<pb::TxnResponse>(&result.response)) return HasWritten(*txn);
  const auto* deletion = std::get_if<pb::DeleteRangeResponse>(&result.response);
  return std::holds_alternative<pb::PutResponse>(result.response) ||
         (deletion != nullptr && deletion->deleted() > 0);
}

std::optional<stelepb::Command> CopiedPartOf(const stelepb::Command& command,
                                             const storage::CommandResult& result) {
  stelepb::Command copied;
  if (const auto* grant = std::get_if<pb::LeaseGrantResponse>(&result.response)) {
    stelepb::CopiedLease* const lease = copied.mutable_follow()->mutable_leases()->add_granted();
    lease->set_id(grant->id());
    lease->set_ttl_seconds(grant->ttl());
  } else if (command.has_lease_revoke()) {
    copied.mutable_follow()->mutable_leases()->add_gone(command.lease_revoke().id());
  } else if (command.has_compact() || command.has_auth()) {
    copied = command;
    copied.set_is_copied(true);
  } else {
    return std::nullopt;
  }
  copied.mutable_caller()->set_server(true);
  return copied;
}

}  // namespace stele::server
