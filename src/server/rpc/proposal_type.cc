#include "src/server/rpc/proposal_type.h"

#include <string_view>

namespace stele::server {
namespace {

// A name that is not in the list does not compile.
consteval ProposalType ProposalNamed(std::string_view name) {
  ProposalType type = 0;
  while (kProposalTypes.at(type) != name) ++type;
  return type;
}

ProposalType ProposalTypeOfAuth(const stelepb::AuthChange& change) {
  switch (change.change_case()) {
    case stelepb::AuthChange::kTokenGrant:
      return ProposalNamed("Authenticate");
    case stelepb::AuthChange::kEnable:
      return ProposalNamed("AuthEnable");
    case stelepb::AuthChange::kDisable:
      return ProposalNamed("AuthDisable");
    case stelepb::AuthChange::kUserAdd:
      return ProposalNamed("AuthUserAdd");
    case stelepb::AuthChange::kUserDelete:
      return ProposalNamed("AuthUserDelete");
    case stelepb::AuthChange::kPasswordChange:
      return ProposalNamed("AuthUserChangePassword");
    case stelepb::AuthChange::kUserGrantRole:
      return ProposalNamed("AuthUserGrantRole");
    case stelepb::AuthChange::kUserRevokeRole:
      return ProposalNamed("AuthUserRevokeRole");
    case stelepb::AuthChange::kRoleAdd:
      return ProposalNamed("AuthRoleAdd");
    case stelepb::AuthChange::kRoleDelete:
      return ProposalNamed("AuthRoleDelete");
    case stelepb::AuthChange::kRoleGrantPermission:
      return ProposalNamed("AuthRoleGrantPermission");
    case stelepb::AuthChange::kRoleRevokePermission:
      return ProposalNamed("AuthRoleRevokePermission");
    default:
      return kUncountedProposal;
  }
}

}  // namespace

ProposalType ProposalTypeOf(const stelepb::Command& command) {
  switch (command.operation_case()) {
    case stelepb::Command::kPut:
      return ProposalNamed("Put");
    case stelepb::Command::kDeleteRange:
      return ProposalNamed("DeleteRange");
    case stelepb::Command::kTxn:
      return ProposalNamed("Txn");
    case stelepb::Command::kCompact:
      return ProposalNamed("Compaction");
    case stelepb::Command::kLeaseGrant:
      return ProposalNamed("LeaseGrant");
    case stelepb::Command::kLeaseRevoke:
      return ProposalNamed("LeaseRevoke");
    case stelepb::Command::kAlarm:
      return ProposalNamed("Alarm");
    case stelepb::Command::kMemberAttributes:
      return ProposalNamed("ClusterMemberAttrSet");
    case stelepb::Command::kAuth:
      return ProposalTypeOfAuth(command.auth());
    default:
      return kUncountedProposal;
  }
}

}  // namespace stele::server
