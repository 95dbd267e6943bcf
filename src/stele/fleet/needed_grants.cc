#include "src/stele/fleet/needed_grants.h"

#include <algorithm>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "src/base/status_macros.h"
#include "src/command/exit_status.h"
#include "src/command/refusal.h"
#include "src/fleet/model/host.h"
#include "src/fleet/model/keys.h"
#include "src/fleet/network/view.h"
#include "src/fleet/reboot/lock_state.h"
#include "src/fleet/store/tls_records.h"
#include "src/fleet/update/records.h"

namespace stele::fleet {
namespace {

using cli::KeyGrant;

// Such as `/stele/fleet/network/tls/` for a depth of 2.
std::string FolderOfRecord(const std::string& key, int depth) {
  size_t end = sizeof(kRoot) - 1;
  for (; depth > 0 && key.find('/', end) != std::string::npos; --depth) {
    end = key.find('/', end) + 1;
  }
  return key.substr(0, end);
}

KeyGrant GrantToWrite(const std::string& key) {
  if (key.starts_with(kJobsPrefix)) {
    return {KeyGrant::Access::kReadWrite, client::KeyRange::One(key)};
  }
  const bool is_nested = key.starts_with(kReleasesPrefix) || key.starts_with(kNetworkPrefix) ||
                         key.starts_with(update::kRolloutsPrefix);
  return KeyGrant::ReadWrite(FolderOfRecord(key, is_nested ? 2 : 1));
}

// For a user who may not read the jobs, only its form tells that a name is that of an instance.
std::string JobMeantBy(const std::string& name) {
  const Strings parts = absl::StrSplit(name, '-');
  const bool has_slot =
      parts.size() > 2 && std::ranges::all_of(parts[parts.size() - 2], absl::ascii_isdigit);
  return has_slot ? JobOfInstance(name) : name;
}

Grants GrantsOfJobCommand(const Strings& jobs, bool waits) {
  Strings keys;
  for (const std::string& job : jobs) keys.push_back(JobKey(job));
  Grants grants = GrantsToWrite(keys);
  if (waits || jobs.empty()) grants.insert(grants.begin(), GrantToReadFleet());
  return grants;
}

Grants GrantsOfUpdateCommand(const std::string& action) {
  Grants grants = {KeyGrant::Read(FolderOfRecord(update::kRolloutsPrefix, 1)),
                   KeyGrant::Read(kHostsPrefix)};
  if (action == "start") grants.push_back(KeyGrant::Read(FolderOfRecord(reboot::kLockKey, 1)));
  if (action != "status") grants.push_back(KeyGrant::ReadWrite(update::kRolloutsPrefix));
  return grants;
}

// The prefixes that a command writes after it has read the whole fleet. The jobs of a project are
// known only then, so its commands name those themselves.
Strings PrefixesWrittenBy(const std::string& name, const std::string& action,
                          const Strings& arguments) {
  if ((name == "logs" || name == "exec") && !arguments.empty()) {
    return {absl::StrCat(name == "logs" ? kLogTicketsPrefix : kExecTicketsPrefix,
                         JobMeantBy(arguments[0]), "/")};
  }
  if (name == "push") return {kImagesPrefix};
  if (name == "tls") return {kTlsPrefix};
  if (name == "drain" || name == "undrain") return {kDrainsPrefix};
  if (name == "hosts" && action == "rm") {
    return {kHostsPrefix, kDrainsPrefix, kEndpointsPrefix, network::kSubnetsPrefix};
  }
  if ((name == "hosts" || name == "volumes") && !action.empty()) return {kHostsPrefix};
  return {};
}

Grants GrantsOfCommand(const std::string& path, const Strings& arguments, bool waits) {
  Strings words = absl::StrSplit(path, ' ');
  words.resize(3);
  const std::string& name = words[1];
  if (words[0] == "reboot-lock") {
    const std::string folder = FolderOfRecord(reboot::kLockKey, 1);
    return {name == "status" ? KeyGrant::Read(folder) : KeyGrant::ReadWrite(folder)};
  }
  if (name == "update") return GrantsOfUpdateCommand(words[2]);
  if (name == "stop") return GrantsOfJobCommand(arguments, waits);
  if (name == "run" || name == "scale" || name == "restart" || name == "rollback") {
    return GrantsOfJobCommand(arguments.empty() ? Strings() : Strings{arguments[0]}, waits);
  }
  if (path == "fleet images rm") return {KeyGrant::ReadWrite(kImagesPrefix)};
  Grants grants = {GrantToReadFleet()};
  for (const std::string& prefix : PrefixesWrittenBy(name, words[2], arguments)) {
    grants.push_back(KeyGrant::ReadWrite(prefix));
  }
  return grants;
}

}  // namespace

client::Caller CallerOf(cli::Session& session) {
  return {*session.client(), session.call_options()};
}

KeyGrant GrantToReadFleet() { return KeyGrant::Read(kRoot); }

Grants GrantsToWrite(const Strings& keys) {
  Grants grants;
  for (const std::string& key : keys) grants.push_back(GrantToWrite(key));
  return grants;
}

absl::Status NameGrants(cli::Session& session, const absl::Status& status, const Grants& needed) {
  const std::string message(status.message());
  // The second form is that of the fleet's own refusals.
  const bool is_refusal =
      cli::IsRefusal(message) || absl::StrContains(message, " needs permission to ");
  if (!is_refusal || absl::StrContains(message, cli::kGrantAdviceStart) ||
      cli::ExitCodeOf(status) != cli::kExitError || !session.client().ok()) {
    return status;
  }
  return cli::WithMissingGrants(absl::PermissionDeniedError(message), CallerOf(session), needed);
}

bool MayWrite(cli::Session& session, const std::string& key) {
  const KeyGrant grant = {KeyGrant::Access::kWrite, client::KeyRange::One(key)};
  return cli::MissingGrants(CallerOf(session), {grant}).empty();
}

absl::Status CheckMayWrite(cli::Session& session, const Strings& keys, const Grants& others) {
  Strings denied = keys;
  std::erase_if(denied, [&session](const std::string& key) { return MayWrite(session, key); });
  if (denied.empty()) return absl::OkStatus();
  Grants needed = others;
  std::ranges::copy(GrantsToWrite(denied), std::back_inserter(needed));
  return NameGrants(session, cli::DeniedError(), needed);
}

absl::Status CheckMayWait(cli::Session& session, const Strings& keys) {
  const Grants missing = cli::MissingGrants(CallerOf(session), {GrantToReadFleet()});
  if (missing.empty()) return absl::OkStatus();
  STELE_TRY(CheckMayWrite(session, keys, missing));
  return cli::WithGrantAdvice(
      absl::PermissionDeniedError(
          absl::StrCat("the change was not made, because waiting for it needs permission to read ",
                       kRoot, "; use --detach")),
      missing);
}

std::vector<cli::Command> NamingGrants(std::vector<cli::Command> commands) {
  for (cli::Command& command : commands) {
    command.prepare = [path = command.path,
                       prepare = command.prepare](cli::FlagSet& flags) -> cli::Runner {
      return [path, run = prepare(flags), &flags](cli::Session& session, const Strings& arguments) {
        const absl::Status status = run(session, arguments);
        const bool waits = !flags.IsGiven("detach") && !flags.IsGiven("dry-run");
        return NameGrants(session, status, GrantsOfCommand(path, arguments, waits));
      };
    };
  }
  return commands;
}

}  // namespace stele::fleet
