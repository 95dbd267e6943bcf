#include "src/stele/fleet/commands.h"

#include <utility>

#include "src/stele/fleet/needed_grants.h"

namespace stele::fleet {

std::vector<cli::Command> Commands() {
  std::vector<cli::Command> commands;
  for (auto* group : {JobCommands, ProjectCommands, ImageCommands, TlsCommands, DomainCommands,
                      PsCommands, LogsCommands, ExecCommands, EventsCommands, VolumeListCommands,
                      VolumeCommands, VolumeCopyCommands, VolumeBackupCommands, HostCommands,
                      HostRecordCommands, UpdateCommands}) {
    for (cli::Command& command : group()) commands.push_back(std::move(command));
  }
  return NamingGrants(std::move(commands));
}

}  // namespace stele::fleet
