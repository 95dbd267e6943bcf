#include "src/fleet/model/deployment.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "src/fleet/model/records.h"
#include "src/fleet/model/validation.h"

namespace stele::fleet {
namespace {

// The digests that a new version starts with. One that keeps the containers keeps their images. A
// project's changed service keeps those of its last good version, because a tag may stand for
// another image on each host. A restart or the pull policy `always` looks the tag up again.
// `job.current` is the version to be replaced, and `job.previous` the one to return to.
StringMap KeptImages(const Job& job, const ContainerSpec& spec) {
  const ContainerSpec& replaced = job.current.spec.container;
  if (spec == replaced) return job.current.images;
  const ContainerSpec& good = job.previous->spec.container;
  const bool keeps = spec.generation == replaced.generation && job.previous->completed &&
                     !spec.project.empty() && spec.image == good.image &&
                     spec.image_id == good.image_id && spec.pull != ContainerSpec::Pull::kAlways;
  return keeps ? job.previous->images : StringMap();
}

void StartRollout(Job& job, JobSpec spec) {
  // The last version that worked stays the one to return to.
  if (job.current.completed || !job.previous || !job.previous->completed) {
    job.earlier = std::exchange(job.previous, job.current);
  }
  job.last_version = std::max(job.last_version, job.current.number) + 1;
  StringMap images = KeptImages(job, spec.container);
  job.current = {job.last_version,  std::move(spec),     false,
                 std::move(images), job.current.sharers, job.current.kind};
  job.rollout = Job::Rollout::kInProgress;
  job.reason.clear();
  job.failed_instance.clear();
  job.failed_host.clear();
  constexpr size_t kMaxRecordBytes = 1 << 20;
  if (job.earlier && (!job.earlier->completed || Encode(job).size() > kMaxRecordBytes)) {
    job.earlier.reset();
  }
}

// Fails if that version does not suit the job's present count.
bool RestoreEarlier(Job& job) {
  Job restored = job;
  restored.previous = std::exchange(restored.earlier, std::nullopt);
  if (!restored.previous || !Validate(restored).ok()) return false;
  job = std::move(restored);
  return true;
}

void ForgetRestart(Job& job) {
  if (job.previous && IsSameSpec(job.current.spec, job.previous->spec) &&
      std::ranges::includes(job.previous->images, job.current.images)) {
    RestoreEarlier(job);
  }
  job.earlier.reset();
}

void SwapVersions(Job& job, std::string reason) {
  std::swap(job.current, *job.previous);
  job.rollout = Job::Rollout::kRolledBack;
  job.reason = std::move(reason);
  job.failed_instance.clear();
  job.failed_host.clear();
}

// Release 0.3.0 sent no directories, and they alone are no reason to replace its instances.
void LeaveOutNewDirectories(const JobVersion& before, ContainerSpec& spec) {
  if (before.sharers) return;
  ContainerSpec plain = spec;
  for (FileSet& set : plain.files) set.directories.clear();
  if (plain == before.spec.container) spec = std::move(plain);
}

// A job that has run as a service stays one, so an update that exits at once has failed.
JobKind KindAfter(const JobVersion& before, const JobRequest& request) {
  const ContainerSpec& old = before.spec.container;
  const ContainerSpec& spec = request.spec.container;
  if (!request.kind) return old.restart == spec.restart ? before.kind : JobKind::kService;
  if (old == spec && (before.kind == JobKind::kService || request.kind != JobKind::kService)) {
    return before.kind;
  }
  if (request.kind != JobKind::kUndecided) return *request.kind;
  if (before.kind == JobKind::kTask) return before.kind;
  const bool stops_restarting =
      old.restart != spec.restart && spec.restart.condition != RestartPolicy::Condition::kAlways;
  return before.completed && !stops_restarting ? JobKind::kService : JobKind::kUndecided;
}

}  // namespace

Job Deploy(const std::optional<Job>& existing, const JobRequest& request, absl::Time now) {
  Job job = existing.value_or(Job{.name = request.name, .current = {1, request.spec}});
  JobSpec spec = request.spec;
  spec.container.generation = job.current.spec.container.generation;
  if (spec.schedule != job.current.spec.schedule) job.next_run = absl::InfiniteFuture();
  if (spec.schedule.empty()) job.run_at = absl::InfinitePast();
  LeaveOutNewDirectories(job.current, spec.container);
  const bool has_new_container = !existing || spec.container != job.current.spec.container;
  const JobKind kind =
      existing ? KindAfter(job.current, {.name = job.name, .spec = spec, .kind = request.kind})
               : request.kind.value_or(JobKind::kService);
  if (spec != job.current.spec) StartRollout(job, std::move(spec));
  job.current.kind = kind;
  if (request.sharers && (has_new_container || job.current.sharers)) {
    job.current.sharers = request.sharers;
  }
  if (job.rollout == Job::Rollout::kPaused) job = Restart(std::move(job));
  if (request.count && *request.count != job.count) {
    job.count = *request.count;
    job.temporary.reset();
  }
  job.global = request.global;
  if (request.duration != job.duration || now >= job.ends_at) {
    job.ended.clear();
    job.duration = request.duration;
    job.ends_at = request.duration ? now + *request.duration : absl::InfiniteFuture();
  }
  return job;
}

JobRequest InProjectOf(const Job& existing, JobRequest request) {
  const ContainerSpec& old = existing.current.spec.container;
  ContainerSpec& spec = request.spec.container;
  spec.project = old.project;
  spec.service = old.service;
  if (!spec.host_network && spec.networks.empty() && !old.project.empty()) {
    spec.networks = old.networks;
  }
  if (!old.project.empty()) {
    if (!spec.networks.empty()) request.spec.domains = existing.current.spec.domains;
    request.spec.backup = existing.current.spec.backup;
  }
  for (Mount& mount : spec.mounts) {
    for (const Mount& known : old.mounts) {
      if (known.type != Mount::Type::kVolume || known.type != mount.type ||
          known.source != mount.source) {
        continue;
      }
      const Mount asked = std::exchange(mount, known);
      mount.target = asked.target;
      mount.read_only = asked.read_only;
    }
  }
  return request;
}

JobRequest OnDefaultNetwork(JobRequest request) {
  ContainerSpec& spec = request.spec.container;
  if (spec.host_network || !spec.networks.empty()) return request;
  spec.networks = {{kDefaultNetwork, {request.name}}};
  for (Port& port : spec.ports) port.local = IsIngressPort(port);
  return request;
}

Job RunNow(Job job, absl::Time now) {
  job.run_at = now;
  return job;
}

absl::StatusOr<Job> Scale(Job job, int64_t count, std::optional<absl::Duration> duration,
                          absl::Time now) {
  if (job.global) {
    return absl::FailedPreconditionError(
        absl::StrCat(job.name, " is global: it has one instance on every eligible host"));
  }
  if (now >= job.ends_at) {
    return absl::FailedPreconditionError(
        absl::StrCat(job.name, " has ended; start it again with `run` or `apply`"));
  }
  job.temporary.reset();
  if (duration) {
    job.temporary = TemporaryCount{count, now + *duration};
  } else {
    job.count = count;
  }
  return job;
}

Job Restart(Job job) {
  JobSpec spec = job.current.spec;
  ++spec.container.generation;
  StartRollout(job, std::move(spec));
  return job;
}

Job Completed(Job job) {
  job.rollout = Job::Rollout::kComplete;
  job.current.completed = true;
  ForgetRestart(job);
  return job;
}

Job Reverted(Job job, std::string reason) {
  SwapVersions(job, std::move(reason));
  if (!RestoreEarlier(job)) {
    job.previous.reset();
    job.earlier.reset();
  }
  return job;
}

absl::StatusOr<Job> RollBack(Job job, std::string reason) {
  if (!job.previous) {
    return absl::FailedPreconditionError(absl::StrCat(job.name, " has no previous version"));
  }
  ForgetRestart(job);
  SwapVersions(job, std::move(reason));
  job.min_version = std::min(job.min_version, job.current.number);
  return job;
}

}  // namespace stele::fleet
