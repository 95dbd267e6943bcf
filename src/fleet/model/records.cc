#include "src/fleet/model/records.h"

#include "src/base/status_macros.h"
#include "src/fleet/model/data.h"
#include "src/fleet/model/json_record.h"
#include "src/fleet/model/validation.h"

namespace stele::fleet {

struct SchedulerName {
  std::string host;
};

Strings NamesOf(Mount::Type /*unused*/) { return {"bind", "volume", "tmpfs"}; }
Strings NamesOf(RestartPolicy::Condition /*unused*/) { return {"always", "on-failure", "never"}; }
Strings NamesOf(ContainerSpec::Pull /*unused*/) { return {"missing", "always", "never"}; }
Strings NamesOf(UpdatePolicy::Order /*unused*/) { return {"auto", "start-first", "stop-first"}; }
Strings NamesOf(UpdatePolicy::OnFailure /*unused*/) { return {"rollback", "pause", "continue"}; }
Strings NamesOf(Dependency::Condition /*unused*/) { return {"started", "healthy", "completed"}; }
Strings NamesOf(JobKind /*unused*/) { return {"service", "undecided", "task"}; }
Strings NamesOf(Job::Rollout /*unused*/) {
  return {"in-progress", "complete", "paused", "rolled-back"};
}
Strings NamesOf(InstanceStatus::State /*unused*/) {
  return {"waiting", "starting", "ready", "unhealthy", "backoff",
          "exited",  "stopping", "ended", "stopped"};
}

template <typename Visitor>
void Fields(Visitor& field, Port& port) {
  field("container", port.container);
  field("host", port.host);
  field("protocol", port.protocol);
  field("address", port.address);
  field("local", port.local);
  field("unpublished", port.unpublished);
}

template <typename Visitor>
void Fields(Visitor& field, File& file) {
  field("path", file.path);
  field("data", file.data);
  field("mode", file.mode);
  field("uid", file.uid);
  field("gid", file.gid);
  field("key_id", file.key_id);
}

template <typename Visitor>
void Fields(Visitor& field, FileSet& set) {
  field("target", set.target);
  field("files", set.files);
  field("directories", set.directories);
}

template <typename Visitor>
void Fields(Visitor& field, Attachment& attachment) {
  field("network", attachment.network);
  field("names", attachment.names);
  field("internal", attachment.internal);
}

template <typename Visitor>
void Fields(Visitor& field, Ulimit& limit) {
  field("name", limit.name);
  field("soft", limit.soft);
  field("hard", limit.hard);
}

template <typename Visitor>
void Fields(Visitor& field, EngineOptions& options) {
  field("hostname", options.hostname);
  field("domainname", options.domainname);
  field("ulimits", options.ulimits);
  field("shm_bytes", options.shm_bytes);
  field("security", options.security);
  field("sysctls", options.sysctls);
  field("dns", options.dns);
  field("dns_search", options.dns_search);
  field("dns_options", options.dns_options);
  field("extra_hosts", options.extra_hosts);
  field("groups", options.groups);
  field("devices", options.devices);
  field("log_driver", options.log_driver);
  field("log_options", options.log_options);
  field("platform", options.platform);
  field("runtime", options.runtime);
  field("namespaces", options.namespaces);
  field("cpu_shares", options.cpu_shares);
  field("cpuset", options.cpuset);
  field("swap_bytes", options.swap_bytes);
  field("oom_score", options.oom_score);
  field("gpus", options.gpus);
  field("tty", options.tty);
  field("stdin_open", options.stdin_open);
}

// For the two records whose numbers may be negative.
template <typename Record>
std::string FromJsonWithSigns(const Json& json, Record& record) {
  if (!json.is_object()) return ": must be an object";
  std::string problem;
  auto read = [&]<typename Field>(const char* name, Field& field) {
    const auto found = json.find(name);
    if (!problem.empty() || found == json.end() || found->is_null()) return;
    if constexpr (std::is_same_v<Field, int64_t>) {
      if (found->type() == Json::value_t::number_integer) {
        return void(field = found->get<int64_t>());
      }
    }
    problem = FromJson(*found, field);
    if (!problem.empty()) problem = std::string(".") + name + problem;
  };
  Fields(read, record);
  return problem;
}

std::string FromJson(const Json& json, Ulimit& limit) { return FromJsonWithSigns(json, limit); }
std::string FromJson(const Json& json, EngineOptions& options) {
  return FromJsonWithSigns(json, options);
}

template <typename Visitor>
void Fields(Visitor& field, Mount& mount) {
  field("type", mount.type);
  field("source", mount.source);
  field("target", mount.target);
  field("read_only", mount.read_only);
  field("volume", mount.volume);
  field("shared", mount.shared);
  field("external", mount.external);
  field("driver", mount.driver);
  field("driver_options", mount.driver_options);
  field("options", mount.options);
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
  field("project", spec.project);
  field("service", spec.service);
  field("networks", spec.networks);
  field("network_of", spec.network_of);
  field("files", spec.files);
  field("options", spec.options);
  field("has_templates", spec.has_templates);
  field("disposable", spec.disposable);
  field("image_id", spec.image_id);
  field("image_arch", spec.image_arch);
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
void Fields(Visitor& field, Dependency& dependency) {
  field("job", dependency.job);
  field("condition", dependency.condition);
}

template <typename Visitor>
void Fields(Visitor& field, Domain& domain) {
  field("name", domain.name);
  field("port", domain.port);
  field("tls_port", domain.tls_port);
  field("https", domain.https);
}

template <typename Visitor>
void Fields(Visitor& field, BackupPolicy& policy) {
  field("schedule", policy.schedule);
  field("keep", policy.keep);
  field("stop", policy.stop);
  field("dump", policy.dump);
}

template <typename Visitor>
void Fields(Visitor& field, JobSpec& spec) {
  field("container", spec.container);
  field("placement", spec.placement);
  field("update", spec.update);
  field("after", spec.after);
  field("domains", spec.domains);
  field("schedule", spec.schedule);
  field("backup", spec.backup);
}

template <typename Visitor>
void Fields(Visitor& field, JobVersion& version) {
  field("number", version.number);
  field("spec", version.spec);
  field("completed", version.completed);
  field("images", version.images);
  field("sharers", version.sharers);
  field("kind", version.kind);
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
  field("earlier", job.earlier);
  field("last_version", job.last_version);
  field("count", job.count);
  field("global", job.global);
  field("temporary", job.temporary);
  field("duration", job.duration);
  field("ends_at", job.ends_at);
  field("rollout", job.rollout);
  field("reason", job.reason);
  field("failed_instance", job.failed_instance);
  field("failed_host", job.failed_host);
  field("run_at", job.run_at);
  field("next_run", job.next_run);
  field("min_version", job.min_version);
  field("ended", job.ended);
}

template <typename Visitor>
void Fields(Visitor& field, Allowances& allows) {
  field("privileged", allows.privileged);
  field("host_network", allows.host_network);
  field("mounts", allows.mounts);
  field("volumes", allows.volumes);
}

template <typename Visitor>
void Fields(Visitor& field, NetworkFault& found) {
  field("kind", found.kind);
  field("detail", found.detail);
  field("peer", found.peer);
  field("peer_probe", found.peer_probe);
  field("job", found.job);
}

template <typename Visitor>
void Fields(Visitor& field, NetworkReport& report) {
  field("tests", report.tests);
  field("tested", report.is_tested);
  field("request", report.request);
  field("probe", report.probe);
  field("tunnel_port", report.tunnel_port);
  field("firewalls", report.firewalls);
  field("faults", report.faults);
  field("tls_revision", report.tls_revision);
  field("tls_records", report.tls_records);
  field("has_lego", report.has_lego);
}

template <typename Visitor>
void Fields(Visitor& field, LaterRun& run) {
  field("job", run.job);
  field("container", run.container);
  field("image", run.image);
  field("run_at", run.run_at);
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
  field("reads_format", host.reads_format);
  field("network", host.network);
  field("subnet", host.subnet);
  field("network_problem", host.network_problem);
  field("key_id", host.key_id);
  field("certificate_id", host.certificate_id);
  field("dispute", host.dispute);
  field("compose_volumes", host.compose_volumes);
  field("makes_backups", host.makes_backups);
  field("images", host.images);
  field("release", host.release);
  field("untested", host.untested);
  field("image_problem", host.image_problem);
  field("runs_releases", host.runs_releases);
  field("restored_at", host.restored_at);
  field("later_runs", host.later_runs);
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
  field("address", assignment.address);
  field("image", assignment.image);
  field("image_volumes", assignment.image_volumes);
  field("tried", assignment.tried);
  field("run_at", assignment.run_at);
  field("filled_volumes", assignment.filled_volumes);
  field("sharers", assignment.sharers);
  field("domains", assignment.domains);
  field("routes", assignment.routes);
  field("required_port", assignment.required_port);
  field("is_task", assignment.is_task);
  field("may_finish_until", assignment.may_finish_until);
}

template <typename Visitor>
void Fields(Visitor& field, InstanceStatus& status) {
  field("state", status.state);
  field("stable", status.stable);
  field("failures", status.failures);
  field("restarts", status.restarts);
  field("ports", status.ports);
  field("message", status.message);
  field("image", status.image);
  field("image_volumes", status.image_volumes);
  field("has_run", status.has_run);
  field("cannot_start", status.cannot_start);
  field("needs_operator", status.needs_operator);
  field("open_ports", status.open_ports);
  field("closed_ports", status.closed_ports);
  field("crashes", status.crashes);
}

template <typename Visitor>
void Fields(Visitor& field, Volume& volume) {
  field("project", volume.project);
  field("source", volume.source);
  field("path", volume.path);
  field("target", volume.target);
  field("users", volume.users);
  field("released", volume.released);
  field("remove", volume.remove);
  field("problem", volume.problem);
  field("filled", volume.filled);
  field("generation", volume.generation);
  field("origin", volume.origin);
  field("content", volume.content);
  field("pending", volume.pending);
  field("moved_to", volume.moved_to);
  field("bytes", volume.bytes);
  field("backup", volume.backup);
  field("backup_job", volume.backup_job);
  field("backup_due", volume.backup_due);
  field("backup_at", volume.backup_at);
  field("backup_problem", volume.backup_problem);
  field("repository_problem", volume.repository_problem);
  field("cause", volume.cause);
  field("changed_at", volume.changed_at);
  field("replaced_revision", volume.replaced_revision);
  field("source_digest", volume.source_digest);
}

template <typename Visitor>
void Fields(Visitor& field, NetworkJob& job) {
  field("number", job.number);
  field("project", job.project);
  field("networks", job.networks);
  field("domains", job.domains);
}

template <typename Visitor>
void Fields(Visitor& field, Endpoint& endpoint) {
  field("job", endpoint.job);
  field("host", endpoint.host);
  field("address", endpoint.address);
  field("networks", endpoint.networks);
  field("ports", endpoint.ports);
  field("routes", endpoint.routes);
}

template <typename Visitor>
void Fields(Visitor& field, SchedulerName& name) {
  field("host", name.host);
}

namespace {

template <typename Record>
absl::StatusOr<Record> Validated(absl::StatusOr<Record> record) {
  if (!record.ok()) return record;
  STELE_TRY(Validate(*record));
  return record;
}

int64_t ContainerFormat(const ContainerSpec& spec) {
  if (!spec.image_id.empty()) return 3;
  const bool has_plain_mounts = std::ranges::all_of(spec.mounts, [](const Mount& mount) {
    return !IsAnonymous(mount) &&
           mount == Mount{mount.type, mount.source, mount.target, mount.read_only};
  });
  const bool is_plain = has_plain_mounts && spec.project.empty() && spec.networks.empty() &&
                        spec.network_of.empty() && spec.files.empty() &&
                        spec.options == EngineOptions() && !spec.has_templates && !spec.disposable;
  return is_plain ? 1 : 2;
}

}  // namespace

int64_t FormatOf(const JobSpec& spec) {
  if (spec.backup) return 3;
  const bool is_plain = spec.after.empty() && spec.domains.empty() && spec.schedule.empty();
  return std::max<int64_t>(ContainerFormat(spec.container), is_plain ? 1 : 2);
}

std::string Encode(const Job& job) {
  return EncodeRecord(
      job, std::max(FormatOf(job.current.spec), job.previous ? FormatOf(job.previous->spec) : 1));
}
std::string Encode(const Host& host) { return EncodeRecord(host); }
std::string Encode(const Drain& drain) { return EncodeRecord(drain); }
std::string Encode(const Assignment& assignment) {
  return EncodeRecord(assignment, ContainerFormat(assignment.container));
}
std::string Encode(const Volume& volume) { return EncodeRecord(volume); }
std::string Encode(const NetworkJob& job) { return EncodeRecord(job); }
std::string Encode(const Endpoint& endpoint) { return EncodeRecord(endpoint); }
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

absl::StatusOr<Volume> DecodeVolume(const std::string& host, const std::string& name,
                                    std::string_view text) {
  absl::StatusOr<Volume> volume = DecodeRecord<Volume>(text);
  if (volume.ok()) {
    volume->host = host;
    volume->name = name;
  }
  return volume;
}

absl::StatusOr<NetworkJob> DecodeNetworkJob(const std::string& name, std::string_view text) {
  absl::StatusOr<NetworkJob> job = DecodeRecord<NetworkJob>(text);
  if (job.ok()) job->name = name;
  return Validated(std::move(job));
}

absl::StatusOr<Endpoint> DecodeEndpoint(const std::string& id, std::string_view text) {
  absl::StatusOr<Endpoint> endpoint = DecodeRecord<Endpoint>(text);
  if (endpoint.ok()) endpoint->id = id;
  return Validated(std::move(endpoint));
}

std::string EncodeSchedulerName(const std::string& host) {
  return EncodeRecord(SchedulerName{host});
}

absl::StatusOr<std::string> DecodeSchedulerName(std::string_view text) {
  STELE_TRY_ASSIGN(const SchedulerName name, DecodeRecord<SchedulerName>(text));
  return name.host;
}

std::string Encode(const HealthCheck& check) { return EncodeRecord(check); }

absl::StatusOr<HealthCheck> DecodeHealthCheck(std::string_view text) {
  return DecodeRecord<HealthCheck>(text);
}

Json SpecJson(const JobSpec& spec) { return ToJson(spec); }

std::string Fingerprint(ContainerSpec spec) {
  spec.generation = 0;
  return Sha256Hex(EncodeRecord(spec));
}

std::string NameOf(InstanceStatus::State state) { return ToJson(state); }
std::string NameOf(Job::Rollout rollout) { return ToJson(rollout); }
std::string NameOf(Dependency::Condition condition) { return ToJson(condition); }

}  // namespace stele::fleet
