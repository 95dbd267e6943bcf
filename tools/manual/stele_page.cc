// Prints the manual page of the program `stele`, from the tables that its --help is made of.
#include <cstdio>
#include <string>

#include "src/client/cli/all_commands.h"
#include "tools/manual/page.h"

namespace stele::manual {
namespace {

void AddFlags(const cli::FlagSet& flags, Page* page) {
  for (const cli::Flag& flag : flags.flags()) {
    const std::string shorthand =
        flag.shorthand == '\0' ? "" : std::string("-") + flag.shorthand + ", ";
    std::string meaning = flag.description + ".";
    if (!flag.default_text.empty()) meaning += " Default: " + flag.default_text + ".";
    page->Item(shorthand + "--" + flag.name, flag.is_bool ? "" : "=...", meaning);
  }
}

void AddCommand(const cli::Command& command, Page* page) {
  page->Subsection("stele " + command.path + (command.arguments.empty() ? "" : " ") +
                   command.arguments);
  page->Paragraph(command.summary + ".");
  cli::FlagSet own;
  const cli::Runner runner = command.prepare(own);  // owns what the flags point to
  AddFlags(own, page);
  if (!command.details.empty()) page->Lines(command.details);
}

std::string StelePage() {
  Page page("stele", 1, "command line of the replicated key-value store Stele");
  page.Section("SYNOPSIS");
  page.Paragraph("stele [flags] command [arguments]");
  page.Section("DESCRIPTION");
  page.Paragraph(
      "stele talks to the members of a cluster of steled, or of etcd. It has the commands, flags "
      "and output formats of etcdctl.");
  page.Section("OPTIONS");
  page.Paragraph("Every command has these:");
  cli::FlagSet global;
  cli::GlobalFlags global_flags;
  global_flags.Register(global);
  AddFlags(global, &page);
  page.Section("COMMANDS");
  for (const cli::Command& command : cli::AllCommands()) AddCommand(command, &page);
  page.Section("ENVIRONMENT");
  page.Paragraph(
      "Every flag of OPTIONS can be a variable, as STELE_ENDPOINTS or, behind that, "
      "ETCDCTL_ENDPOINTS.");
  page.Section("EXIT STATUS");
  page.Item("0", "", "Done; also when a key that was asked for does not exist.");
  page.Item("1", "", "The command failed; the line behind Error: says why.");
  page.Item("2", "", "No server could be reached, or it does not take the user.");
  page.Item("3", "", "What came on the standard input is wrong.");
  page.Item("4", "", "A flag has a value that is not supported.");
  page.Item("5", "", "Interrupted.");
  page.Item("128", "", "The arguments are wrong.");
  page.Section("SEE ALSO");
  page.Paragraph("steled(8), stele-bench(1), stele-conformance(1)");
  return page.text();
}

}  // namespace
}  // namespace stele::manual

int main() { return std::fputs(stele::manual::StelePage().c_str(), stdout) < 0 ? 1 : 0; }
