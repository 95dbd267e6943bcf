#include "src/stele/fleet/reachability.h"

#include <algorithm>
#include <cstdio>
#include <set>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/time/clock.h"
#include "src/base/status_macros.h"
#include "src/client/boot_time.h"
#include "src/command/exit_status.h"
#include "src/command/records/client_calls.h"
#include "src/fleet/health/network_findings.h"
#include "src/fleet/model/keys.h"
#include "src/stele/fleet/status_section.h"

namespace stele::fleet {
namespace {

// The agents' interval between tests, and the time that a test takes to fail.
constexpr absl::Duration kRoutineTestTime = absl::Seconds(10);
// How long a host that has just failed may still look like a blocked tunnel.
constexpr absl::Duration kSilencePatience = absl::Seconds(15);
constexpr absl::Duration kAnswerTimeout = absl::Minutes(1);

Findings FindingsWith(Impact impact, const FleetState& state, const Strings& jobs) {
  std::vector<Reach> reaches;
  for (const std::string& job : jobs) reaches.push_back(ReachOf(state, job));
  Findings findings = NetworkFindings(state);
  std::erase_if(findings, [&](const Finding& finding) {
    return std::ranges::none_of(
        reaches, [&](const Reach& each) { return ImpactOf(finding, each) == impact; });
  });
  return findings;
}

// The hosts that the jobs need, that can test, and that have not answered the request yet.
std::set<std::string> HostsToHear(const FleetState& state, const Strings& jobs, int64_t request) {
  std::set<std::string> names;
  for (const std::string& job : jobs) {
    const Reach reach = ReachOf(state, job);
    for (const auto& [name, stored] : state.hosts) {
      if (!stored.host || !(reach.partners.contains(name) || reach.ingress.contains(name))) {
        continue;
      }
      const Host& host = *stored.host;
      const bool can_test = host.network.tests && !host.subnet.empty() && host.problem.empty();
      if (can_test && (!host.network.is_tested || host.network.request < request)) {
        names.insert(name);
      }
    }
  }
  return names;
}

// Returns the revision that the agents' reports must reach.
int64_t RequestTest(cli::Session& session) {
  const auto written = CommitTransaction(**session.client(), {{}, {{kNetworkTestKey, ""}}});
  if (written.ok()) return written->revision;
  std::fprintf(stderr,
               "waiting for the next test of the network, because %s cannot be written: %s\n",
               kNetworkTestKey, cli::ShortReason(written.status()).c_str());
  absl::SleepFor(kRoutineTestTime);
  return 0;
}

// Leaves the records with the results in `state`.
absl::Status TestNetwork(cli::Session& session, const Strings& jobs, FleetState& state) {
  const int64_t request = RequestTest(session);
  const client::TimeLimit limit(kAnswerTimeout);
  const client::TimeLimit quiet(absl::Seconds(2));
  bool has_spoken = false;
  for (absl::Duration pause = absl::Milliseconds(50);;
       pause = std::min(pause * 2, absl::Seconds(1))) {
    absl::SleepFor(pause);
    const absl::StatusOr<Changes> snapshot = ReadSnapshot(**session.client(), kRoot);
    if (snapshot.ok()) state.Apply(*snapshot);
    const std::string hosts = absl::StrJoin(HostsToHear(state, jobs, request), ", ");
    if (snapshot.ok() && hosts.empty()) return absl::OkStatus();
    if (limit.IsOver()) {
      if (!snapshot.ok()) return cli::CallFailure(session, snapshot.status());
      return cli::Failure(cli::kExitError,
                          absl::StrCat("the jobs run, but there is no test of the network from ",
                                       hosts, "; see the agent's log"));
    }
    if (quiet.IsOver() && !std::exchange(has_spoken, true)) {
      PrintStep("testing the network on " + hosts);
    }
  }
}

}  // namespace

void PrintFindings(const char* label, const Findings& findings) {
  constexpr size_t kMaxShown = 6;
  for (size_t i = 0; i < std::min(findings.size(), kMaxShown); ++i) {
    const status::Finding shown = PrintableFinding(findings[i]);
    std::fprintf(stderr, "%s: %s\n  Fix: %s\n", label, shown.text.c_str(), shown.fix.c_str());
  }
  if (findings.size() > kMaxShown) std::fprintf(stderr, "`stele status` lists more.\n");
}

absl::Status CheckReachable(cli::Session& session, FleetState state, const Strings& jobs) {
  const client::TimeLimit patience(kSilencePatience);
  Findings broken = FindingsWith(Impact::kBroken, state, jobs);
  // A fault must show twice, because a host may have been changing its rules.
  for (int test = 1; !HostsToHear(state, jobs, INT64_MAX).empty(); ++test) {
    STELE_TRY(TestNetwork(session, jobs, state));
    broken = FindingsWith(Impact::kBroken, state, jobs);
    const bool is_certain = std::ranges::any_of(broken, &Finding::is_problem) || patience.IsOver();
    if (broken.empty() || (test > 1 && is_certain)) break;
    absl::SleepFor(absl::Seconds(1));
  }
  PrintFindings("Warning", FindingsWith(Impact::kWarning, state, jobs));
  if (broken.empty()) return absl::OkStatus();
  PrintFindings("Problem", broken);
  return cli::Failure(cli::kExitError,
                      "the containers run, but the network fails them. They stay, and work as soon "
                      "as that is fixed");
}

void WarnOfNetwork(const FleetState& state, const Strings& jobs) {
  PrintFindings("Problem", FindingsWith(Impact::kBroken, state, jobs));
}

}  // namespace stele::fleet
