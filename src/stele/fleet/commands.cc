#include "src/stele/fleet/commands.h"

#include <ranges>

#include "src/stele/fleet/fleet_access.h"
#include "src/stele/fleet/needed_grants.h"

namespace stele::fleet {
namespace {

// An empty value usually is a script's unset variable, and would count as no flag at all.
cli::Command RefusingEmptyValues(cli::Command command) {
  command.prepare = [prepare = command.prepare](cli::FlagSet& flags) -> cli::Runner {
    const cli::Runner run = prepare(flags);
    const size_t own = flags.flags().size();  // the global ones follow
    return [own, run, &flags](cli::Session& session, const Strings& arguments) {
      for (const cli::Flag& flag : flags.flags() | std::views::take(own)) {
        if (!flag.given || !flag.given_text.empty() || flag.name == "reason") continue;
        return BadArguments("--" + flag.name + " is empty; give a value, or leave the flag out");
      }
      return run(session, arguments);
    };
  };
  return command;
}

}  // namespace

std::vector<cli::Command> Commands() {
  std::vector<cli::Command> commands;
  for (auto* group : {JobCommands, ProjectCommands, ImageCommands, TlsCommands, DomainCommands,
                      PsCommands, LogsCommands, ExecCommands, EventsCommands, VolumeListCommands,
                      VolumeCommands, VolumeCopyCommands, VolumeBackupCommands, HostCommands,
                      HostRecordCommands, UpdateCommands}) {
    for (cli::Command& command : group())
      commands.push_back(RefusingEmptyValues(std::move(command)));
  }
  return NamingGrants(std::move(commands));
}

}  // namespace stele::fleet
