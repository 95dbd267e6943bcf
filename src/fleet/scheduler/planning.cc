#include "src/fleet/scheduler/planning.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "src/fleet/model/databases.h"
#include "src/fleet/model/traffic_ports.h"
#include "src/raft/check.h"

namespace stele::fleet {
namespace {

// How long an instance that replaces nothing is watched, to notice a failure at its start.
constexpr absl::Duration kFirstMonitor = absl::Seconds(1);

std::string Base36(int64_t number) {
  std::string digits;
  do {
    digits.insert(digits.begin(), "0123456789abcdefghijklmnopqrstuvwxyz"[number % 36]);
    number /= 36;
  } while (number > 0);
  return digits;
}

// Returns until when an exit with 0 marks the job as a task. Some workers exit with 0 after an hour
// of work, and expect to be started again.
absl::Time MayFinishUntil(const Job& job, absl::Time now) {
  constexpr absl::Duration kFirstRun = absl::Minutes(10);
  const JobVersion& version = TargetOf(job);
  const bool is_restart =
      job.previous && job.previous->completed && IsSameSpec(job.previous->spec, version.spec);
  return version.kind == JobKind::kUndecided && !version.completed && !is_restart
             ? now + kFirstRun
             : absl::InfinitePast();
}

}  // namespace

bool IsOrWasTask(const Job& job) {
  return job.current.kind == JobKind::kTask ||
         (job.previous && job.previous->kind == JobKind::kTask);
}

const JobVersion& TargetOf(const Job& job) {
  const bool returns = job.rollout == Job::Rollout::kPaused && job.previous && !IsOrWasTask(job);
  return returns ? *job.previous : job.current;
}

bool StopsFirst(const JobSpec& spec, bool has_image_volumes) {
  return CommonDatabase("", spec.container, "", spec.container) != nullptr ||
         spec.container.exclusive || spec.update.order == UpdatePolicy::Order::kStopFirst ||
         (spec.update.order == UpdatePolicy::Order::kAuto &&
          (has_image_volumes || KeepsData(spec.container)));
}

std::string ImageOf(const JobVersion& version, const Host& host) {
  const auto image = version.images.find(host.arch);
  return image == version.images.end() ? "" : image->second;
}

absl::Time EndOfSlot(const Job& job, int64_t slot) {
  const bool is_extra = !job.global && job.temporary && slot > job.count;
  return is_extra ? std::min(job.temporary->until, job.ends_at) : job.ends_at;
}

void KeepPortOpen(const Placed& predecessor, Assignment& assignment) {
  const int64_t port = ServicePort(assignment.container);
  // The new version may name the port that the old one only had open.
  const auto is_it = [port](int64_t open) { return open == port || open == kAnyPort; };
  if (predecessor.status != nullptr && std::ranges::any_of(predecessor.status->open_ports, is_it)) {
    assignment.required_port = port;
  }
}

Action StartAction(Planning& planning, const JobData& data, const Demand& demand, int64_t slot,
                   HostLoad& load, const Placed* replaces, const Strings& tried) {
  const Job& job = data.job;
  planning.data.Claim(data, slot, load.host->name);
  const JobVersion& target = TargetOf(job);
  STELE_CHECK(target.number >= job.min_version);
  STELE_CHECK(!Obstacle(load, demand));
  const UpdatePolicy& update = target.spec.update;
  const bool is_update = job.rollout == Job::Rollout::kInProgress && job.previous;
  // Nothing else shows that a new job without a port or a check works.
  const ContainerSpec& spec = target.spec.container;
  const bool is_unproven = !target.completed && spec.ports.empty() &&
                           spec.health == HealthCheck() && target.spec.domains.empty();
  const absl::Duration first_monitor =
      is_unproven ? update.monitor : std::min(update.monitor, kFirstMonitor);
  // A plan starts at most one instance in a slot, and the next plan has a higher revision.
  Assignment assignment = {
      .host = load.host->name,
      .id = absl::StrCat(job.name, "-", slot, "-", Base36(planning.state.revision)),
      .job = job.name,
      .slot = slot,
      .version = target.number,
      .container = target.spec.container,
      .monitor = is_update || replaces != nullptr ? update.monitor + update.delay : first_monitor,
      .ends_at = EndOfSlot(job, slot),
      .replaces = replaces == nullptr ? "" : replaces->assignment->id,
      .address = demand.needs_address && !load.host->subnet.empty()
                     ? planning.cluster.TakeAddress(load)
                     : "",
      .image = ImageOf(target, *load.host),
      .image_volumes = planning.data.ImageVolumesOf(data, slot, load.host->name),
      .tried = tried,
      .run_at = job.run_at,
      .sharers = target.sharers,
      .is_task = target.kind == JobKind::kTask,
      .may_finish_until = MayFinishUntil(job, planning.timing.now)};
  assignment.filled_volumes = planning.data.FilledVolumesOf(assignment);
  if (!assignment.address.empty()) assignment.routes = assignment.domains = target.spec.domains;
  if (replaces != nullptr) KeepPortOpen(*replaces, assignment);
  Placed placed = {&assignment, nullptr, &load};
  Occupy(&load, assignment, 1);
  SetStaying(placed, true);
  std::string description = absl::StrCat("starting ", assignment.id, " on ", assignment.host);
  if (replaces != nullptr) absl::StrAppend(&description, " to replace ", assignment.replaces);
  return {std::move(description), std::move(assignment)};
}

}  // namespace stele::fleet
