// stele fleet hosts accept and rm.
#include <algorithm>
#include <set>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/strip.h"
#include "absl/time/clock.h"
#include "src/base/status_macros.h"
#include "src/client/boot_time.h"
#include "src/command/exit_status.h"
#include "src/command/records/client_calls.h"
#include "src/command/result.h"
#include "src/fleet/model/json_record.h"
#include "src/fleet/model/keys.h"
#include "src/fleet/model/text.h"
#include "src/fleet/model/validation.h"
#include "src/fleet/model/volume_label.h"
#include "src/fleet/model/volume_records.h"
#include "src/fleet/network/view.h"
#include "src/fleet/scheduler/succession.h"
#include "src/stele/fleet/commands.h"
#include "src/stele/fleet/volume_transfer.h"

namespace stele::fleet {
namespace {

struct AcceptFlags {
  bool all = false;
  bool drops_https = false;

  void Register(cli::FlagSet& flags) {
    flags.Add("all", &all, "All hosts that disagree");
    flags.Add("drop-https", &drops_https,
              "Even if the store lacks settings or certificates that the hosts use for HTTPS");
  }
};

std::string DisputeOf(const FleetState& state, const std::string& host) {
  return HostNamed(state, host) == nullptr ? "" : HostNamed(state, host)->dispute;
}

absl::Status CheckHttpsIsKept(const FleetState& state, const Strings& hosts) {
  std::set<std::string> commands;
  for (const std::string& host : hosts) {
    if (DisputeOf(state, host).empty()) continue;
    for (const std::string& record : state.hosts.at(host).host->network.tls_records) {
      const std::string key = kTlsPrefix + record;
      if (state.tls.RevisionOf(key) != 0) continue;
      commands.insert(key == kTlsSettingsKey
                          ? "`stele fleet tls enable`"
                          : absl::StrCat("`stele fleet tls add '",
                                         absl::StripPrefix(key, kCertificatesPrefix), "'`"));
    }
  }
  if (commands.empty()) return absl::OkStatus();
  return CommandError(absl::StrCat(
      "nothing has changed, because the hosts would delete their certificates, and this store "
      "lacks what HTTPS needs. Repeat ",
      absl::StrJoin(commands, " and "), " with --detach first, or add --drop-https"));
}

void WarnOfScheduledRuns(const Host& host) {
  for (const LaterRun& run : host.later_runs) {
    if (run.run_at == absl::InfinitePast()) continue;
    cli::Warn(Printable(absl::StrCat(host.name, " has begun the run of ", run.job, " of ",
                                     cli::OutputTime(run.run_at),
                                     "; it is stopped if it still goes on, and is not repeated")));
  }
}

absl::Status RunAccept(const AcceptFlags& flags, cli::Session& session, const FleetState& state,
                       const Strings& arguments) {
  if (flags.all != arguments.empty()) return BadArguments("give the names of hosts, or --all");
  Strings hosts = arguments;
  for (const auto& [name, stored] : state.hosts) {
    if (flags.all) hosts.push_back(name);
  }
  absl::Status status = flags.drops_https ? absl::OkStatus() : CheckHttpsIsKept(state, hosts);
  Strings keys;
  for (const std::string& host : hosts) {
    if (!DisputeOf(state, host).empty()) keys.push_back(MarkKey(host));
  }
  if (status.ok()) status = CheckMayWrite(session, keys);
  if (status.ok()) status = Await(session, {.timeout = absl::Minutes(1)}, {JudgeRestore});
  if (!status.ok()) return status;
  for (const std::string& host : hosts) {
    if (!DisputeOf(state, host).empty()) WarnOfScheduledRuns(*state.hosts.at(host).host);
    StoredMark stored = state.marks.contains(host) ? state.marks.at(host) : StoredMark();
    stored.mark.accepted = DisputeOf(state, host);
    if (stored.mark.accepted.empty()) continue;
    const std::string key = MarkKey(host);
    status.Update(CommitFor(session, {{{key, Guard::Field::kModRevision, stored.mod_revision}},
                                      {{key, Encode(stored.mark)}}})
                      .status());
  }
  for (const std::string& host : hosts) {
    if (status.ok()) {
      status =
          Await(session, {.timeout = absl::Minutes(5)}, {std::bind_front(JudgeAgreement, host)});
    }
    if (status.ok()) cli::Tell(Printable(host) + " follows this store\n");
  }
  if (status.ok()) cli::PrintResult("", {{"hosts", hosts}, {"result", "accepted"}});
  return status;
}

// A renamed host lists its released copies again under the new name. The name of a replaced copy
// is unique to the transfer that replaced it.
bool IsListedAgain(const Volume& copy, const Volume& other) {
  const bool is_identified = !copy.origin.empty() || absl::StrContains(copy.name, kReplacedInfix);
  return is_identified && other.host != copy.host && !other.remove && !other.pending &&
         other.origin == copy.origin && other.generation == copy.generation;
}

absl::Status CheckNoLastCopy(const FleetState& state, const std::string& host) {
  Strings last;
  for (const auto& [name, stored] : state.volumes) {
    if (name.second != host || stored.volume.remove) continue;
    const Volume& copy = stored.volume;
    const auto is_successor = [&copy](const Volume& each) {
      return (IsActive(each) && !each.pending) || IsListedAgain(copy, each);
    };
    if (copy.released && std::ranges::any_of(CopiesCalled(state, name.first, ""), is_successor)) {
      continue;
    }
    last.push_back(name.first);
  }
  if (last.empty()) return absl::OkStatus();
  return CommandError(absl::StrCat(host, " has the last copy of ", absl::StrJoin(last, ", "),
                                   "; `stele fleet volumes` can `move` a volume, `restore` it on "
                                   "another host, or `release` and `rm` it"));
}

// The mark stays: a host that returns then follows the store, and removes its former containers.
Strings KeysOfHost(const FleetState& state, const Changes& records, const std::string& host) {
  Strings keys;
  for (const auto& [name, instance] : state.instances) {
    if (name.second == host) keys.push_back(EndpointKey(name.first));
  }
  for (const Entry& entry : records.entries) {
    const bool is_subnet =
        entry.key.starts_with(network::kSubnetsPrefix) &&
        ParseRecord(*entry.value).value_or(Json::object()).value("host", Json()) == host;
    if (is_subnet || entry.key == DrainKey(host) ||
        (entry.key.starts_with(HostPrefix(host)) && entry.key != MarkKey(host))) {
      keys.push_back(entry.key);
    }
  }
  return keys;
}

absl::Status RunHostRemoval(cli::Session& session, const Strings& arguments) {
  if (arguments.size() != 1 || !ValidateHostName(arguments[0]).ok()) {
    return BadArguments("give the name of one host");
  }
  const std::string& host = arguments[0];
  STELE_TRY_ASSIGN(client::Client* const client, session.client());
  const absl::StatusOr<Changes> records = ReadSnapshot(*client, kRoot);
  if (!records.ok()) return cli::CallFailure(session, records.status());
  FleetState state;
  state.Apply(*records);
  STELE_TRY(CheckNoLastCopy(state, host));
  const Strings keys = KeysOfHost(state, *records, host);
  if (keys.empty() && !state.marks.contains(host)) {
    return CommandError("there is no host " + Quoted(host) +
                        "; `stele fleet hosts` lists the hosts");
  }
  STELE_TRY(CheckMayWrite(session, keys));
  for (const std::string& key : keys) {
    STELE_TRY_ASSIGN(const auto deleted,
                     CommitFor(session, {{{HostKey(host), Guard::Field::kModRevision, 0}},
                                         {{key, std::nullopt}}}));
    if (!deleted.succeeded) return CommandError(host + " is up; drain it, and stop its agent");
  }
  cli::PrintResult(host + " is removed\n", {{"host", host}, {"result", "removed"}});
  return absl::OkStatus();
}

}  // namespace

std::vector<cli::Command> HostRecordCommands() {
  return {
      {"fleet hosts accept", "<host>...", "Makes hosts follow a store that is new or was restored",
       "The hosts then remove the containers that this store does not have. Volumes stay.\n"
       "It refuses while the store has an older version of a job than a host has run.\n",
       OnFleet(RunAccept)},
      {"fleet hosts rm", "<host>", "Forgets a host that is down, and frees its subnet",
       "It refuses while the host has the last copy of a volume.\n",
       [](cli::FlagSet&) -> cli::Runner { return RunHostRemoval; }},
  };
}

}  // namespace stele::fleet
