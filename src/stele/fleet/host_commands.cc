// The commands about hosts: hosts, drain and undrain.
#include <memory>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/time/clock.h"
#include "src/base/status_macros.h"
#include "src/client/boot_time.h"
#include "src/command/exit_status.h"
#include "src/command/result.h"
#include "src/fleet/health/network_findings.h"
#include "src/fleet/images/copies.h"
#include "src/fleet/model/keys.h"
#include "src/fleet/model/records.h"
#include "src/fleet/model/text.h"
#include "src/fleet/scheduler/cluster.h"
#include "src/stele/fleet/commands.h"
#include "src/stele/fleet/fleet_access.h"
#include "src/stele/fleet/listing_json.h"
#include "src/stele/fleet/reachability.h"
#include "src/stele/fleet/readable_fleet.h"

namespace stele::fleet {
namespace {

struct HostOverview {
  Host host = {};
  bool is_up = false;
  const Drain* drain = nullptr;
  int64_t instances = 0;
  Resources used = {};
  Findings network = {};
  bool knows_drain = true;
};

std::map<std::string, HostOverview> HostsOf(const FleetState& state) {
  std::map<std::string, HostOverview> hosts;
  Cluster cluster(state);
  for (const HostLoad& load : cluster.hosts()) {
    hosts[load.host->name] = {.host = *load.host, .is_up = true, .used = load.used};
  }
  for (const auto& [name, drain] : state.drains) hosts[name].drain = &drain;
  for (const auto& [name, instance] : state.instances) {
    if (instance.assignment && !instance.assignment->finished) ++hosts[name.second].instances;
  }
  return hosts;
}

// A fault of the network is judged by the records of all hosts and jobs.
Findings ListedFindings(const ReadableFleet& fleet) {
  return fleet.HasAll(kHostsPrefix) && fleet.HasAll(kNetworkPrefix) ? NetworkFindings(fleet.state)
                                                                    : Findings();
}

std::map<std::string, HostOverview> ListedHosts(const ReadableFleet& fleet) {
  std::map<std::string, HostOverview> hosts = HostsOf(fleet.state);
  std::erase_if(hosts,
                [&fleet](const auto& each) { return !fleet.HasAll(HostPrefix(each.first)); });
  for (auto& [name, overview] : hosts) overview.knows_drain = fleet.HasKey(DrainKey(name));
  for (const Finding& finding : ListedFindings(fleet)) {
    for (const std::string& name : finding.hosts) {
      if (hosts.contains(name)) hosts[name].network.push_back(finding);
    }
  }
  return hosts;
}

std::string NetworkNote(const HostOverview& overview) {
  const std::string& problem = overview.host.network_problem;
  if (!problem.empty()) return "no container network: " + problem;
  if (overview.network.empty()) return "";
  const size_t more = overview.network.size() - 1;
  return overview.network.front().text + (more == 0 ? "" : absl::StrCat(" (and ", more, " more)"));
}

Json NetworkFindingsJson(const HostOverview& overview) {
  Json list = Json::array();
  for (const Finding& each : overview.network) {
    list.push_back({{"kind", each.kind},
                    {"is_problem", each.is_problem},
                    {"text", each.text},
                    {"fix", each.fix}});
  }
  return list;
}

std::string HostState(const HostOverview& overview) {
  if (!overview.is_up) return "down";
  if (!overview.host.problem.empty()) return "unavailable";
  if (overview.drain == nullptr) return overview.knows_drain ? "up" : kUnknownState;
  return overview.instances > 0 ? "draining" : "drained";
}

absl::Status RunHosts(cli::Session& session, const Strings& arguments) {
  if (!arguments.empty()) return BadArguments("hosts takes no argument");
  STELE_TRY_ASSIGN(const ReadableFleet fleet, LoadReadableFleet(session, kHostsPrefix));
  std::vector<Strings> rows = {
      {"HOST", "STATE", "ADDRESS", "INSTANCES", "MEMORY", "CPUS", "LABELS", "MESSAGE"}};
  for (const auto& [name, overview] : ListedHosts(fleet)) {
    const Host& host = overview.host;
    Strings notes = {name == fleet.state.scheduler ? "scheduler" : "", host.problem,
                     NetworkNote(overview),
                     overview.drain != nullptr ? overview.drain->reason : ""};
    std::erase(notes, "");
    const std::string labels = absl::StrJoin(host.labels, ",", absl::PairFormatter("="));
    rows.push_back(
        {name, HostState(overview), overview.is_up ? host.address : "-",
         absl::StrCat(overview.instances),
         MemoryText(overview.used.memory_bytes) + "/" + MemoryText(host.capacity.memory_bytes),
         CpusText(overview.used.cpu_millis) + "/" + CpusText(host.capacity.cpu_millis),
         labels.empty() ? "-" : labels, absl::StrJoin(notes, "; ")});
  }
  absl::Status printed = PrintFleetListing(session, fleet, rows, {{"hosts", HostsJson(fleet)}});
  Findings problems = ListedFindings(fleet);
  std::erase_if(problems, [](const Finding& each) { return !each.is_problem; });
  if (printed.ok() && session.format() != cli::Format::kJson) PrintFindings("Problem", problems);
  return printed;
}

// No drain: removes the record.
absl::Status WriteDrain(cli::Session& session, const Strings& arguments, const Drain* drain) {
  if (arguments.size() != 1) return BadArguments("give the name of one host");
  STELE_TRY_ASSIGN(const FleetState state, LoadFleet(session));
  const std::string& host = arguments[0];
  if (!HostsOf(state).contains(host) && !state.malformed.contains(DrainKey(host))) {
    return cli::Failure(cli::kExitError, absl::StrCat("there is no host ", Quoted(host),
                                                      "; `stele fleet hosts` lists the hosts"));
  }
  Write write = {DrainKey(host), std::nullopt};
  if (drain != nullptr) write.value = Encode(*drain);
  STELE_TRY_ASSIGN(const Outcome outcome, CommitFor(session, {{}, {write}}));
  cli::PrintResult(drain != nullptr ? "" : Printable(host) + " takes instances again\n",
                   {{"host", host}, {"drained", drain != nullptr}, {"revision", outcome.revision}});
  return absl::OkStatus();
}

cli::Runner PrepareDrain(cli::FlagSet& flags) {
  auto drain = std::make_shared<Drain>();
  auto wait = std::make_shared<WaitFlags>();
  flags.Add("force", &drain->force, "Also stop the instances that fit on no other host");
  flags.Add("reason", &drain->reason, "A note that `stele fleet hosts` shows");
  wait->Register(flags);
  return [drain, wait](cli::Session& session, const Strings& arguments) {
    STELE_TRY(WriteDrain(session, arguments, drain.get()));
    const std::string& host = arguments[0];
    return Await(session, *wait, {std::bind_front(JudgeImageCopies, host), [&](Observation& seen) {
                                    return JudgeDrain(host, seen.jobs);
                                  }});
  };
}

absl::Status RunUndrain(cli::Session& session, const Strings& arguments) {
  return WriteDrain(session, arguments, nullptr);
}

}  // namespace

Json HostsJson(const ReadableFleet& fleet) {
  Json list = Json::array();
  for (const auto& [name, overview] : ListedHosts(fleet)) {
    const Host& host = overview.host;
    list.push_back(
        {{"name", name},
         {"state", HostState(overview)},
         {"address", host.address},
         {"scheduler", fleet.HasKey(kLeaderKey) ? Json(name == fleet.state.scheduler) : Json()},
         {"drained", overview.knows_drain ? Json(overview.drain != nullptr) : Json()},
         {"instances", overview.instances},
         {"memory_bytes", host.capacity.memory_bytes},
         {"reserved_memory_bytes", overview.used.memory_bytes},
         {"cpu_millis", host.capacity.cpu_millis},
         {"reserved_cpu_millis", overview.used.cpu_millis},
         {"labels", host.labels},
         {"subnet", host.subnet},
         {"network_problem", host.network_problem},
         {"network_tested", host.network.is_tested},
         {"network_findings", NetworkFindingsJson(overview)},
         {"problem", host.problem}});
  }
  return list;
}

std::vector<cli::Command> HostCommands() {
  return {
      {"fleet hosts", "", "Lists the hosts and what is reserved on them", "",
       [](cli::FlagSet&) -> cli::Runner { return RunHosts; }},
      {"fleet drain", "<host>", "Moves all instances off a host, and keeps new ones away", "",
       PrepareDrain},
      {"fleet undrain", "<host>", "Lets a drained host take instances again", "",
       [](cli::FlagSet&) -> cli::Runner { return RunUndrain; }},
  };
}

}  // namespace stele::fleet
