// The program `stele`: finds the command, parses its flags, runs it, reports how it ended.
#include <unistd.h>

#include <cstdio>
#include <cstdlib>
#include <iostream>
#include <string>
#include <vector>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "src/command/exit_status.h"
#include "src/command/own_connection.h"
#include "src/command/progress.h"
#include "src/command/refusal.h"
#include "src/command/result.h"
#include "src/command/runner.h"
#include "src/stele/completion/candidates.h"
#include "src/stele/etcd/advice.h"
#include "src/stele/etcd/all_commands.h"
#include "src/stele/etcd/command_lookup.h"
#include "src/stele/etcd/help.h"
#include "src/stele/etcd/suggestion.h"
#include "src/stele/extensions.h"

namespace stele::cli {
namespace {

// The flags with one value that the commands of etcdctl and etcdutl have.
constexpr char kFlagsOfEtcdctl[] =
    "bump-revision consistency data-dir dest-cacert dest-cert dest-key dest-password dest-prefix "
    "dest-user initial-advertise-peer-urls initial-cluster initial-cluster-token "
    "initial-memory-map-size lease limit load max-create-rev max-mod-rev max-txn-ops "
    "min-create-rev "
    "min-mod-rev name new-user-password order peer-urls prefix rev sort-by ttl wal-dir";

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
    GlobalFlags global_flags;
    global_flags.Register(global);
    FlagSet before_command = global;
    AddLockTimeout(before_command);
    bool help = TakeHelpWord(before_command);
    const Lookup found = TakeCommandAmongFlags(before_command);
    const Command* const command = found.command;
    if (!found.unknown.empty()) {
      return UnknownCommand(found.group, found.unknown, global, kExitError);
    }
    FlagSet flags;
    Runner runner;
    if (command != nullptr) runner = command->prepare(flags);
    if (command != nullptr && !command->is_extension) flags.LetLastValueWin(kFlagsOfEtcdctl);
    const FlagSet own = flags;
    global_flags.Register(flags);
    if (command != nullptr && TakesLockTimeout(*command)) AddLockTimeout(flags);
    flags.Add("help", &help, "Show this text");
    flags.Shorthand('h');
    bool lists_all = false;
    if (command == nullptr) flags.Add("all", &lists_all, "");
    auto arguments = flags.Parse(words_);
    if (!arguments.ok()) {
      absl::string_view cause = arguments.status().message();
      // The word may be the value, and so a secret.
      if (command != nullptr && command->path == "put" && !HasEtcdName() &&
          absl::StartsWith(cause, "unknown ")) {
        cause = "unknown flag; write -- before a value that starts with a dash";
      }
      return UsageError(absl::StrCat(cause, SuggestFlag(words_, flags)),
                        command == nullptr ? found.group : command->path);
    }
    const bool has_stray_word =
        command != nullptr && command->arguments.empty() && !arguments->empty();
    if (has_stray_word && !WordsAfter(command->path, commands_).empty()) {
      return UnknownCommand(command->path, arguments->front(), global, kExitBadArguments);
    }
    if (command == nullptr && found.group.empty() && !lists_all && OutputIsTerminal()) {
      Session::Write(ShortHelp(commands_));
      return absl::OkStatus();
    }
    if (help || command == nullptr) {
      Session::Write(command == nullptr ? HelpOfGroup(found.group, commands_, global)
                                        : HelpOf(*command, own));
      return absl::OkStatus();
    }
    // etcdctl ignores such a word. It is not repeated, because it may be a secret.
    if (has_stray_word && !HasEtcdName()) {
      return UsageError(command->path + " takes no arguments", command->path, kExitBadArguments);
    }
    absl::Status ready = GlobalFlags::ReadEnvironment(global, flags);
    if (!ready.ok()) return ready;
    if (ready = global_flags.Check(); !ready.ok()) return ready;
    if (!command->is_local) {
      if (ready = global_flags.PrepareForServers(); !ready.ok()) return ready;
    }
    NoteOwnConnection(global_flags, flags);
    Session session(global_flags, argv0_);
    if (session.format() != Format::kSimple && session.format() != Format::kTable)
      Progress::Disable();
    if (session.format() == Format::kJson) ReserveOutputForJson();
    return WithNextStep(*command, runner(session, *arguments));
  }

 private:
  bool HasEtcdName() const { return &server::BehaviorOf(argv0_) == &server::kUnderEtcdName; }

  // etcdutl waits this long for a running etcd to unlock its database. Nothing here waits for that.
  void AddLockTimeout(FlagSet& flags) {
    flags.Add("timeout", &lock_timeout_, "");
    flags.LetLastValueWin("timeout");
  }

  static bool TakesLockTimeout(const Command& command) {
    return command.path == "defrag" || (command.is_local && !command.is_extension);
  }

  // The flags of a command, with targets of their own, for trying how it would read the words.
  struct TrialFlags {
    explicit TrialFlags(const Command& command) : runner(command.prepare(set)) {
      if (!command.is_extension) set.LetLastValueWin(kFlagsOfEtcdctl);
      global.Register(set);
      if (TakesLockTimeout(command)) set.Add("timeout", &lock_timeout, "");
    }
    FlagSet set;
    Runner runner;
    GlobalFlags global;
    absl::Duration lock_timeout;
  };

  // In `--consistency s get a`, only the flags of `get` tell that `s` is a value.
  Lookup TakeCommandAmongFlags(const FlagSet& global) {
    const std::vector<std::string> all = words_;
    Lookup first = TakeCommand(commands_, global, &words_);
    if (first.command != nullptr && TrialFlags(*first.command).set.Parse(words_).ok()) return first;
    for (const Command& command : commands_) {
      const TrialFlags flags(command);
      if (flags.set.ArgumentPositions(all) == global.ArgumentPositions(all)) continue;
      std::vector<std::string> rest = all;
      Lookup found = TakeCommand(commands_, flags.set, &rest);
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
  absl::Duration lock_timeout_;
};

}  // namespace
}  // namespace stele::cli

int main(int argc, char** argv) {
  std::ios::sync_with_stdio(false);
  // What it writes of its own accord is for those who develop it; what went wrong we say.
  setenv("GRPC_VERBOSITY", "NONE", 0);  // NOLINT(concurrency-mt-unsafe): there is one thread yet
  if (&stele::server::BehaviorOf(argv[0]) == &stele::server::kUnderEtcdName) {
    stele::cli::DisableColours();
  }
  stele::cli::Program program(argv[0], {argv + 1, argv + argc});
  absl::Status status = program.Run();
  const bool lost = std::fflush(stdout) != 0 || std::ferror(stdout) != 0;
  if (lost && status.ok()) {
    status = stele::cli::Failure(stele::cli::kExitError, "the output could not be written");
  }
  if (!status.ok() && !status.message().empty()) {
    stele::cli::WriteText(
        stderr, absl::StrCat("Error: ", status.message(), "\n"), [](std::string_view line) {
          return line.starts_with("Error: ") ? stele::cli::Colour::kRed : stele::cli::Colour::kNone;
        });
  }
  return stele::cli::ExitCodeOf(status);
}
