// Prints the manual page of the program `stele`, from the tables that its --help is made of.
#include <cstdio>
#include <string>

#include "src/stele/extensions.h"
#include "src/stele/help/all_commands.h"
#include "tools/release/manual/page.h"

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
      "stele is a client for a Stele or etcd cluster. It has the commands, flags and output "
      "formats of etcdctl.");
  page.Section("OPTIONS");
  page.Paragraph("These flags apply to every command:");
  cli::FlagSet global;
  cli::GlobalFlags global_flags;
  global_flags.Register(global);
  AddFlags(global, &page);
  page.Section("COMMANDS");
  for (const cli::Command& command : cli::AllCommands(cli::ExtensionCommands))
    AddCommand(command, &page);
  page.Section("ENVIRONMENT");
  page.Paragraph(
      "Every flag under OPTIONS can be set in the environment, for example as STELE_ENDPOINTS or, "
      "with lower priority, ETCDCTL_ENDPOINTS.");
  page.Section("EXIT STATUS");
  page.Item("0", "", "Success, including a get that finds no key.");
  page.Item("1", "", "The command failed; the Error: line gives the reason.");
  page.Item("2", "", "No server could be reached, or authentication failed.");
  page.Item("3", "", "Invalid data on standard input.");
  page.Item("4", "", "A flag has a value that is not supported.");
  page.Item("5", "", "Interrupted.");
  page.Item("128", "", "Invalid arguments.");
  page.Section("SEE ALSO");
  page.Paragraph("steled(8), stele-bench(1), stele-conformance(1)");
  return page.text();
}

}  // namespace
}  // namespace stele::manual

int main() { return std::fputs(stele::manual::StelePage().c_str(), stdout) < 0 ? 1 : 0; }
