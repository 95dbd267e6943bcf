// reboot-lock status, lock, unlock, set-max, set-window, run and serve.
#include <algorithm>
#include <memory>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "src/base/status_macros.h"
#include "src/client/boot_time.h"
#include "src/command/exit_status.h"
#include "src/command/listing.h"
#include "src/command/result.h"
#include "src/command/runner.h"
#include "src/fleet/model/json_record.h"
#include "src/fleet/model/text.h"
#include "src/fleet/reboot/fleet_lock_server.h"
#include "src/fleet/reboot/host_addresses.h"
#include "src/fleet/reboot/reboot_lock.h"
#include "src/stele/fleet/commands.h"
#include "src/stele/fleet/needed_grants.h"
#include "src/stele/supervisor/credentials.h"
#include "src/stele/supervisor/notice.h"
#include "src/stele/supervisor/supervisor.h"

namespace stele::fleet {
namespace reboot {
namespace {

using supervisor::PrintNotice;

constexpr absl::Duration kRetryPause = absl::Seconds(1);

struct LockFlags {
  std::string group = kDefaultGroup;
  Claim claim;
  std::string wait;
  bool keep = false;
  supervisor::Options program = {
      .policy = {.role = supervisor::Role::kTask, .stop_timeout = absl::InfiniteDuration()}};
  std::string time_zone = "UTC";
  FleetLockOptions server;
  Strings members;
};

// What a command works with.
struct Invocation {
  const LockFlags& flags;
  cli::Session& session;
  const Strings& arguments;
  const RebootLock& lock;
  const supervisor::Wakeups& wakeups;
};

absl::Status Usage(absl::string_view message) {
  return cli::Failure(cli::kExitBadArguments, std::string(message));
}

absl::Status LockFailure(const Invocation& call, const absl::Status& status) {
  if (status.ok()) return status;
  if (absl::IsInvalidArgument(status) && client::EndpointOf(status).empty()) {
    return Usage(status.message());
  }
  return cli::CallFailure(call.session, status);
}

bool IsTransient(const absl::Status& status) {
  return absl::IsUnavailable(status) || absl::IsDeadlineExceeded(status) || absl::IsAborted(status);
}

Json GroupJson(const Group& group) {
  Json json;
  json["group"] = group.name;
  json["max"] = group.max;
  json["windows"] = group.windows;
  json["time_zone"] = group.time_zone;
  json["holders"] = Json::array();
  for (const Holder& holder : group.holders) {
    Json& item = json["holders"].emplace_back();
    item["id"] = holder.claim.id;
    item["members"] = holder.members;
    item["since"] = fleet::ToJson(holder.since);
  }
  return json;
}

void AddGroupRows(const Group& group, std::vector<Strings>& rows) {
  const std::string slots = absl::StrCat(group.holders.size(), "/", group.max);
  const std::string window =
      group.windows.empty()
          ? "always"
          : absl::StrCat(absl::StrJoin(group.windows, "; "), " ", group.time_zone);
  if (group.holders.empty()) rows.push_back({group.name, slots, "-", "-", "-", window});
  for (const Holder& holder : group.holders) {
    rows.push_back({group.name, slots, holder.claim.id,
                    holder.members.empty() ? "-" : absl::StrJoin(holder.members, ","),
                    fleet::ToJson(holder.since).get<std::string>(), window});
  }
}

absl::Status ShowStatus(const Invocation& call) {
  if (!call.arguments.empty()) return Usage("reboot-lock status takes no arguments; use --group");
  const absl::StatusOr<LockState> state = call.lock.Read();
  if (!state.ok()) return LockFailure(call, state.status());
  std::vector<Strings> rows = {{"GROUP", "HELD", "HOLDER", "MEMBER", "SINCE", "WINDOW"}};
  Json json = Json::array();
  for (const Group& group : state->groups) {
    if (!call.flags.group.empty() && group.name != call.flags.group) continue;
    AddGroupRows(group, rows);
    json.push_back(GroupJson(group));
  }
  if (json.empty()) return LockFailure(call, UnknownGroup(call.flags.group));
  return cli::PrintListing(call.session, rows, json);
}

// Tries until --wait is over, and says why it waits whenever the reason changes.
absl::Status Acquire(const Invocation& call, const Claim& claim) {
  const absl::StatusOr<absl::Duration> wait =
      call.flags.wait == "forever" ? absl::InfiniteDuration() : ParseTimeSpan(call.flags.wait);
  if (!wait.ok()) return Usage(absl::StrCat("--wait: ", wait.status().message()));
  const absl::Duration deadline = client::BootTime() + *wait;
  absl::Duration pause = kRetryPause;
  std::string shown;
  while (true) {
    const auto refusal = call.lock.TryLock(call.flags.group, claim);
    if (refusal.ok() && !*refusal) return absl::OkStatus();
    absl::Status failure = refusal.ok() ? cli::Failure(cli::kExitError, (*refusal)->message)
                                        : LockFailure(call, refusal.status());
    const absl::Duration left = deadline - client::BootTime();
    if (left <= absl::ZeroDuration() || !(refusal.ok() || IsTransient(refusal.status()))) {
      return failure;
    }
    const std::string reason(failure.message());
    if (std::exchange(shown, reason) != reason) PrintNotice("Waiting: " + reason);
    if (call.wakeups.WaitForStop(std::min(pause, left))) {
      return cli::Failure(cli::kExitInterrupted, "interrupted while waiting for the lock");
    }
    pause = std::min(pause * 1.5, absl::Seconds(10));
  }
}

absl::Status Lock(const Invocation& call) {
  if (call.arguments.size() != 1) {
    return Usage("reboot-lock lock takes one ID, such as a host name");
  }
  Claim claim = call.flags.claim;
  claim.id = call.arguments[0];
  if (claim.id == OwnHostName() && claim.addresses.empty()) claim.addresses = OwnAddresses();
  STELE_TRY(Acquire(call, claim));
  PrintNotice(absl::StrCat(claim.id, " holds the lock of group ", call.flags.group));
  cli::PrintResult("", {{"group", call.flags.group}, {"id", claim.id}, {"result", "locked"}});
  return absl::OkStatus();
}

absl::Status Unlock(const Invocation& call) {
  if (call.arguments.size() != 1) return Usage("reboot-lock unlock takes the ID of one holder");
  const absl::StatusOr<bool> held = call.lock.Unlock(call.flags.group, call.arguments[0]);
  if (!held.ok()) return LockFailure(call, held.status());
  PrintNotice(absl::StrCat(call.arguments[0], *held ? " released" : " did not hold",
                           " the lock of group ", call.flags.group));
  cli::PrintResult("", {{"group", call.flags.group},
                        {"id", call.arguments[0]},
                        {"result", *held ? "released" : "unchanged"}});
  return absl::OkStatus();
}

absl::Status SetMax(const Invocation& call) {
  int64_t max = 0;
  if (call.arguments.size() != 1 || !absl::SimpleAtoi(call.arguments[0], &max)) {
    return Usage("reboot-lock set-max takes the number of hosts that may hold the lock at a time");
  }
  const absl::Status set = call.lock.SetMax(call.flags.group, max);
  if (set.ok()) cli::PrintResult("", {{"group", call.flags.group}, {"max", max}});
  return LockFailure(call, set);
}

absl::Status SetWindow(const Invocation& call) {
  if (call.arguments.empty()) {
    return Usage(R"(reboot-lock set-window takes windows such as "Sat 02:00-05:00", or always)");
  }
  const Strings windows = call.arguments == Strings{"always"} ? Strings() : call.arguments;
  const absl::Status set = call.lock.SetWindows(call.flags.group, windows, call.flags.time_zone);
  if (set.ok()) {
    cli::PrintResult(
        "",
        {{"group", call.flags.group}, {"windows", windows}, {"time_zone", call.flags.time_zone}});
  }
  return LockFailure(call, set);
}

// These commands return before the host goes down, so their success must not release the lock.
bool MentionsReboot(const Strings& command) {
  const Strings names = {"reboot",   "soft-reboot", "--reboot", "shutdown",
                         "poweroff", "halt",        "kexec"};
  const Strings words =
      absl::StrSplit(absl::StrJoin(command, " "), absl::ByAnyChar(" \t\n/;&|()'\""));
  return std::ranges::find_first_of(words, names) != words.end();
}

// Retries for a while, because the command may have restarted the member that the client uses.
absl::Status ReleaseAfterRun(const Invocation& call, const std::string& id) {
  const client::TimeLimit limit(absl::Minutes(1));
  while (true) {
    absl::Status status = call.lock.Unlock(call.flags.group, id).status();
    if (!IsTransient(status) || limit.IsOver() || call.wakeups.WaitForStop(kRetryPause)) {
      return LockFailure(call, status);
    }
  }
}

absl::Status RunLocked(const Invocation& call) {
  if (call.arguments.empty()) return Usage("reboot-lock run takes a command after --");
  Claim claim = call.flags.claim;
  if (claim.id.empty()) claim.id = OwnHostName();
  if (claim.addresses.empty()) claim.addresses = OwnAddresses();
  STELE_TRY(Acquire(call, claim));
  supervisor::Options options = call.flags.program;
  options.command = call.arguments;
  const auto outcome = supervisor::Supervisor(options, call.wakeups, nullptr).Run();
  absl::Status end = outcome.cause == supervisor::Cause::kCancelled
                         ? cli::Failure(cli::kExitInterrupted, "interrupted before the command ran")
                         : outcome.status;
  // A signal may be the shutdown that the command asked for.
  if (end.ok() && !call.flags.keep && !MentionsReboot(call.arguments) && !outcome.is_interrupted &&
      !call.wakeups.WaitForStop(absl::ZeroDuration())) {
    end = ReleaseAfterRun(call, claim.id);
    if (end.ok()) return end;
  }
  PrintNotice(absl::StrCat("The lock stays held. Release it with: stele reboot-lock unlock ",
                           cli::AsArgument(claim.id), " --group ",
                           cli::AsArgument(call.flags.group)));
  return end;
}

absl::Status Serve(const Invocation& call) {
  FleetLockOptions options = call.flags.server;
  if (!call.arguments.empty() || options.listen.empty()) {
    return Usage("reboot-lock serve takes --listen HOST:PORT, and no arguments");
  }
  if (options.cert_file.empty() != options.key_file.empty() ||
      (options.cert_file.empty() && !options.trusted_ca_file.empty())) {
    return Usage("TLS needs both --cert-file and --key-file");
  }
  for (const std::string& pair : call.flags.members) {
    const Strings parts = absl::StrSplit(pair, '=', absl::SkipEmpty());
    if (parts.size() != 2) return Usage("--member " + Quoted(pair) + " must be ID=MEMBER");
    if (options.members.emplace(parts[0], parts[1]).first->second != parts[1]) {
      return Usage("--member gives " + Quoted(parts[0]) + " two members; give one for each ID");
    }
  }
  options.log = PrintNotice;
  const auto server = FleetLockServer::Start(call.lock, std::move(options));
  if (!server.ok()) return cli::Failure(cli::kExitError, std::string(server.status().message()));
  // Without the grant, it could only answer every host with an error.
  STELE_TRY(CheckMayWrite(call.session, {kLockKey}));
  PrintNotice("Serving FleetLock at " + (*server)->url());
  cli::PrintResult("", {{"url", (*server)->url()}});
  call.wakeups.WaitForStop(absl::InfiniteDuration());
  return absl::OkStatus();
}

void AddGroupFlag(cli::FlagSet& set, LockFlags& flags) {
  set.Add("group", &flags.group, "Group of hosts that share a lock");
}

void AddStatusFlags(cli::FlagSet& set, LockFlags& flags) {
  flags.group.clear();
  set.Add("group", &flags.group, "Show only this group");
}

void AddLockFlags(cli::FlagSet& set, LockFlags& flags) {
  AddGroupFlag(set, flags);
  if (flags.wait.empty()) flags.wait = "0s";
  set.Add("wait", &flags.wait, "How long to keep trying: a duration, or forever");
  set.Add(
      "member", &flags.claim.member,
      "Name or ID of the store member on the host, or none; found by name and address if empty");
  set.Add("address", &flags.claim.addresses, "Addresses of the host, to find its store member");
}

void AddRunFlags(cli::FlagSet& set, LockFlags& flags) {
  flags.wait = "forever";
  AddLockFlags(set, flags);
  set.Add("id", &flags.claim.id, "ID of the holder; the host name if empty");
  set.Add("keep", &flags.keep, "Keep the lock after the command, for a command that reboots");
}

void AddWindowFlags(cli::FlagSet& set, LockFlags& flags) {
  AddGroupFlag(set, flags);
  set.Add("time-zone", &flags.time_zone, "Time zone of the windows, such as Europe/Berlin");
}

void AddServeFlags(cli::FlagSet& set, LockFlags& flags) {
  set.Add("listen", &flags.server.listen, "Address to serve on, as HOST:PORT");
  set.Add("cert-file", &flags.server.cert_file, "Certificate of this server, which turns TLS on");
  set.Add("key-file", &flags.server.key_file, "Key of --cert-file");
  set.Add("trusted-ca-file", &flags.server.trusted_ca_file,
          "Require client certificates from these authorities");
  set.Add("member", &flags.members, "ID=MEMBER: the store member on the host with this client ID");
}

enum class Signals { kEndTheProcess, kHandled };

std::function<cli::Runner(cli::FlagSet&)> Prepare(void (*add_flags)(cli::FlagSet&, LockFlags&),
                                                  absl::Status (*run)(const Invocation&),
                                                  Signals signals = Signals::kEndTheProcess) {
  return [=](cli::FlagSet& set) -> cli::Runner {
    auto flags = std::make_shared<LockFlags>();
    add_flags(set, *flags);
    return [=](cli::Session& session, const Strings& arguments) {
      if (signals == Signals::kHandled) supervisor::Wakeups::BlockStopSignals();
      const supervisor::Wakeups wakeups;
      STELE_TRY_ASSIGN(const auto client, session.client());
      const RebootLock lock(*client,
                            [&session](const std::string& url) { return session.ClientOf(url); });
      return run({*flags, session, arguments, lock, wakeups});
    };
  };
}

std::vector<cli::Command> LockCommandList() {
  return {
      {"reboot-lock status", "", "Lists the groups of the reboot lock and their holders", "",
       Prepare(AddStatusFlags, ShowStatus)},
      {"reboot-lock lock", "<id>", "Takes the reboot lock for a host",
       "  stele reboot-lock lock h1 --wait 1h\n"
       "\n"
       "The lock is held until it is unlocked, and its holder can take it again. A host with a\n"
       "voting member gets it only while the other members are a healthy quorum.\n",
       Prepare(AddLockFlags, Lock, Signals::kHandled)},
      {"reboot-lock unlock", "<id>", "Releases a host's reboot lock, if it holds it", "",
       Prepare(AddGroupFlag, Unlock)},
      {"reboot-lock set-max", "<count>", "Sets how many hosts of a group may reboot at a time",
       "  stele reboot-lock set-max 3 --group workers     creates the group if necessary\n"
       "  stele reboot-lock set-max 0                     lets no further host reboot\n",
       Prepare(AddGroupFlag, SetMax)},
      {"reboot-lock set-window", "<window...>", "Sets when the hosts of a group may reboot",
       "  stele reboot-lock set-window \"Mon-Fri 22:00-02:00\" --time-zone Europe/Berlin\n"
       "  stele reboot-lock set-window always\n",
       Prepare(AddWindowFlags, SetWindow)},
      {"reboot-lock run", "-- <command...>", "Waits for the reboot lock and runs a command",
       "  stele reboot-lock run -- apt-get -y upgrade         releases the lock on success\n"
       "  stele reboot-lock run --keep -- systemctl reboot    unlock it after the boot\n"
       "\n"
       "If the command fails, the lock stays held, so that no other host follows. The command's\n"
       "exit code is passed on.\n",
       supervisor::WithholdingCredentials(Prepare(AddRunFlags, RunLocked, Signals::kHandled))},
      {"reboot-lock serve", "", "Serves the reboot lock by the FleetLock protocol",
       "  stele reboot-lock serve --listen 10.0.0.1:3333\n",
       Prepare(AddServeFlags, Serve, Signals::kHandled)},
  };
}

}  // namespace
}  // namespace reboot

std::vector<cli::Command> RebootLockCommands() { return NamingGrants(reboot::LockCommandList()); }

}  // namespace stele::fleet
