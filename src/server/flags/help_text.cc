#include "src/server/flags/help_text.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "absl/strings/str_join.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/str_split.h"
#include "fmt/format.h"
#include "src/server/flags/flag_table.h"

namespace stele::server {
namespace {

constexpr std::size_t kColumns = 100;

constexpr std::string_view kUsage = R"(steled: a replicated key-value store behind the etcd v3 API.

Usage:
  steled [flags]       runs a member until SIGTERM
  steled --version
  steled --help

Common flags:
  --name NAME                        this member's name
  --data-dir DIR                     where it keeps its data (NAME.stele)
  --init                             start a cluster with mutual TLS and authentication
  --join HOST[:PORT]                 join such a cluster
  --join-token-file FILE             with --join: the token from `stele member invite`
  --advertise HOST[:PORT]            with --init or --join: this member's address
  --listen-client-urls URLS          without them: where to serve clients (http://localhost:2379)
  --advertise-client-urls URLS       and where clients reach this member
  --listen-metrics-urls URLS         a separate port for /metrics and /health
  --auto-compaction-retention TIME   how much history to keep, such as 24h (all)
  --quota-backend-bytes BYTES        the size at which writes are rejected (2 GiB)
  --config-file FILE                 read the settings from a YAML file

Every flag can also be set as an environment variable, STELE_FLAG_NAME or ETCD_FLAG_NAME, or as a
key in the file that --config-file names. Flags override STELE_*, which overrides ETCD_*. If a file
is used, flags and variables are ignored.
)";

constexpr std::string_view kPageHead = R"(# Flags of steled

Every flag of etcd 3.4 to 3.7, and Stele's own. This page is generated from the flag table
(`src/server/flags/flag_table.h`). [configuration.md](configuration.md) explains how flags, environment
and file combine. Older names also work.
)";

// Lines of at most kColumns columns, each indented.
std::string Wrapped(std::string_view text, std::size_t indent) {
  std::string wrapped;
  std::size_t column = kColumns;
  for (const absl::string_view word :
       absl::StrSplit(absl::string_view(text.data(), text.size()), ' ')) {
    if (column + 1 + word.size() > kColumns) {
      wrapped += (wrapped.empty() ? "" : "\n") + std::string(indent, ' ');
      column = indent;
    } else {
      wrapped += " ";
      ++column;
    }
    wrapped.append(word.data(), word.size());
    column += word.size();
  }
  return wrapped + "\n";
}

// The older names that are flags; those with a dot are of the file.
std::vector<std::string> FormerFlagNames(const FlagRow& row) {
  std::vector<std::string> names;
  for (const std::string& name : row.Names()) {
    if (name != row.name && !IsFileKey(name)) names.push_back("--" + name);
  }
  return names;
}

std::string Explanation(const FlagRow& row) {
  switch (row.fate) {
    case FlagFate::kWorks:
      return std::string(row.help);
    case FlagFate::kIgnored:
      return fmt::format("Ignored: {}.", row.instead);
    case FlagFate::kRefused:
      return fmt::format("Refused: {}.", row.instead);
  }
  return "";
}

void AppendWorking(const FlagGroup& group, std::string* text) {
  std::string rows;
  for (const FlagRow& row : group.rows) {
    if (row.fate != FlagFate::kWorks) continue;
    rows += fmt::format("  --{} '{}'\n", row.name, row.standard) + Wrapped(row.help, 4);
  }
  if (!rows.empty()) *text += fmt::format("\n{}:\n{}", group.title, rows);
}

// Flags with the same explanation share a paragraph.
void AppendOthers(FlagFate fate, std::string_view title, std::string* text) {
  std::vector<std::pair<std::string_view, std::vector<std::string>>> paragraphs;
  for (const FlagGroup& group : FlagGroups()) {
    for (const FlagRow& row : group.rows) {
      if (row.fate != fate || IsFileKey(row.name)) continue;
      const auto same = std::find_if(paragraphs.begin(), paragraphs.end(),
                                     [&](const auto& one) { return one.first == row.instead; });
      auto& names = same == paragraphs.end()
                        ? paragraphs.emplace_back(row.instead, std::vector<std::string>()).second
                        : same->second;
      names.push_back(fmt::format("--{}", row.name));
    }
  }
  *text += fmt::format("\n{}:\n", title);
  for (const auto& [instead, names] : paragraphs) {
    *text += Wrapped(absl::StrJoin(names, " "), 2) + Wrapped(instead, 4);
  }
}

}  // namespace

std::string HelpText() {
  std::string text(kUsage);
  for (const FlagGroup& group : FlagGroups()) AppendWorking(group, &text);
  AppendOthers(FlagFate::kIgnored,
               "Accepted for compatibility with etcd, and ignored with a warning", &text);
  AppendOthers(FlagFate::kRefused, "Not implemented; the member does not start", &text);
  text +=
      "\n"
      "See docs/flags.md for older flag names and configuration file keys.\n";
  return text;
}

std::string FlagsPage() {
  std::string page(kPageHead);
  for (const FlagGroup& group : FlagGroups()) {
    page += fmt::format("\n## {}\n\n| flag | default | |\n|---|---|---|\n", group.title);
    for (const FlagRow& row : group.rows) {
      std::string explanation = IsFileKey(row.name) ? "Configuration file only. " : "";
      explanation += Explanation(row);
      const std::vector<std::string> older = FormerFlagNames(row);
      if (!older.empty()) explanation += fmt::format(" Older: `{}`.", absl::StrJoin(older, "`, `"));
      page += fmt::format("| `{}{}` | {} | {} |\n", IsFileKey(row.name) ? "" : "--", row.name,
                          row.standard.empty() ? std::string() : fmt::format("`{}`", row.standard),
                          absl::StrReplaceAll(explanation, {{"|", "\\|"}, {"<", "&lt;"}}));
    }
  }
  return page;
}

}  // namespace stele::server
