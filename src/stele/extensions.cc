#include "src/stele/extensions.h"

#include <utility>

#include "src/stele/backup/commands.h"
#include "src/stele/cluster/commands.h"
#include "src/stele/console/commands.h"
#include "src/stele/fleet/commands.h"
#include "src/stele/history/commands.h"
#include "src/stele/quota/commands.h"
#include "src/stele/status/commands.h"

namespace stele::cli {

std::vector<Command> ExtensionCommands() {
  std::vector<Command> commands;
  for (auto* group : {history::HistoryCommands, history::FileCommands, history::EditCommands,
                      status::StatusCommands, status::TopCommands, status::ListCommands,
                      console::Commands, fleet::Commands}) {
    for (Command& command : group()) commands.push_back(std::move(command));
  }
  for (Command& command : backup::Commands()) commands.push_back(std::move(command));
  for (Command& command : quota::Commands()) commands.push_back(std::move(command));
  for (auto* group : {cluster::InviteCommands, cluster::CertCommands, cluster::RotateCommands,
                      cluster::PolicyCommands}) {
    for (Command& command : group()) commands.push_back(std::move(command));
  }
  return commands;
}

}  // namespace stele::cli
