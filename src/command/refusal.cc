#include "src/command/refusal.h"

#include <algorithm>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "src/base/text/printable.h"
#include "src/command/own_connection.h"
#include "src/command/own_grants.h"
#include "src/command/runner.h"

namespace stele::cli {
namespace {

constexpr char kGrantWithPlaceholder[] = "stele role grant-permission ROLE ";
constexpr char kNeedsRoot[] = "this needs a user with the root role";

// Other users may hold any role that exists, and this user cannot list them.
std::string NewRoleFor(const DeniedUser& user) {
  for (int number = 1;; ++number) {
    std::string role = absl::StrCat(user.name, "-grant-", number);
    if (!std::ranges::contains(user.roles, role)) return role;
  }
}

// Joined with `&&`, they stop if the role exists already.
std::vector<std::string> CommandsFor(const DeniedUser& user, const std::string& advice) {
  const std::string stele = "stele" + user.cluster_words;
  const std::string role = AsArgument(NewRoleFor(user));
  std::vector<std::string> commands = {
      absl::StrCat(stele, " role add ", role),
      absl::StrCat(stele, " user grant-role ", AsArgument(user.name), " ", role)};
  for (absl::string_view line : absl::StrSplit(advice, '\n')) {
    line = absl::StripLeadingAsciiWhitespace(line);
    if (!absl::ConsumePrefix(&line, kGrantWithPlaceholder)) continue;
    commands.push_back(absl::StrCat(stele, " role grant-permission ", role, " ", line));
  }
  return commands;
}

}  // namespace

bool IsRefusal(const std::string& message) {
  return absl::StrContains(message, DeniedError().message()) ||
         absl::StrContains(message, kGrantAdviceStart) || absl::StrContains(message, kNeedsRoot);
}

std::string CompleteRefusal(const std::string& message, const DeniedUser& user, bool keeps_lines) {
  const std::size_t advice = message.find(kGrantAdviceStart);
  if (advice == std::string::npos) {
    // Another line explains the refusal already, or the command has said what it needs.
    const bool is_explained = absl::StrContains(message, '\n') || message.ends_with(kNeedsRoot);
    return is_explained ? message : message + "\nThis command needs a user with the root role.";
  }
  if (user.name.empty() || user.name.starts_with('-')) return message;
  const std::vector<std::string> commands =
      CommandsFor(user, message.substr(advice + sizeof(kGrantAdviceStart) - 1));
  return absl::StrCat(keeps_lines ? message : message.substr(0, advice), "\nTo allow it for ",
                      text::Printable(user.name), ", run as root:\n  ",
                      absl::StrJoin(commands, " &&\n  "));
}

DeniedUser DeniedUserOf(const client::Caller& caller) {
  const std::string name = OwnUser(caller);
  if (name.empty()) return {};
  const auto found = caller.client->UserGet(name, caller.options);
  if (!found.ok()) return {};
  return {name, {found->roles().begin(), found->roles().end()}, OwnClusterWords()};
}

}  // namespace stele::cli
