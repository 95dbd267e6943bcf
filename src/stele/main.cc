// The program `stele`: finds the command, parses its flags, runs it, reports how it ended.
#include <unistd.h>

#include <algorithm>
#include <cstdio>
#include <cstdlib>
#include <iostream>
#include <set>
#include <string>
#include <vector>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "src/command/exit_status.h"
#include "src/command/progress.h"
#include "src/stele/etcd/advice.h"
#include "src/stele/etcd/all_commands.h"
#include "src/stele/etcd/help.h"
#include "src/stele/extensions.h"

namespace stele::cli {
namespace {

// A usage error in the form scripts and people know, with where to look.
absl::Status UsageError(const std::string& message, const std::string& help_of) {
  return Failure(kExitError, absl::StrCat(message, "\nRun 'stele ", help_of.empty() ? "" : help_of,
                                          help_of.empty() ? "--help" : " --help", "' for usage."));
}

class Program {
 public:
  Program(std::string argv0, std::vector<std::string> words)
      : argv0_(std::move(argv0)),
        words_(std::move(words)),
        commands_(AllCommands(ExtensionCommands)) {}

  absl::Status Run() {
    FlagSet global;
    GlobalFlags global_flags;
    global_flags.Register(global);
    FlagSet before_command = global;
    AddLockTimeout(before_command);
    bool help = TakeHelpWord(before_command);
    const Command* command = TakeCommand(before_command);
    if (command == nullptr && !unknown_.empty() && !help) {
      return UsageError(
          absl::StrCat("unknown command \"", unknown_, "\" for \"stele", group_.empty() ? "" : " ",
                       group_, "\"", SuggestCommand(group_, unknown_, commands_)),
          group_);
    }
    FlagSet flags;
    Runner runner;
    if (command != nullptr) runner = command->prepare(flags);
    const FlagSet own = flags;
    global_flags.Register(flags);
    if (command != nullptr && TakesLockTimeout(*command)) AddLockTimeout(flags);
    flags.Add("help", &help, "Show this text");
    flags.Shorthand('h');
    auto arguments = flags.Parse(words_);
    if (!arguments.ok()) {
      return UsageError(std::string(arguments.status().message()),
                        command == nullptr ? group_ : command->path);
    }
    if (help || command == nullptr) {
      Session::Write(command == nullptr ? HelpOfGroup(group_, commands_, global)
                                        : HelpOf(*command, own));
      return absl::OkStatus();
    }
    absl::Status ready = GlobalFlags::ReadEnvironment(global, flags);
    if (!ready.ok()) return ready;
    if (ready = global_flags.Check(); !ready.ok()) return ready;
    if (!command->is_local) {
      if (ready = global_flags.PrepareForServers(); !ready.ok()) return ready;
    }
    Session session(global_flags, argv0_);
    if (session.format() != Format::kSimple && session.format() != Format::kTable)
      Progress::Disable();
    return runner(session, *arguments);
  }

 private:
  // etcdutl waits this long for a running etcd to unlock its database. Nothing here waits for that.
  void AddLockTimeout(FlagSet& flags) { flags.Add("timeout", &lock_timeout_, ""); }

  static bool TakesLockTimeout(const Command& command) {
    return command.path == "defrag" || (command.is_local && !command.is_extension);
  }

  // Removes a leading `help`.
  bool TakeHelpWord(const FlagSet& global) {
    const auto positions = global.ArgumentPositions(words_);
    if (positions.empty() || words_[positions[0]] != "help") return false;
    Erase(positions[0]);
    return true;
  }

  // The command's or group's word that `start` begins, as etcdctl takes it: when it fits only one.
  std::string FullWord(const std::string& start) const {
    const std::string group = group_.empty() ? "" : absl::StrCat(group_, " ");
    std::set<std::string> fitting;
    for (const Command& command : commands_) {
      if (!absl::StartsWith(command.path, absl::StrCat(group, start))) continue;
      if (command.is_extension && group.empty()) continue;
      const size_t end = command.path.find(' ', group.size());
      fitting.insert(command.path.substr(group.size(), end - group.size()));
    }
    return fitting.size() == 1 ? *fitting.begin() : start;
  }

  // Removes the words that name the command and finds it. Null when they name none: unknown_ is
  // then the word that fits nothing, empty when there is none, and group_ what came before it.
  const Command* TakeCommand(const FlagSet& global) {
    while (true) {
      const auto positions = global.ArgumentPositions(words_);
      if (positions.empty()) return nullptr;
      const std::string word = FullWord(words_[positions[0]]);
      const std::string path = group_.empty() ? word : absl::StrCat(group_, " ", word);
      // A command may also be a group, as `fleet volumes` is.
      const bool goes_on =
          positions.size() > 1 &&
          std::ranges::count(commands_, absl::StrCat(path, " ", words_[positions[1]]),
                             &Command::path) > 0;
      bool is_group = false;
      for (const Command& command : commands_) {
        if (command.path == path && !goes_on) {
          Erase(positions[0]);
          return &command;
        }
        is_group = is_group || absl::StartsWith(command.path, absl::StrCat(path, " "));
      }
      if (!is_group) {
        unknown_ = word;
        return nullptr;
      }
      Erase(positions[0]);
      group_ = path;
    }
  }

  void Erase(size_t position) {
    words_.erase(words_.begin() + static_cast<std::ptrdiff_t>(position));
  }

  const std::string argv0_;
  std::vector<std::string> words_;
  const std::vector<Command> commands_;
  std::string group_;
  std::string unknown_;
  absl::Duration lock_timeout_;
};

}  // namespace
}  // namespace stele::cli

int main(int argc, char** argv) {
  std::ios::sync_with_stdio(false);
  // What it writes of its own accord is for those who develop it; what went wrong we say.
  setenv("GRPC_VERBOSITY", "NONE", 0);  // NOLINT(concurrency-mt-unsafe): there is one thread yet
  stele::cli::Program program(argv[0], {argv + 1, argv + argc});
  absl::Status status = program.Run();
  const bool lost = std::fflush(stdout) != 0 || std::ferror(stdout) != 0;
  if (lost && status.ok()) {
    status = stele::cli::Failure(stele::cli::kExitError, "the output could not be written");
  }
  if (!status.ok() && !status.message().empty()) {
    const std::string message(status.message());
    // Scripts get the server's words alone, people also what to do next.
    const std::string advice =
        isatty(STDERR_FILENO) == 1 ? stele::cli::AdviceFor(message) : std::string();
    std::fprintf(stderr, "Error: %s%s\n", message.c_str(), advice.c_str());
  }
  return stele::cli::ExitCodeOf(status);
}
