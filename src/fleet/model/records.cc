#include "src/fleet/model/records.h"

#include "src/fleet/model/json_record.h"
#include "src/fleet/model/validation.h"

namespace stele::fleet {

struct SchedulerName {
  std::string host;
};

Words NamesOf(Mount::Type /*unused*/) { return {"bind", "volume", "tmpfs"}; }
Words NamesOf(RestartPolicy::Condition /*unused*/) { return {"always", "on-failure", "never"}; }
Words NamesOf(ContainerSpec::Pull /*unused*/) { return {"missing", "always", "never"}; }
Words NamesOf(UpdatePolicy::Order /*unused*/) { return {"auto", "start-first", "stop-first"}; }
Words NamesOf(UpdatePolicy::OnFailure /*unused*/) { return {"rollback", "pause", "continue"}; }
Words NamesOf(Job::Rollout /*unused*/) {
  return {"in-progress", "complete", "paused", "rolled-back"};
}
Words NamesOf(InstanceStatus::State /*unused*/) {
  return {"waiting", "starting", "ready", "unhealthy", "backoff",
          "exited",  "stopping", "ended", "stopped"};
}

template <typename Visitor>
void Fields(Visitor& field, Port& port) {
  field("container", port.container);
  field("host", port.host);
  field("protocol", port.protocol);
  field("address", port.address);
}

template <typename Visitor>
void Fields(Visitor& field, Mount& mount) {
  field("type", mount.type);
  field("source", mount.source);
  field("target", mount.target);
  field("read_only", mount.read_only);
}

template <typename Visitor>
void Fields(Visitor& field, HealthCheck& check) {
  field("command", check.command);
  field("http_path", check.http_path);
  field("disabled", check.disabled);
  field("interval", check.interval);
  field("timeout", check.timeout);
  field("start_period", check.start_period);
  field("retries", check.retries);
}

template <typename Visitor>
void Fields(Visitor& field, RestartPolicy& policy) {
  field("condition", policy.condition);
  field("delay", policy.delay);
  field("max_attempts", policy.max_attempts);
}

template <typename Visitor>
void Fields(Visitor& field, Resources& resources) {
  field("memory_bytes", resources.memory_bytes);
  field("cpu_millis", resources.cpu_millis);
}

template <typename Visitor>
void Fields(Visitor& field, ContainerSpec& spec) {
  field("image", spec.image);
  field("pull", spec.pull);
  field("entrypoint", spec.entrypoint);
  field("command", spec.command);
  field("environment", spec.environment);
  field("labels", spec.labels);
  field("user", spec.user);
  field("working_dir", spec.working_dir);
  field("ports", spec.ports);
  field("mounts", spec.mounts);
  field("limits", spec.limits);
  field("reservations", spec.reservations);
  field("pids_limit", spec.pids_limit);
  field("health", spec.health);
  field("restart", spec.restart);
  field("ready_timeout", spec.ready_timeout);
  field("stop_grace", spec.stop_grace);
  field("stop_signal", spec.stop_signal);
  field("init", spec.init);
  field("read_only", spec.read_only);
  field("cap_drop", spec.cap_drop);
  field("cap_add", spec.cap_add);
  field("privileged", spec.privileged);
  field("host_network", spec.host_network);
  field("exclusive", spec.exclusive);
  field("generation", spec.generation);
}

template <typename Visitor>
void Fields(Visitor& field, Constraint& constraint) {
  field("attribute", constraint.attribute);
  field("value", constraint.value);
  field("negated", constraint.negated);
}

template <typename Visitor>
void Fields(Visitor& field, Placement& placement) {
  field("constraints", placement.constraints);
  field("spread_by", placement.spread_by);
  field("beside", placement.beside);
  field("not_beside", placement.not_beside);
  field("max_per_host", placement.max_per_host);
}

template <typename Visitor>
void Fields(Visitor& field, UpdatePolicy& policy) {
  field("parallelism", policy.parallelism);
  field("order", policy.order);
  field("on_failure", policy.on_failure);
  field("monitor", policy.monitor);
  field("delay", policy.delay);
  field("max_failure_percent", policy.max_failure_percent);
}

template <typename Visitor>
void Fields(Visitor& field, JobSpec& spec) {
  field("container", spec.container);
  field("placement", spec.placement);
  field("update", spec.update);
}

template <typename Visitor>
void Fields(Visitor& field, JobVersion& version) {
  field("number", version.number);
  field("spec", version.spec);
  field("completed", version.completed);
}

template <typename Visitor>
void Fields(Visitor& field, TemporaryCount& temporary) {
  field("count", temporary.count);
  field("until", temporary.until);
}

template <typename Visitor>
void Fields(Visitor& field, Job& job) {
  field("current", job.current);
  field("previous", job.previous);
  field("last_version", job.last_version);
  field("count", job.count);
  field("global", job.global);
  field("temporary", job.temporary);
  field("duration", job.duration);
  field("ends_at", job.ends_at);
  field("rollout", job.rollout);
  field("reason", job.reason);
}

template <typename Visitor>
void Fields(Visitor& field, Allowances& allows) {
  field("privileged", allows.privileged);
  field("host_network", allows.host_network);
  field("mounts", allows.mounts);
}

template <typename Visitor>
void Fields(Visitor& field, Host& host) {
  field("address", host.address);
  field("url", host.url);
  field("labels", host.labels);
  field("os", host.os);
  field("arch", host.arch);
  field("capacity", host.capacity);
  field("allows", host.allows);
  field("since", host.since);
  field("problem", host.problem);
}

template <typename Visitor>
void Fields(Visitor& field, Drain& drain) {
  field("reason", drain.reason);
  field("force", drain.force);
}

template <typename Visitor>
void Fields(Visitor& field, Assignment& assignment) {
  field("job", assignment.job);
  field("slot", assignment.slot);
  field("version", assignment.version);
  field("container", assignment.container);
  field("monitor", assignment.monitor);
  field("ends_at", assignment.ends_at);
  field("replaces", assignment.replaces);
  field("finished", assignment.finished);
  field("stop", assignment.stop);
}

template <typename Visitor>
void Fields(Visitor& field, InstanceStatus& status) {
  field("state", status.state);
  field("stable", status.stable);
  field("failures", status.failures);
  field("restarts", status.restarts);
  field("ports", status.ports);
  field("message", status.message);
}

template <typename Visitor>
void Fields(Visitor& field, SchedulerName& name) {
  field("host", name.host);
}

namespace {

template <typename Record>
absl::StatusOr<Record> Validated(absl::StatusOr<Record> record) {
  if (!record.ok()) return record;
  if (absl::Status valid = Validate(*record); !valid.ok()) return valid;
  return record;
}

}  // namespace

std::string Encode(const Job& job) { return EncodeRecord(job); }
std::string Encode(const Host& host) { return EncodeRecord(host); }
std::string Encode(const Drain& drain) { return EncodeRecord(drain); }
std::string Encode(const Assignment& assignment) { return EncodeRecord(assignment); }
std::string Encode(const InstanceStatus& status) { return EncodeRecord(status); }

absl::StatusOr<Job> DecodeJob(const std::string& name, std::string_view text) {
  absl::StatusOr<Job> job = DecodeRecord<Job>(text);
  if (job.ok()) job->name = name;
  return Validated(std::move(job));
}

absl::StatusOr<Host> DecodeHost(const std::string& name, std::string_view text) {
  absl::StatusOr<Host> host = DecodeRecord<Host>(text);
  if (host.ok()) host->name = name;
  return Validated(std::move(host));
}

absl::StatusOr<Drain> DecodeDrain(std::string_view text) { return DecodeRecord<Drain>(text); }

absl::StatusOr<Assignment> DecodeAssignment(const std::string& host, const std::string& id,
                                            std::string_view text) {
  absl::StatusOr<Assignment> assignment = DecodeRecord<Assignment>(text);
  if (assignment.ok()) {
    assignment->host = host;
    assignment->id = id;
  }
  return Validated(std::move(assignment));
}

absl::StatusOr<InstanceStatus> DecodeStatus(std::string_view text) {
  return DecodeRecord<InstanceStatus>(text);
}

std::string EncodeSchedulerName(const std::string& host) {
  return EncodeRecord(SchedulerName{host});
}

absl::StatusOr<std::string> DecodeSchedulerName(std::string_view text) {
  const absl::StatusOr<SchedulerName> name = DecodeRecord<SchedulerName>(text);
  if (!name.ok()) return name.status();
  return name->host;
}

Json SpecJson(const JobSpec& spec) { return ToJson(spec); }

std::string NameOf(InstanceStatus::State state) { return ToJson(state); }
std::string NameOf(Job::Rollout rollout) { return ToJson(rollout); }

}  // namespace stele::fleet
