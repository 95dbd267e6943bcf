#include "src/stele/fleet/commands.h"

namespace stele::fleet {

std::vector<cli::Command> Commands() {
  std::vector<cli::Command> commands;
  for (auto* group :
       {JobCommands, ProjectCommands, ImageCommands, TlsCommands, DomainCommands, PsCommands,
        LogsCommands, ExecCommands, EventsCommands, VolumeCommands, VolumeCopyCommands,
        VolumeBackupCommands, HostCommands, HostRecordCommands, UpdateCommands}) {
    for (cli::Command& command : group()) commands.push_back(std::move(command));
  }
  return commands;
}

}  // namespace stele::fleet
