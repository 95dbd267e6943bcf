// The program `stele`: finds the command, parses its flags, runs it, reports how it ended.
#include <unistd.h>

#include <algorithm>
#include <cstdio>
#include <cstdlib>
#include <iostream>
#include <ranges>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "src/base/status_macros.h"
#include "src/command/exit_status.h"
#include "src/command/own_connection.h"
#include "src/command/progress.h"
#include "src/command/refusal.h"
#include "src/command/result.h"
#include "src/command/runner.h"
#include "src/command/terminal.h"
#include "src/command/typed_flags.h"
#include "src/stele/etcd/advice.h"
#include "src/stele/extensions.h"
#include "src/stele/help/all_commands.h"
#include "src/stele/help/candidates.h"
#include "src/stele/help/command_lookup.h"
#include "src/stele/help/help.h"
#include "src/stele/help/pasted_text.h"
#include "src/stele/help/suggestion.h"

namespace stele::cli {
namespace {

// The flags with one value that the commands of etcdctl and etcdutl have.
constexpr char kFlagsOfEtcdctl[] =
    "bump-revision consistency data-dir dest-cacert dest-cert dest-key dest-password dest-prefix "
    "dest-user initial-advertise-peer-urls initial-cluster initial-cluster-token "
    "initial-memory-map-size lease limit load max-create-rev max-mod-rev max-txn-ops "
    "min-create-rev min-mod-rev name new-user-password order peer-urls prefix rev sort-by ttl "
    "wal-dir";

// The flags of Stele's own for which an empty value has a meaning.
constexpr char kFlagsThatMayBeEmpty[] = "id key-file member message note prefix reason";

// A usage error in the form scripts and people know, with where to look.
absl::Status UsageError(const std::string& message, const std::string& help_of,
                        ExitCode code = kExitError) {
  return Failure(code, absl::StrCat(message, "\nRun 'stele ", help_of.empty() ? "" : help_of,
                                    help_of.empty() ? "--help" : " --help", "' for usage."));
}

// A script that runs a command of etcdctl gets the server's words alone.
absl::Status WithNextStep(const Command& command, const absl::Status& status) {
  const std::string message(status.message());
  const bool is_terminal = isatty(STDERR_FILENO) == 1;
  if (status.ok() || (!is_terminal && !command.is_extension)) return status;
  if (IsRefusal(message)) return Failure(ExitCodeOf(status), CompleteRefusal(message));
  return is_terminal ? Failure(ExitCodeOf(status), message + AdviceFor(message)) : status;
}

bool HasEtcdName(const std::string& argv0) {
  return &server::BehaviorOf(argv0) == &server::kUnderEtcdName;
}

// etcdutl waits this long for a running etcd to unlock its database. Nothing here waits for that.
void AddLockTimeout(FlagSet& flags) {
  static absl::Duration ignored;
  flags.Add("timeout", &ignored, "");
  flags.LetLastValueWin("timeout");
}

// All the flags that a command takes, with their targets. `command` is null for a group.
struct CommandFlags {
  CommandFlags(const Command* command, const std::string& argv0) {
    if (command != nullptr) runner = command->prepare(all);
    const bool is_of_etcd = command != nullptr && !command->is_extension;
    if (is_of_etcd) all.LetLastValueWin(kFlagsOfEtcdctl);
    if (is_of_etcd && HasEtcdName(argv0)) all.TakeProgramAfter(std::nullopt);
    own = all;
    global.Register(all);
    if (is_of_etcd && (command->is_local || command->path == "defrag")) AddLockTimeout(all);
    all.Add("help", &help, "Show this text");
    all.Shorthand('h');
    if (command == nullptr) all.Add("all", &lists_all, "");
  }

  FlagSet all;
  FlagSet own;
  Runner runner;
  GlobalFlags global;
  bool help = false;
  bool lists_all = false;
};

// An empty value usually is a script's unset variable, and would act as if the flag were left out.
absl::Status RefuseEmptyValues(const Command& command, const CommandFlags& flags) {
  const std::vector<std::string> exempt = absl::StrSplit(
      absl::StrCat(kFlagsThatMayBeEmpty, " ", command.is_extension ? "" : kFlagsOfEtcdctl), ' ');
  // The global flags follow the command's own.
  for (const Flag& flag : flags.all.flags() | std::views::take(flags.own.flags().size())) {
    if (std::ranges::contains(exempt, flag.name)) continue;
    STELE_TRY(RefuseEmpty(flags.all, flag.name, {flag.given_text}));
  }
  return absl::OkStatus();
}

class Program {
 public:
  Program(std::string argv0, std::vector<std::string> words)
      : argv0_(std::move(argv0)),
        words_(std::move(words)),
        commands_(AllCommands(ExtensionCommands)) {}

  absl::Status Run() {
    if (words_.size() == 3 && words_[0] == completion::kCompleteWord) {
      return completion::Complete(commands_, words_[1], words_[2]);
    }
    FlagSet global;
    GlobalFlags defaults;
    defaults.Register(global);
    FlagSet before_command = global;
    AddLockTimeout(before_command);
    const bool has_help_word = TakeHelpWord(before_command);
    const Lookup found = TakeCommandAmongFlags(before_command);
    const Command* const command = found.command;
    if (!found.unknown.empty()) {
      return UnknownCommand(found.group, found.unknown, global, kExitError);
    }
    CommandFlags flags(command, argv0_);
    auto arguments = flags.all.Parse(words_);
    if (!arguments.ok()) {
      return UsageError(FlagProblem(arguments.status(), flags.all) + SuggestFlag(words_, flags.all),
                        command == nullptr ? found.group : command->path);
    }
    const bool has_stray_word =
        command != nullptr && command->arguments.empty() && !arguments->empty();
    if (has_stray_word && !WordsAfter(command->path, commands_).empty()) {
      return UnknownCommand(command->path, arguments->front(), global, kExitBadArguments);
    }
    if (command == nullptr && found.group.empty() && !flags.lists_all && OutputIsTerminal()) {
      Session::Write(ShortHelp(commands_));
      return absl::OkStatus();
    }
    if (has_help_word || flags.help || command == nullptr) {
      Session::Write(command == nullptr ? HelpOfGroup(found.group, commands_, global)
                                        : HelpOf(*command, flags.own));
      return absl::OkStatus();
    }
    // etcdctl ignores such a word. It is not repeated, because it may be a secret.
    if (has_stray_word && (command->is_extension || !HasEtcdName(argv0_))) {
      return UsageError(command->path + " takes no arguments", command->path, kExitBadArguments);
    }
    return RunCommand(*command, global, flags, *arguments);
  }

 private:
  absl::Status RunCommand(const Command& command, const FlagSet& global, CommandFlags& flags,
                          const Arguments& arguments) const {
    STELE_TRY(RefuseEmptyValues(command, flags));
    STELE_TRY(GlobalFlags::ReadEnvironment(global, flags.all));
    STELE_TRY(flags.global.Check());
    if (!command.is_local) STELE_TRY(flags.global.PrepareForServers());
    NoteOwnConnection(flags.global, flags.all);
    Session session(flags.global, argv0_);
    if (session.format() != Format::kSimple && session.format() != Format::kTable)
      Progress::Disable();
    if (session.format() == Format::kJson) ReserveOutputForJson();
    return WithNextStep(command, flags.runner(session, arguments));
  }

  // Beside an argument, such as a key, an unknown flag may be a value, and so a secret.
  std::string FlagProblem(const absl::Status& status, const FlagSet& flags) const {
    std::string problem(status.message());
    if (!absl::IsNotFound(status) || HasEtcdName(argv0_) ||
        flags.ArgumentPositions(words_).empty()) {
      return problem;
    }
    if (!IsPersonLooking(false)) problem = "unknown flag, which only a terminal shows";
    return problem + "; write -- before an argument that starts with a dash";
  }

  // In `--consistency s get a`, only the flags of `get` tell that `s` is a value.
  Lookup TakeCommandAmongFlags(const FlagSet& global) {
    const std::vector<std::string> all = words_;
    Lookup first = TakeCommand(commands_, global, &words_);
    if (first.command != nullptr && CommandFlags(first.command, argv0_).all.Parse(words_).ok()) {
      return first;
    }
    for (const Command& command : commands_) {
      const CommandFlags flags(&command, argv0_);
      if (flags.all.ArgumentPositions(all) == global.ArgumentPositions(all)) continue;
      std::vector<std::string> rest = all;
      Lookup found = TakeCommand(commands_, flags.all, &rest);
      if (found.command != &command || found.command == first.command) continue;
      words_ = std::move(rest);
      return found;
    }
    return first;
  }

  // Removes a leading `help`.
  bool TakeHelpWord(const FlagSet& global) {
    const auto positions = global.ArgumentPositions(words_);
    if (positions.empty() || words_[positions[0]] != "help") return false;
    Erase(positions[0]);
    return true;
  }

  absl::Status UnknownCommand(const std::string& group, const std::string& word,
                              const FlagSet& global, ExitCode code) const {
    std::string suggestion = SuggestCommand(group, word, commands_);
    // The word may be the value of a mistyped flag.
    if (suggestion.empty()) suggestion = SuggestFlag(words_, global);
    // After a mistyped flag, it may be NAME:PASSWORD.
    const std::size_t colon = word.find(':');
    const std::string shown = colon == std::string::npos ? word : word.substr(0, colon) + ":...";
    return UsageError(absl::StrCat("unknown command \"", shown, "\" for \"stele",
                                   group.empty() ? "" : " ", group, "\"", suggestion),
                      group, code);
  }

  void Erase(size_t position) {
    words_.erase(words_.begin() + static_cast<std::ptrdiff_t>(position));
  }

  const std::string argv0_;
  std::vector<std::string> words_;
  const std::vector<Command> commands_;
};

}  // namespace
}  // namespace stele::cli

int main(int argc, char** argv) {
  std::ios::sync_with_stdio(false);
  // What it writes of its own accord is for those who develop it; what went wrong we say.
  setenv("GRPC_VERBOSITY", "NONE", 0);  // NOLINT(concurrency-mt-unsafe): there is one thread yet
  if (stele::cli::HasEtcdName(argv[0])) stele::cli::DisableColours();
  stele::cli::Program program(argv[0], {argv + 1, argv + argc});
  absl::Status status = program.Run();
  const bool lost = std::fflush(stdout) != 0 || std::ferror(stdout) != 0;
  if (lost && status.ok()) {
    status = stele::cli::Failure(stele::cli::kExitError, "the output could not be written");
  }
  if (!status.ok() && !status.message().empty()) {
    std::string message(status.message());
    if (!stele::cli::HasEtcdName(argv[0]) && !stele::cli::IsPersonLooking(false)) {
      message = stele::cli::WithoutPastedText(std::move(message), {argv + 1, argv + argc});
    }
    stele::cli::WriteText(
        stderr, absl::StrCat("Error: ", message, "\n"), [](std::string_view line) {
          return line.starts_with("Error: ") ? stele::cli::Colour::kRed : stele::cli::Colour::kNone;
        });
  }
  return stele::cli::ExitCodeOf(status);
}
