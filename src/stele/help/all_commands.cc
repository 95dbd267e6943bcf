#include "src/stele/help/all_commands.h"

#include <string>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "src/base/api_version.h"
#include "src/base/version.h"
#include "src/command/typed_flags.h"
#include "src/stele/help/completion.h"

namespace stele::cli {
namespace {

absl::Status PrintVersion(Session& session, const std::vector<std::string>& /*arguments*/) {
  const std::string first =
      session.behavior().reports_etcd_version
          ? absl::StrCat(session.program_name(), " version: ", server::kApiVersion)
          : absl::StrCat("stele version: ", ReleaseVersion());
  Session::Write(absl::StrCat(first, "\nAPI version: ", server::kApiMinorVersion, "\n"));
  return absl::OkStatus();
}

absl::Status PrintOptions(Session& /*session*/, const std::vector<std::string>& /*arguments*/) {
  FlagSet global;
  GlobalFlags global_flags;
  global_flags.Register(global);
  Session::Write("Flags of every command:\n" + FlagLines(global));
  return absl::OkStatus();
}

std::vector<std::string> FlagWords(const FlagSet& set) {
  std::vector<std::string> words;
  for (const Flag& flag : set.flags()) {
    words.push_back(absl::StrCat("--", flag.name, flag.is_bool ? "" : "="));
  }
  return words;
}

using CompletionScript = std::string (*)(const std::vector<CompletionEntry>&,
                                         const std::vector<std::string>&);

absl::Status PrintCompletion(const Session& session, CompletionScript script,
                             CommandSource extensions) {
  std::vector<CompletionEntry> entries;
  for (const Command& command : AllCommands(extensions)) {
    FlagSet own;
    const Runner runner = command.prepare(own);  // owns what the flags point to
    entries.push_back({command.path, command.summary, FlagWords(own)});
  }
  FlagSet global;
  GlobalFlags global_flags;
  global_flags.Register(global);
  bool help = false;
  global.Add("help", &help, "");
  const std::string name = IsEtcdctl(session) ? session.program_name() : "stele";
  Session::Write(absl::StrReplaceAll(
      script(entries, FlagWords(global)),
      {{" stele", " " + name}, {"(stele", "(" + name}, {"_stele", "_" + name}}));
  return absl::OkStatus();
}

Command CompletionCommand(const std::string& shell, const std::string& how, CompletionScript script,
                          CommandSource extensions) {
  return {absl::StrCat("completion ", shell),
          "",
          absl::StrCat("Prints the completion script for ", shell),
          absl::StrCat("  ", how, "\n"),
          [script, extensions](FlagSet&) -> Runner {
            return [script, extensions](Session& session, const std::vector<std::string>&) {
              return PrintCompletion(session, script, extensions);
            };
          },
          /*is_local=*/true};
}

}  // namespace

std::vector<Command> AllCommands(CommandSource extensions) {
  std::vector<Command> commands;
  for (auto* group :
       {KvCommands, TxnCommands, WatchCommands, LeaseCommands, LockCommands, MemberCommands,
        EndpointCommands, MaintenanceCommands, DowngradeCommands, HashKvCommands, SnapshotCommands,
        AuthCommands, UserCommands, RoleCommands, CheckCommands, MirrorCommands, MigrateCommands}) {
    for (Command& command : group()) commands.push_back(std::move(command));
  }
  for (Command& command : extensions()) {
    command.is_extension = true;
    commands.push_back(std::move(command));
  }
  commands.push_back(CompletionCommand(
      "bash", "source <(stele completion bash)      for this shell; put it into ~/.bashrc",
      BashCompletion, extensions));
  commands.push_back(CompletionCommand(
      "zsh", "source <(stele completion zsh)       for this shell; put it into ~/.zshrc",
      ZshCompletion, extensions));
  commands.push_back(
      CompletionCommand("fish", "stele completion fish > ~/.config/fish/completions/stele.fish",
                        FishCompletion, extensions));
  commands.push_back({"options", "", "Prints the flags of every command", "",
                      [](FlagSet&) -> Runner { return PrintOptions; }, /*is_local=*/true});
  commands.push_back({"version", "", "Prints the version of this program", "",
                      [](FlagSet&) -> Runner { return PrintVersion; }, /*is_local=*/true});
  return commands;
}

}  // namespace stele::cli
