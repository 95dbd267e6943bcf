// Prints what the flag table says of steled: its manual page, or a configuration file with every
// flag in it.
//
//   steled_manual page | config
#include <cstdio>
#include <string>
#include <string_view>

#include "absl/strings/str_join.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/str_split.h"
#include "fmt/format.h"
#include "src/server/flags/flag_table.h"
#include "src/server/member/feature.h"
#include "tools/release/manual/page.h"

namespace stele::manual {
namespace {

using server::FlagFate;
using server::FlagGroup;
using server::FlagKind;
using server::FlagRow;

std::string_view ValueName(FlagKind kind) {
  switch (kind) {
    case FlagKind::kBool:
      return "";
    case FlagKind::kInt:
    case FlagKind::kUint:
    case FlagKind::kUint32:
      return "=NUMBER";
    case FlagKind::kDuration:
      return "=DURATION";
    case FlagKind::kUrls:
      return "=URL,...";
    case FlagKind::kTexts:
      return "=TEXT,...";
    case FlagKind::kText:
    case FlagKind::kAny:
      return "=TEXT";
  }
  return "";
}

std::vector<std::string> OlderFlags(const FlagRow& row) {
  std::vector<std::string> flags;
  for (const std::string& name : row.Names()) {
    if (name != row.name && !server::IsFileKey(name)) flags.push_back("--" + name);
  }
  return flags;
}

void AddWorkingFlags(Page* page) {
  for (const FlagGroup& group : server::FlagGroups()) {
    bool begun = false;
    for (const FlagRow& row : group.rows) {
      if (row.fate != FlagFate::kWorks || server::IsFileKey(row.name)) continue;
      if (!begun) page->Subsection(group.title);
      begun = true;
      std::string meaning(row.help);
      if (!row.standard.empty()) meaning += fmt::format(" Default: {}.", row.standard);
      const std::vector<std::string> older = OlderFlags(row);
      if (!older.empty()) meaning += fmt::format(" Older: {}.", absl::StrJoin(older, ", "));
      page->Item(fmt::format("--{}", row.name), ValueName(row.kind), meaning);
    }
  }
}

void AddOtherFlags(Page* page, FlagFate fate, std::string_view title) {
  page->Subsection(title);
  for (const FlagGroup& group : server::FlagGroups()) {
    for (const FlagRow& row : group.rows) {
      if (row.fate != fate || server::IsFileKey(row.name)) continue;
      page->Item(fmt::format("--{}", row.name), "", fmt::format("{}.", row.instead));
    }
  }
}

void AddSurroundings(Page* page) {
  page->Section("ENVIRONMENT");
  page->Paragraph(
      "Every flag can be set as an environment variable: STELE_FLAG_NAME, or ETCD_FLAG_NAME as "
      "with etcd. A flag overrides STELE_*, which overrides ETCD_*; an overridden variable is "
      "logged as a warning.");
  page->Section("FILES");
  page->Item("/etc/default/stele", "",
             "The environment that the systemd unit stele.service gives steled.");
  page->Item("/var/lib/stele/default", "", "The data directory of stele.service.");
  page->Item("/usr/share/doc/stele-server/examples/stele.yaml", "",
             "Every key of --config-file with its default.");
  page->Section("SIGNALS");
  page->Item("SIGTERM, SIGINT", "",
             "Transfers leadership, lets in-flight requests finish, syncs all data, and exits by "
             "the signal.");
  page->Item("SIGHUP", "", "Reopens the log files.");
  page->Section("EXIT STATUS");
  page->Item("1", "",
             "The member could not start, or a disk failed; the last line gives the reason.");
  page->Item("2", "", "Invalid command line.");
  page->Item("3", "", "The member was permanently removed from the cluster.");
}

void AddExamples(Page* page) {
  page->Section("EXAMPLES");
  page->Paragraph("A single-member cluster on localhost:");
  page->Lines("steled --data-dir /tmp/stele");
  page->Paragraph("The first of three; the others differ in name and addresses:");
  page->Lines(
      "steled --name m1 --data-dir /var/lib/stele/m1 \\\n"
      "  --listen-client-urls http://10.0.0.1:2379 --advertise-client-urls http://10.0.0.1:2379 "
      "\\\n"
      "  --listen-peer-urls http://10.0.0.1:2380 \\\n"
      "  --initial-advertise-peer-urls http://10.0.0.1:2380 \\\n"
      "  --initial-cluster "
      "m1=http://10.0.0.1:2380,m2=http://10.0.0.2:2380,m3=http://10.0.0.3:2380");
}

std::string SteledPage() {
  Page page("steled", 8, "replicated key-value store behind the etcd v3 API");
  page.Section("SYNOPSIS");
  page.Paragraph("steled [flags]");
  page.Section("DESCRIPTION");
  page.Paragraph(
      "steled runs one member of a cluster that keeps a consistent key-value store for "
      "configuration, locks, leader election and service discovery. A cluster of three or five "
      "members replicates every write and stays available while a minority of them is down. etcd "
      "clients work with it unchanged.");
  page.Section("OPTIONS");
  page.Paragraph(
      "Write flags as --name value, --name=value, or with one dash; booleans as --name or "
      "--name=false; durations as 1h2m3.5s. All flags of etcd 3.4 to 3.7 are recognized.");
  AddWorkingFlags(&page);
  AddOtherFlags(&page, FlagFate::kIgnored,
                "Accepted for compatibility with etcd, and ignored with a warning");
  AddOtherFlags(&page, FlagFate::kRefused, "Not implemented; the member does not start");
  AddSurroundings(&page);
  AddExamples(&page);
  page.Section("SEE ALSO");
  page.Paragraph("stele(1), systemctl(1)");
  return page.text();
}

// In quotes where YAML would read something else than the text.
std::string YamlValue(const FlagRow& row) {
  const bool is_text = row.kind == FlagKind::kText || row.kind == FlagKind::kTexts ||
                       row.kind == FlagKind::kUrls || row.kind == FlagKind::kAny;
  return is_text ? fmt::format("'{}'", row.standard) : std::string(row.standard);
}

std::string Comment(std::string_view text) {
  constexpr std::size_t kColumns = 100;
  std::string comment;
  std::size_t column = kColumns;
  for (const absl::string_view word :
       absl::StrSplit(absl::string_view(text.data(), text.size()), ' ')) {
    if (column + 1 + word.size() > kColumns) {
      comment += comment.empty() ? "#" : "\n#";
      column = 1;
    }
    comment += " " + std::string(word);
    column += 1 + word.size();
  }
  return comment + "\n";
}

std::string SampleConfig() {
  std::string text = Comment(
      "A configuration file for steled --config-file, with every key and its default. Flags and "
      "the environment are ignored when a file is used, so set at least data-dir. An etcd "
      "configuration file also works.");
  for (const FlagGroup& group : server::FlagGroups()) {
    std::string rows;
    for (const FlagRow& row : group.rows) {
      const bool is_key = row.target.index() != 0 && !server::IsFileKey(row.name);
      if (row.fate != FlagFate::kWorks || !is_key) continue;
      rows += fmt::format("\n{}#{}: {}\n", Comment(row.help), row.name, YamlValue(row));
    }
    if (!rows.empty()) text += fmt::format("\n## {}\n{}", group.title, rows);
  }
  return text;
}

}  // namespace
}  // namespace stele::manual

int main(int argc, char** argv) {
  const std::string_view wish = argc == 2 ? argv[1] : "";
  if (wish != "page" && wish != "config") {
    std::fputs("steled_manual: say page or config\n", stderr);
    return 2;
  }
  stele::server::AddFlagsOf(stele::server::MakeFeatures());
  const std::string text =
      wish == "page" ? stele::manual::SteledPage() : stele::manual::SampleConfig();
  return std::fputs(text.c_str(), stdout) < 0 ? 1 : 0;
}
