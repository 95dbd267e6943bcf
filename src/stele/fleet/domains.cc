#include "src/stele/fleet/domains.h"

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/time/clock.h"
#include "src/base/status_macros.h"
#include "src/client/boot_time.h"
#include "src/command/exit_status.h"
#include "src/command/records/client_calls.h"
#include "src/fleet/model/keys.h"
#include "src/fleet/model/text.h"
#include "src/stele/fleet/commands.h"
#include "src/stele/fleet/listing_json.h"
#include "src/stele/fleet/reachability.h"
#include "src/stele/fleet/readable_fleet.h"

namespace stele::fleet {
namespace {

constexpr absl::Duration kProxyReloadPatience = absl::Seconds(20);

// One domain's part of a wait.
class AwaitedDomain {
 public:
  // Returns whether it is over, and adds to `problems` if it ends badly.
  bool IsOver(const DomainState& domain, Findings& problems) {
    if (domain.is_being_ordered) {
      Say(domain, "ordering a certificate");
      return false;
    }
    if (!lagging_limit_) lagging_limit_.emplace(kProxyReloadPatience);
    if (!domain.lagging.empty() && !lagging_limit_->IsOver()) return false;
    if (domain.state == "failed" || domain.state == "expired") problems.push_back(*domain.problem);
    if (domain.state != "https") return true;
    // A change of the settings has failed if the former certificate is still served.
    if (domain.problem && domain.is_outdated) problems.push_back(*domain.problem);
    if (domain.problem && !domain.is_outdated) PrintFindings("Warning", {*domain.problem});
    if (domain.hosts.empty()) {
      problems.push_back(
          {"", "", "no host serves " + domain.name + " with its certificate", "see stele status"});
    } else {
      Say(domain, absl::StrCat("HTTPS on ", absl::StrJoin(domain.hosts, ", ")));
    }
    return true;
  }

 private:
  void Say(const DomainState& domain, const std::string& text) {
    if (std::exchange(said_, text) == text) return;
    PrintStep(absl::StrCat(domain.name, ": ", text));
  }

  std::string said_;
  std::optional<client::TimeLimit> lagging_limit_;
};

std::string MessageOf(const DomainState& domain) {
  Strings notes = {domain.problem.value_or(Finding()).text};
  if (!domain.failing.empty()) {
    notes.push_back(
        absl::StrCat("not served on ", absl::StrJoin(domain.failing, ", "), " (see stele status)"));
  }
  std::erase(notes, "");
  return absl::StrJoin(notes, "; ");
}

std::vector<DomainState> ListedDomains(const ReadableFleet& fleet, absl::Time now) {
  std::vector<DomainState> domains = DomainStates(fleet.state, now);
  if (fleet.HasAll(kTlsPrefix) && fleet.HasAll(kHostsPrefix)) return domains;
  for (DomainState& domain : domains) domain = {domain.name, domain.job, kUnknownState};
  return domains;
}

absl::Status RunDomains(cli::Session& session, const Strings& arguments) {
  if (!arguments.empty()) return BadArguments("domains takes no argument");
  STELE_TRY_ASSIGN(const ReadableFleet fleet, LoadReadableFleet(session, kNetworkJobsPrefix));
  std::vector<Strings> rows = {{"DOMAIN", "JOB", "STATE", "EXPIRES", "HOSTS", "MESSAGE"}};
  for (const DomainState& domain : ListedDomains(fleet, absl::Now())) {
    const char* none = domain.state == kUnknownState ? kUnreadable : "-";
    rows.push_back({domain.name, domain.job, domain.state,
                    domain.expires ? cli::OutputTime(*domain.expires) : none,
                    domain.hosts.empty() ? none : absl::StrJoin(domain.hosts, ","),
                    MessageOf(domain)});
  }
  return PrintFleetListing(session, fleet, rows, {{"domains", DomainsJson(fleet, absl::Now())}});
}

}  // namespace

absl::Status AwaitCertificates(cli::Session& session, const WaitFlags& flags,
                               const std::function<bool(const DomainState&)>& is_chosen) {
  std::map<std::string, AwaitedDomain> awaited;
  std::set<std::string> finished;
  Findings problems;
  const Judge certificates = [&](const Observation& seen) {
    bool is_open = false;
    for (const DomainState& domain : DomainStates(seen.state, seen.now)) {
      if (!is_chosen(domain) || finished.contains(domain.name)) continue;
      if (awaited[domain.name].IsOver(domain, problems)) finished.insert(domain.name);
      is_open = is_open || !finished.contains(domain.name);
    }
    return is_open ? Verdict() : JudgeProxies(seen);
  };
  absl::Status status = Await(session, flags, {certificates});
  if (problems.empty()) return status;
  PrintFindings("Problem", problems);
  return cli::Failure(cli::kExitError, "the change is made, but not every domain has HTTPS");
}

Json DomainsJson(const ReadableFleet& fleet, absl::Time now) {
  Json list = Json::array();
  for (const DomainState& domain : ListedDomains(fleet, now)) {
    list.push_back({{"name", domain.name},
                    {"job", domain.job},
                    {"state", domain.state},
                    {"issuer", domain.issuer},
                    {"expires", ToJson(domain.expires)},
                    {"hosts", domain.state == kUnknownState ? Json() : Json(domain.hosts)},
                    {"message", MessageOf(domain)},
                    {"fix", domain.problem.value_or(Finding()).fix}});
  }
  return list;
}

std::vector<cli::Command> DomainCommands() {
  return {{"fleet domains", "", "Lists the domains with their certificates and hosts", "",
           [](cli::FlagSet&) -> cli::Runner { return RunDomains; }}};
}

}  // namespace stele::fleet
