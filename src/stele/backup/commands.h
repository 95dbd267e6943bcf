// The commands of continuous backup.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "src/command/command.h"
#include "src/command/exit_status.h"

namespace stele::backup {

std::vector<cli::Command> Commands();

cli::Runner PrepareEnable(cli::FlagSet& flags);
cli::Runner PrepareVerify(cli::FlagSet& flags);
cli::Runner PrepareList(cli::FlagSet& flags);
cli::Runner PreparePrune(cli::FlagSet& flags);
cli::Runner PrepareHistory(cli::FlagSet& flags);
cli::Runner PrepareGet(cli::FlagSet& flags);

// For a command that asks no server. It has `Register(flags)` and `Run(session, url, arguments)`.
template <class Runnable>
cli::Runner PrepareForUrl(cli::FlagSet& flags) {
  auto command = std::make_shared<Runnable>();
  command->Register(flags);
  return [command](cli::Session& session, const std::vector<std::string>& arguments) {
    if (arguments.empty()) {
      return cli::Failure(cli::kExitBadArguments,
                          "name the backup's URL, such as s3://bucket/prod");
    }
    return command->Run(session, arguments[0], {arguments.begin() + 1, arguments.end()});
  };
}

}  // namespace stele::backup
