#include "src/stele/config/command_parts.h"

#include <cstddef>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "src/base/change_message.h"
#include "src/base/status_macros.h"
#include "src/base/text/printable.h"
#include "src/stele/config/point.h"

namespace stele::history {

void KeyArgument::Register(cli::FlagSet& flags) {
  flags.AddSwitchOrValue("prefix", &prefix_, "Take all keys that start with the argument");
}

absl::StatusOr<std::string> KeyArgument::Text(const Arguments& arguments) const {
  const bool has_value = is_prefix() && prefix_ != "true";
  if (arguments.size() != (has_value ? 0 : 1)) {
    return cli::Failure(cli::kExitBadArguments,
                        "name one key, or one prefix with --prefix (\"\" for all keys)");
  }
  if (has_value) return prefix_;
  if (arguments[0].empty() && !is_prefix()) {
    return cli::Failure(cli::kExitBadArguments, "the key is empty; add --prefix for all keys");
  }
  return arguments[0];
}

absl::StatusOr<client::KeyRange> KeyArgument::Range(const Arguments& arguments) const {
  STELE_TRY_ASSIGN(const std::string text, Text(arguments));
  return is_prefix() ? client::KeyRange::Prefix(text) : client::KeyRange::One(text);
}

absl::Status KeyArgument::NoKeysError(const Arguments& arguments, std::int64_t one,
                                      std::int64_t other) const {
  return absl::NotFoundError(absl::StrCat("there is no key ", is_prefix() ? "under " : "",
                                          text::Quoted(Text(arguments).value_or("")),
                                          " at revision ", one, " or ", other, "; check the name",
                                          is_prefix() ? "" : ", or add --prefix for a prefix"));
}

absl::Status RefuseOpenPrefix(const std::string& prefix) {
  if (prefix.ends_with('*')) {
    return cli::Failure(cli::kExitBadArguments, "a prefix is not a pattern; remove its final *");
  }
  if (prefix.empty() || absl::ascii_ispunct(static_cast<unsigned char>(prefix.back()))) {
    return absl::OkStatus();
  }
  return cli::Failure(cli::kExitBadArguments,
                      absl::StrCat("the prefix ", text::Quoted(prefix),
                                   " does not end in a separator, so it also matches keys such as ",
                                   text::Quoted(prefix + "2/x"), "; for the folder, write ",
                                   text::Quoted(prefix + "/")));
}

void RegisterMessage(cli::FlagSet& flags, std::string* message) {
  flags.Add("message", message, "Why the keys are changed; history shows it");
  flags.Shorthand('m');
}

absl::Status CheckMessage(const std::string& message) {
  // As in `-m $UNSET --dry-run`.
  if (message.starts_with("--") && !message.contains(' ')) {
    return cli::Failure(cli::kExitBadArguments, "-m is followed by a flag; give it a message");
  }
  if (message.size() <= kChangeMessageBytesMax) return absl::OkStatus();
  return cli::Failure(cli::kExitBadArguments,
                      absl::StrCat("the message has ", message.size(), " bytes; shorten it to ",
                                   kChangeMessageBytesMax));
}

absl::StatusOr<std::int64_t> RevisionOfFlag(const client::Caller& caller, const std::string& flag,
                                            const std::string& text) {
  absl::StatusOr<std::int64_t> revision = client::RevisionOfText(caller, text);
  if (!revision.ok()) return BlameFlag(flag, revision.status());
  return revision;
}

std::string PlanSummary(const client::ChangePlan& plan) {
  std::size_t created = 0;
  std::size_t deleted = 0;
  for (const client::KeyChange& change : plan.changes) {
    created += change.before ? 0 : 1;
    deleted += change.after ? 0 : 1;
  }
  const std::size_t total = plan.changes.size();
  std::vector<std::string> parts;
  if (created > 0) parts.push_back(absl::StrCat(created, " created"));
  if (total > created + deleted) {
    parts.push_back(absl::StrCat(total - created - deleted, " changed"));
  }
  if (deleted > 0) parts.push_back(absl::StrCat(deleted, " deleted"));
  return absl::StrCat(total, total == 1 ? " key (" : " keys (", absl::StrJoin(parts, ", "), ")");
}

}  // namespace stele::history
