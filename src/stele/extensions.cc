#include "src/stele/extensions.h"

#include <utility>

#include "src/stele/backup/commands.h"
#include "src/stele/cluster/commands.h"
#include "src/stele/console/commands.h"
#include "src/stele/delivery/commands.h"
#include "src/stele/fleet/commands.h"
#include "src/stele/fleet/status_section.h"
#include "src/stele/follow/commands.h"
#include "src/stele/history/commands.h"
#include "src/stele/quota/commands.h"
#include "src/stele/status/commands.h"

namespace stele::cli {

std::vector<Command> ExtensionCommands() {
  std::vector<Command> commands;
  auto* const file_commands = +[] { return history::FileCommands(delivery::AwaitRollouts); };
  auto* const status_commands = +[] { return status::StatusCommands(fleet::ReadStatusSection); };
  for (auto* group :
       {history::HistoryCommands,  history::UndoCommands,   file_commands,
        history::EditCommands,     delivery::ExecCommands,  delivery::RenderCommands,
        delivery::RolloutCommands, status_commands,         status::TopCommands,
        status::ListCommands,      console::Commands,       fleet::Commands,
        backup::Commands,          quota::Commands,         cluster::InviteCommands,
        cluster::CertCommands,     cluster::RenewCommands,  cluster::RevokeCommands,
        cluster::RotateCommands,   cluster::PolicyCommands, cluster::ClusterAuthCommands,
        cluster::FinalizeCommands, follow::Commands}) {
    for (Command& command : group()) commands.push_back(std::move(command));
  }
  return commands;
}

}  // namespace stele::cli
