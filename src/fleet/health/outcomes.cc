#include "src/fleet/health/outcomes.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "src/fleet/images/copies.h"
#include "src/fleet/model/text.h"
#include "src/fleet/model/traffic_ports.h"
#include "src/fleet/scheduler/restore.h"

namespace stele::fleet {
namespace {

bool TestsDomains(const FleetState& state, const std::string& name) {
  const Host* host = HostNamed(state, name);
  return host != nullptr && !host->release.empty();
}

}  // namespace

Verdict JudgeDeployment(const Job& written, Observation& seen) {
  const JobOverview& overview = seen.jobs[written.name];
  Verdict verdict = JudgeRollout(written, overview, seen.now);
  if (verdict.kind == Verdict::Kind::kFailed || !TestsDomains(seen.state, seen.state.scheduler)) {
    return verdict;
  }
  for (const InstanceOverview& each : overview.instances) {
    const Assignment& assignment = *each.assignment;
    if (assignment.stop || assignment.address.empty() ||
        !TestsDomains(seen.state, assignment.host)) {
      continue;
    }
    if (const auto awaited = AwaitedPort(assignment, each.status);
        awaited && each.state == "starting" && each.status.message == awaited->text) {
      return {verdict.kind,
              awaited->number == kAnyPort
                  ? verdict.text + "; waiting until it opens a port"
                  : absl::StrCat(verdict.text, "; waiting until its host can connect to port ",
                                 awaited->number)};
    }
    if (verdict.kind != Verdict::Kind::kDone || each.state != "ready" ||
        assignment.container != written.current.spec.container) {
      continue;
    }
    const auto closed = UnservedDomain(written.current.spec.domains, each.status);
    if (closed && closed->is_overdue) {
      return {Verdict::Kind::kFailed,
              absl::StrCat(assignment.id, " on ", assignment.host, ": ", closed->text)};
    }
    if (assignment.routes != written.current.spec.domains) {
      return {Verdict::Kind::kWaiting, verdict.text};
    }
  }
  return verdict;
}

Verdict JudgeCopy(const Volume& copy, const Observation& seen) {
  const auto stored = seen.state.volumes.find({copy.name, copy.host});
  if (stored == seen.state.volumes.end()) {
    return {Verdict::Kind::kFailed, copy.name + " was removed meanwhile"};
  }
  if (!stored->second.volume.pending) return {Verdict::Kind::kDone, ""};
  const Host* host = HostNamed(seen.state, copy.host);
  const std::string problem =
      host == nullptr ? "it is down" : host->problem + stored->second.volume.problem;
  if (problem.empty()) return {};
  return {Verdict::Kind::kFailed, absl::StrCat(copy.host, " has not put ", copy.name,
                                               " in place yet, and will when it can: ", problem)};
}

Verdict JudgeJobOnCopy(const Job& job, const Volume& copy, Observation& seen) {
  Verdict verdict = JudgeRollout(job, seen.jobs[job.name], seen.now);
  if (verdict.kind != Verdict::Kind::kDone || job.global || job.current.spec.container.disposable) {
    return verdict;
  }
  for (const InstanceOverview& each : seen.jobs[job.name].instances) {
    const auto mounted = seen.state.volumes.find({copy.name, each.assignment->host});
    if (each.state != "ready" || mounted == seen.state.volumes.end() ||
        !mounted->second.volume.released) {
      continue;
    }
    return {Verdict::Kind::kBlocked,
            absl::StrCat(job.name, ": still has the copy on ", each.assignment->host)};
  }
  return verdict;
}

Verdict JudgeRemoval(const Volume& copy, const Observation& seen) {
  const auto stored = seen.state.volumes.find({copy.name, copy.host});
  if (stored == seen.state.volumes.end()) return {Verdict::Kind::kDone, ""};
  if (!seen.state.hosts.contains(copy.host)) {
    return {Verdict::Kind::kFailed,
            absl::StrCat(copy.host, " has not removed ", copy.name, " yet, and will when it can")};
  }
  if (stored->second.volume.remove) return {};
  return {Verdict::Kind::kFailed, absl::StrCat(copy.host, " cannot remove ", copy.name, ": ",
                                               stored->second.volume.problem)};
}

Verdict JudgeRestore(const Observation& seen) {
  if (!PlanRestore(seen.state).empty()) {
    return {Verdict::Kind::kWaiting, "comparing the store with what the hosts have run"};
  }
  Strings held;
  for (const auto& [name, overview] : seen.jobs) {
    if (overview.job != nullptr && overview.job->IsHeldBack() && overview.pending == nullptr &&
        seen.now < overview.job->ends_at && !LaterRunsOf(seen.state, name).empty()) {
      held.push_back(name);
    }
  }
  if (held.empty()) return {Verdict::Kind::kDone, ""};
  return {Verdict::Kind::kFailed,
          absl::StrCat("nothing has changed, because the hosts run a later version of ",
                       absl::StrJoin(held, ", "),
                       " than this store has. Repeat the last `apply` or `run` with --detach "
                       "first, or ask for the store's version with `stele fleet restart --detach ",
                       held.front(), "`")};
}

Verdict JudgeAgreement(const std::string& host, const Observation& seen) {
  const Host* record = HostNamed(seen.state, host);
  if (record == nullptr) {
    return {Verdict::Kind::kFailed,
            host + " is down, or does not follow yet; see `stele fleet hosts`"};
  }
  return {record->dispute.empty() ? Verdict::Kind::kDone : Verdict::Kind::kWaiting, ""};
}

Verdict JudgeImageCopies(const std::string& host, const Observation& seen) {
  const bool has_others = !ImageHosts(seen.state).empty();
  Strings waiting;
  for (const auto& [id, image] : NeededImages(seen.state)) {
    if (IsAmong(host, image.holders) &&
        (!has_others || !HostsForCopy(seen.state, id, image.arch).empty())) {
      waiting.push_back(image.name);
    }
  }
  if (waiting.empty()) return {Verdict::Kind::kDone, ""};
  const std::string names = absl::StrJoin(waiting, ", ");
  if (!has_others) {
    return {Verdict::Kind::kDone, "Warning: no other host can take the images " + names};
  }
  return {Verdict::Kind::kWaiting, absl::StrCat(host, ": waiting until other hosts have ", names)};
}

Verdict JudgeProxies(const Observation& seen) {
  for (const auto& [name, stored] : seen.state.hosts) {
    if (!stored.host ||
        stored.host->network.tls_revision >= seen.state.tls.RevisionOf(kTlsChangeKey)) {
      continue;
    }
    for (const NetworkFault& found : stored.host->network.faults) {
      if (found.kind == fault::kPort && found.job.empty()) {
        return {Verdict::Kind::kBlocked, absl::StrCat(name, ": ", found.detail)};
      }
    }
  }
  return {Verdict::Kind::kDone, ""};
}

}  // namespace stele::fleet
