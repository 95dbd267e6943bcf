#include "src/fleet/compose/name_review.h"

#include <algorithm>
#include <map>
#include <set>
#include <string>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"

namespace stele::fleet {
namespace {

using Containers = std::map<std::string, const ContainerSpec*>;  // by job

struct Meaning {
  std::set<std::string> projects, jobs, networks;
};

std::map<std::string, Meaning> NamesFor(const ContainerSpec& caller, const Containers& all) {
  std::map<std::string, Meaning> names;
  for (const auto& [job, spec] : all) {
    for (const Attachment& each : spec->networks) {
      if (!std::ranges::contains(caller.networks, each.network, &Attachment::network)) continue;
      for (const std::string& name : each.names) {
        names[name].projects.insert(spec->project);
        names[name].jobs.insert(job);
        names[name].networks.insert(each.network);
      }
    }
  }
  return names;
}

}  // namespace

Strings AmbiguousNames(const FleetState& state, const std::vector<JobRequest>& jobs) {
  Containers all;
  for (const auto& [name, stored] : state.jobs) {
    if (stored.job) all[name] = &stored.job->current.spec.container;
  }
  for (const JobRequest& job : jobs) all[job.name] = &job.spec.container;
  const auto is_applied = [&jobs](const std::string& name) {
    return std::ranges::contains(jobs, name, &JobRequest::name);
  };
  std::set<std::pair<std::string, std::string>> services;  // with their projects first
  for (const auto& [job, spec] : all) services.emplace(spec->project, spec->service);
  std::set<std::string> reported;
  Strings warnings;
  for (const auto& [caller, spec] : all) {
    for (const auto& [name, meaning] : NamesFor(*spec, all)) {
      if (meaning.projects.contains(spec->project)) continue;
      const bool is_own = services.contains({spec->project, name});
      if ((meaning.projects.size() > 1 || is_own) &&
          (is_applied(caller) || std::ranges::any_of(meaning.jobs, is_applied)) &&
          reported.insert(name).second) {
        warnings.push_back(absl::StrCat(
            "on the network ", absl::StrJoin(meaning.networks, " and "), ", the name ", name,
            " leads ", caller, meaning.jobs.size() > 1 ? " to any of the jobs " : " to the job ",
            absl::StrJoin(meaning.jobs, ", "),
            is_own ? "; if it means its own project's service, put both on one network"
                   : "; if it calls that name, give each of them an alias of its own there"));
      }
    }
  }
  return warnings;
}

}  // namespace stele::fleet
