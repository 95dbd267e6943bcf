#include "src/stele/help/candidates.h"

#include <algorithm>
#include <optional>
#include <set>

#include "src/base/status_macros.h"
#include "src/base/text/printable.h"
#include "src/client/boot_time.h"
#include "src/command/discovery/service.h"
#include "src/command/exit_status.h"
#include "src/command/fleet_root.h"
#include "src/command/own_grants.h"
#include "src/stele/config/own_records.h"
#include "src/stele/help/command_lookup.h"
#include "src/stele/help/typed_line.h"

namespace stele::completion {
namespace {

using Names = std::set<std::string>;

constexpr absl::Duration kCallTimeout = absl::Seconds(1);

// Adds the keys of the range, each cut behind the first slash after `typed_bytes`.
absl::Status AddEntries(const client::Caller& caller, client::KeyRange range,
                        std::size_t typed_bytes, const client::TimeLimit& limit, Names& names) {
  constexpr int kPageKeys = 100;
  constexpr std::size_t kNamesMax = 1000;
  while (names.size() < kNamesMax && !limit.IsOver()) {
    etcdserverpb::RangeRequest request =
        client::GetOf(range, {.limit = kPageKeys, .keys_only = true});
    request.set_serializable(true);
    STELE_TRY_ASSIGN(const auto read, caller.client->Range(request, caller.options));
    for (const mvccpb::KeyValue& kv : read.kvs()) {
      const std::size_t slash = kv.key().find('/', typed_bytes);
      const std::string name = kv.key().substr(0, std::min(slash, kv.key().size()) + 1);
      names.insert(name);
      range.key = slash == std::string::npos ? name + '\0' : client::PrefixRangeEnd(name);
    }
    if (!read.more()) break;
  }
  return absl::OkStatus();
}

// The keys and folders that begin with `typed`.
Names KeysAt(const client::Caller& caller, const std::string& typed) {
  const client::TimeLimit limit(kCallTimeout);
  const client::KeyRange whole = client::KeyRange::Prefix(typed);
  Names names;
  if (!absl::IsPermissionDenied(AddEntries(caller, whole, typed.size(), limit, names))) {
    return names;
  }
  for (const client::KeyRange& part :
       cli::ReadableParts(caller, whole).value_or(std::vector<client::KeyRange>())) {
    AddEntries(caller, part, typed.size(), limit, names).IgnoreError();
  }
  return names;
}

Names NamesUnder(const client::Caller& caller, const std::string& root, const std::string& typed) {
  Names names;
  for (const std::string& key : KeysAt(caller, root + typed)) {
    names.insert(key.substr(root.size(), key.find('/', root.size()) - root.size()));
  }
  return names;
}

// Only the root role may list users and roles; everyone else knows its own.
Names UsersOf(const client::Caller& caller) {
  const auto listed = caller.client->UserList(caller.options);
  if (listed.ok()) return {listed->users().begin(), listed->users().end()};
  return {cli::OwnUser(caller)};
}

Names RolesOf(const client::Caller& caller) {
  const auto listed = caller.client->RoleList(caller.options);
  if (listed.ok()) return {listed->roles().begin(), listed->roles().end()};
  if (!absl::IsPermissionDenied(listed.status())) return {};
  const auto own = caller.client->UserGet(cli::OwnUser(caller), caller.options);
  return own.ok() ? Names(own->roles().begin(), own->roles().end()) : Names();
}

Names NamesInStore(Kind kind, cli::GlobalFlags& flags, const std::string& typed) {
  flags.dial_timeout = flags.command_timeout = kCallTimeout;
  const bool would_ask =
      !flags.user.empty() && flags.password.empty() && flags.user.find(':') == std::string::npos;
  if (would_ask || !flags.PrepareForServers().ok()) return {};
  cli::Session session(flags);
  const absl::StatusOr<client::Client*> client = session.client();
  if (!client.ok()) return {};
  const client::Caller caller = {*client, session.call_options()};
  if (kind == Kind::kUser) return UsersOf(caller);
  if (kind == Kind::kRole) return RolesOf(caller);
  if (kind == Kind::kService) return NamesUnder(caller, ServicePrefix(kDefaultDomain), typed);
  if (kind == Kind::kRollout) return NamesUnder(caller, history::kRolloutsRoot, typed);
  if (kind == Kind::kJob) return NamesUnder(caller, std::string(fleet::kRoot) + "jobs/", typed);
  return KeysAt(caller, typed);
}

// If the cursor is in the value of a flag, this removes the flag from the line, and returns its
// name.
std::optional<std::string> TakeOpenFlag(const cli::FlagSet& flags, TypedLine& line) {
  if (const std::size_t equals = line.current.find('=');
      line.current.starts_with("--") && equals != std::string::npos) {
    const std::string name = line.current.substr(2, equals - 2);
    line.current.erase(0, equals + 1);
    return name;
  }
  for (const cli::Flag& flag : flags.flags()) {
    if (flag.is_bool || line.words.empty()) continue;
    if (line.words.back() == "--" + flag.name ||
        line.words.back() == std::string{'-', flag.shorthand}) {
      line.words.pop_back();
      return flag.name;
    }
  }
  return std::nullopt;
}

}  // namespace

absl::Status Complete(const std::vector<cli::Command>& commands, const std::string& shell,
                      const std::string& line) {
  constexpr auto kExitForFiles = static_cast<cli::ExitCode>(3);
  TypedLine typed = SplitLine(line);
  cli::GlobalFlags global_flags;
  cli::FlagSet global;
  global_flags.Register(global);
  const cli::Command* const command = cli::TakeCommand(commands, global, &typed.words).command;
  cli::FlagSet flags;
  const cli::Runner owner = command == nullptr ? nullptr : command->prepare(flags);
  global_flags.Register(flags);
  const std::optional<std::string> flag = TakeOpenFlag(flags, typed);
  const auto arguments = flags.Parse(typed.words);
  if (!arguments.ok() || (!flag && command == nullptr)) return absl::OkStatus();
  const Kind kind = flag ? KindOfFlag(*flag)
                         : KindOfArgument(command->path, command->arguments, arguments->size());
  if (kind == Kind::kFile) return cli::Failure(kExitForFiles, "");
  Names names;
  if (kind == Kind::kFormat) {
    names = {"fields", "json", "protobuf", "simple", "table"};
  } else if (kind == Kind::kPermission) {
    names = {"read", "readwrite", "write"};
  } else if (kind != Kind::kNothing && cli::GlobalFlags::ReadEnvironment(global, flags).ok()) {
    names = NamesInStore(kind, global_flags, typed.current);
  }
  for (const std::string& name : names) {
    // The shell shows candidates on the terminal.
    if (name.empty() || !name.starts_with(typed.current) || text::Printable(name) != name) continue;
    cli::Session::Write(
        (shell == "bash" ? Escaped(name.substr(typed.current.size()), typed.open_quote) : name) +
        "\n");
  }
  return absl::OkStatus();
}

}  // namespace stele::completion
