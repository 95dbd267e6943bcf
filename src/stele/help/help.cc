#include "src/stele/help/help.h"

#include <algorithm>
#include <array>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"

namespace stele::cli {
namespace {

struct HelpSubject {
  const char* short_title;
  const char* title;
  const char* first_words;  // of its commands, separated by spaces
};

// The last subject takes every command that no other one names.
constexpr std::array<HelpSubject, 10> kHelpSubjects = {{
    {"Keys", "Keys", "get put del txn watch"},
    {"Configuration", "History and configuration files",
     "history diff revert undo export apply edit exec render rollout"},
    {"Status", "Status", "status top watchers locks console"},
    {"Leases", "Leases, locks and elections", "lease lock elect"},
    {"Cluster", "Cluster", "member move-leader endpoint cluster cert"},
    {"Maintenance", "Maintenance", "compaction defrag alarm downgrade hashkv check quota"},
    {"Backup and moving", "Backup, mirroring and moving from etcd",
     "snapshot backup make-mirror migrate follow"},
    {"Authentication", "Authentication", "auth user role"},
    {"Services", "Containers, services and hosts", "fleet service reboot-lock"},
    {"Other", "Other", ""},
}};

constexpr std::array kDailyCommands = {
    "get",    "put",     "del",           "watch",        "history",          "revert",
    "apply",  "exec",    "lock",          "elect",        "service register", "service list",
    "status", "console", "member invite", "snapshot save"};

const HelpSubject& SubjectOf(const Command& command) {
  const std::string first = command.path.substr(0, command.path.find(' '));
  for (const HelpSubject& subject : kHelpSubjects) {
    const std::vector<std::string> words = absl::StrSplit(subject.first_words, ' ');
    if (std::ranges::find(words, first) != words.end()) return subject;
  }
  return kHelpSubjects.back();
}

std::string SummaryLine(const Command& command) {
  return absl::StrFormat("  %-23s %s\n", command.path, command.summary);
}

std::string CommandsBySubject(const std::vector<Command>& commands) {
  std::string text;
  for (const HelpSubject& subject : kHelpSubjects) {
    absl::StrAppend(&text, "\n ", subject.title, "\n");
    for (const Command& command : commands) {
      if (&SubjectOf(command) == &subject) text += SummaryLine(command);
    }
  }
  return text;
}

// The first words of the subject's commands, except the daily commands of one word.
std::string OtherNames(const HelpSubject& subject, const std::vector<Command>& commands) {
  std::vector<std::string> names;
  for (const Command& command : commands) {
    const std::string first = command.path.substr(0, command.path.find(' '));
    const bool is_shown =
        std::ranges::count(kDailyCommands, first) + std::ranges::count(names, first) > 0;
    if (&SubjectOf(command) == &subject && !is_shown) names.push_back(first);
  }
  return absl::StrJoin(names, " ");
}

}  // namespace

std::string ShortHelp(const std::vector<Command>& commands) {
  std::string text =
      "stele - the command line of Stele, a replicated key-value store\n\n"
      "Usage: stele [flags] <command> [arguments]\n\nDaily commands:\n";
  for (const std::string path : kDailyCommands) {
    const auto command = std::ranges::find(commands, path, &Command::path);
    if (command != commands.end())
      absl::StrAppendFormat(&text, "  %-17s %s\n", path, command->summary);
  }
  text += "\nMore commands and groups:\n";
  for (const HelpSubject& subject : kHelpSubjects) {
    absl::StrAppendFormat(&text, "  %-17s %s\n", subject.short_title,
                          OtherNames(subject, commands));
  }
  return text +
         "\nConnect with --endpoints HOST:2379, and --cacert, --cert and --key or --user.\n"
         "For a cluster made with `steled --init`, run `. DATA_DIR/pki/root/env` instead.\n\n"
         "`stele help <command>` shows a command's flags and examples, or lists a group.\n"
         "`stele help --all` lists all commands, and the flags that they share.\n";
}

std::string HelpOfGroup(const std::string& group, const std::vector<Command>& commands,
                        const FlagSet& global) {
  std::string text =
      group.empty()
          ? "stele - the command line of Stele, a replicated key-value store\n\nExamples:\n"
            "  stele put /config/pool 20           store a value\n"
            "  stele get --prefix /config/         read a prefix\n"
            "  stele history /config/pool          see who changed it\n"
            "  stele --endpoints HOST:2379 status  check a cluster\n\nUsage:\n"
            "  stele [flags] <command> [arguments]\n\nCommands:\n"
          : absl::StrCat("Usage:\n  stele ", group,
                         " <command> [flags] [arguments]\n\nCommands:\n");
  if (group.empty()) text += CommandsBySubject(commands);
  for (const Command& command : commands) {
    if (absl::StartsWith(command.path, absl::StrCat(group, " "))) text += SummaryLine(command);
  }
  absl::StrAppend(
      &text, "\nFlags of every command (also STELE_ENDPOINTS and so on in the ", "environment):\n",
      FlagLines(global),
      "\nFor a cluster made with `steled --init`, `. DATA_DIR/pki/root/env` sets them.\n"
      "`stele help <command>` shows a command's own flags and examples.\n");
  return text;
}

std::string HelpOf(const Command& command, const FlagSet& own) {
  std::string text =
      absl::StrCat(command.path, " - ", command.summary, "\n\nUsage:\n  stele ", command.path,
                   command.arguments.empty() ? "" : " ", command.arguments, " [flags]\n");
  if (!own.flags().empty()) absl::StrAppend(&text, "\nFlags:\n", FlagLines(own));
  if (!command.details.empty()) absl::StrAppend(&text, "\nExamples:\n", command.details);
  return text + "\n`stele help --all` shows the flags of every command.\n";
}

}  // namespace stele::cli
