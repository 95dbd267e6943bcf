// The commands of a cluster that manages its own certificates and members.
#pragma once

#include <vector>

#include "src/command/command.h"

namespace stele::cluster {

std::vector<cli::Command> InviteCommands();  // member invite
std::vector<cli::Command> CertCommands();    // cert issue, status
std::vector<cli::Command> RenewCommands();   // cert renew
std::vector<cli::Command> RevokeCommands();  // cert revoke, forget
std::vector<cli::Command> RotateCommands();  // cert rotate-ca
std::vector<cli::Command> PolicyCommands();  // cluster ...

std::vector<cli::Command> FinalizeCommands();  // cluster finalize
std::vector<cli::Command> ClusterAuthCommands();

}  // namespace stele::cluster
