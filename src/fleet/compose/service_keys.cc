#include "src/fleet/compose/service_keys.h"

#include <algorithm>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_replace.h"
#include "src/fleet/compose/deploy_keys.h"
#include "src/fleet/compose/file_keys.h"
#include "src/fleet/compose/mount_keys.h"
#include "src/fleet/compose/network_keys.h"
#include "src/fleet/compose/option_keys.h"
#include "src/fleet/compose/shell_words.h"
#include "src/fleet/compose/variables.h"
#include "src/fleet/model/templates.h"
#include "src/fleet/model/text.h"
#include "src/fleet/model/validation.h"

namespace stele::fleet::compose {
namespace {

std::optional<Strings> ReadCommand(const Setting& setting) {
  if (setting.is_list()) {
    Strings words;
    setting.Read(words);
    return words;
  }
  const std::optional<std::string> line = setting.Text();
  const std::optional<ShellWords> split =
      line ? setting.Checked(SplitShellWords(*line)) : std::nullopt;
  if (!split) return std::nullopt;
  if (split->has_operator) {
    setting.Warn(
        "no shell runs this, so ; & | < > are plain arguments; for a shell, use sh -c '...'");
  }
  if (line->find("\xc2\xa0") != std::string::npos) {
    setting.Error("has a no-break space, which does not separate words; type a space, or a list");
  }
  return split->words;
}

void ReadProcess(Section& service, ContainerSpec& spec) {
  spec.entrypoint = ReadCommand(service["entrypoint"]);
  const std::optional<Strings> command = ReadCommand(service["command"]);
  spec.command = command.value_or(Strings());
  if (command && command->empty() && !spec.entrypoint) {
    service["command"].Warn(
        "is empty, so the image's command runs; set entrypoint to prevent that");
  }
  service["user"].Read(spec.user);
  service["working_dir"].Read(spec.working_dir);
  service["stop_grace_period"].Read(spec.stop_grace);
  service["stop_signal"].Read(spec.stop_signal);
  service["init"].Read(spec.init);
  service["read_only"].Read(spec.read_only);
  service["cap_add"].Read(spec.cap_add);
  service["cap_drop"].Read(spec.cap_drop);
  service["privileged"].Read(spec.privileged);
}

void ReadImage(Section& service, const Setting& whole, ContainerSpec& spec) {
  using Pull = ContainerSpec::Pull;
  service["image"].Read(spec.image);
  service["pull_policy"].Choose(spec.pull, {{"missing", Pull::kMissing},
                                            {"if_not_present", Pull::kMissing},
                                            {"build", Pull::kMissing},
                                            {"always", Pull::kAlways},
                                            {"never", Pull::kNever}});
  const bool has_build = service["build"].present();
  if (!spec.image.empty() || !whole.is_map()) return;
  if (!has_build) return whole.Error("needs `image` or `build`");
  spec.image = absl::StrCat(spec.project, "-", spec.service);
}

void ReadEnvFileItem(const Setting& item, StringMap& values, Report& report) {
  std::string path;
  bool required = true;
  EnvFormat format = EnvFormat::kCompose;
  if (item.is_map()) {
    Section keys(item);
    keys["path"].Read(path);
    keys["required"].Read(required);
    keys["format"].Choose(format, {{"raw", EnvFormat::kRaw}});
  } else {
    item.Read(path);
  }
  if (path.empty() || path == "-") return item.Error("needs the path of a file");
  path = (item.source().directory / path).string();
  const absl::StatusOr<std::string> text = ReadTextFile(path);
  if (text.ok()) {
    ParseEnvFile(*text, path, format, item.source().variables, values, report);
  } else if (required || !absl::IsNotFound(text.status())) {
    item.Error(absl::StrCat(Quoted(path), " ", text.status().message()));
  }
}

StringMap ReadEnvironment(Section& service, Report& report) {
  const StringMap& variables = service["environment"].source().variables;
  StringMap values;
  for (const Setting& item : service["env_file"].Items()) {
    ReadEnvFileItem(item, values, report);
  }
  for (const auto& [name, value] : service["environment"].Pairs()) {
    if (value) {
      values[name] = *value;
    } else if (name.contains('=')) {
      service["environment"].Error("a name has `=`; write NAME: VALUE, or a list of NAME=VALUE");
    } else if (variables.contains(name)) {
      values[name] = variables.at(name);
    } else {
      values.erase(name);
    }
  }
  return values;
}

void ReadHealthTest(const Setting& test, HealthCheck& check) {
  if (!test.present()) return;
  Strings words = test.is_list() ? Strings() : Strings{"CMD-SHELL"};
  test.Read(words);
  const std::string form = words.empty() ? "" : words[0];
  if (form == "NONE") {
    check.disabled = true;
  } else if (form == "CMD" && words.size() > 1) {
    check.command.assign(words.begin() + 1, words.end());
  } else if (form == "CMD-SHELL" && words.size() > 1) {
    check.command = {"/bin/sh", "-c", absl::StrJoin(words.begin() + 1, words.end(), " ")};
  } else {
    test.Error("must be a command line, [CMD, PROGRAM, ...], [CMD-SHELL, LINE] or [NONE]");
  }
}

HealthCheck ReadHealthCheck(const Setting& setting) {
  const HealthCheck defaults;
  HealthCheck check;
  Section keys(setting);
  keys["disable"].Read(check.disabled);
  ReadHealthTest(keys["test"], check);
  keys["interval"].Read(check.interval);
  keys["timeout"].Read(check.timeout);
  keys["start_period"].Read(check.start_period);
  keys["retries"].Read(check.retries);
  keys.Ignore({"start_interval"}, "the agent chooses how often it checks a starting instance");
  // As in Docker, 0 asks for the default.
  if (check.interval == absl::ZeroDuration()) check.interval = defaults.interval;
  if (check.timeout == absl::ZeroDuration()) check.timeout = defaults.timeout;
  if (check.retries == 0) check.retries = defaults.retries;
  return check.disabled ? HealthCheck{.disabled = true} : check;
}

Strings ReadJobNames(const Setting& setting) {
  Strings names;
  setting.Read(names);
  for (std::string& name : names) name = JobNameOf(name);
  return names;
}

// Without pipefail, `pg_dumpall | gzip` succeeds when the dump fails. Older versions of dash lack
// it.
Strings DumpCommand(const std::string& script) {
  constexpr char kWithPipefail[] =
      R"(for s in /bin/sh bash; do $s -o pipefail -c : 2>/dev/null && exec $s -o pipefail -c "$0"; )"
      R"(done; echo "no shell of the image notices a failure in a pipe; remove it" >&2; exit 1)";
  if (absl::StrReplaceAll(script, {{"||", ""}}).find('|') == std::string::npos) {
    return {"/bin/sh", "-c", script};
  }
  return {"/bin/sh", "-c", kWithPipefail, script};
}

BackupPolicy ReadBackup(const Setting& setting) {
  BackupPolicy policy;
  Section keys(setting);
  keys["schedule"].Read(policy.schedule);
  keys["keep"].Read(policy.keep);
  keys["dump"].Read(policy.dump);
  if (!policy.dump.empty() && !keys["dump"].is_list()) {
    policy.dump = DumpCommand(policy.dump.front());
  }
  policy.stop = policy.dump.empty();
  keys["stop"].Read(policy.stop);
  if (policy.stop && !policy.dump.empty()) {
    keys["stop"].Error("conflicts with dump, which runs in the container; keep one of the two");
  }
  return policy;
}

void ReadExtension(const Setting& setting, JobRequest& job) {
  ContainerSpec& spec = job.spec.container;
  Section keys(setting);
  keys["duration"].Read(job.duration);
  job.spec.placement.beside = ReadJobNames(keys["beside"]);
  job.spec.placement.not_beside = ReadJobNames(keys["not_beside"]);
  keys["exclusive"].Read(spec.exclusive);
  keys["disposable"].Read(spec.disposable);
  job.spec.domains = ReadDomains(keys["domains"], spec);
  keys["schedule"].Read(job.spec.schedule);
  if (!job.spec.schedule.empty() && spec.restart.condition == RestartPolicy::Condition::kAlways) {
    spec.restart.condition = RestartPolicy::Condition::kNever;
  }
  if (keys["backup"].present()) job.spec.backup = ReadBackup(keys["backup"]);
  keys["ready_timeout"].Read(spec.ready_timeout);
  keys["health_http"].Read(spec.health.http_path);
  if (!spec.health.http_path.empty() && (spec.health.disabled || !spec.health.command.empty())) {
    keys["health_http"].Error("conflicts with healthcheck's test or disable; keep one of the two");
  }
}

void ReportUnsupportedKeys(Section& service) {
  service.Ignore({"external_links"}, "services find each other on a network that both have");
  service.Ignore({"develop", "attach", "annotations"}, "it has no use in a fleet");
  service.Refuse(
      {"cpu_count", "cpu_percent", "cpu_period", "cpu_quota", "cpu_rt_period", "cpu_rt_runtime"},
      "limit CPU time with `cpus`");
  service.Refuse({"volumes_from"}, "name the volumes in both services");
  service.Refuse({"volume_driver"}, "give `driver` under the top-level key `volumes`");
  service.Refuse(
      {"blkio_config", "cgroup_parent", "credential_spec", "device_cgroup_rules", "isolation",
       "label_file", "mac_address", "mem_swappiness", "models", "oom_kill_disable", "post_start",
       "pre_stop", "provider", "storage_opt", "use_api_socket"},
      "remove it if the container works without it");
}

}  // namespace

std::string JobNameOf(const std::string& service) {
  std::string name = absl::AsciiStrToLower(service);
  std::ranges::replace(name, '.', '-');
  return name;
}

JobRequest ReadService(const Setting& service, const Project& project, Report& report) {
  JobRequest job;
  job.name = JobNameOf(service.node().key);
  if (job.name != service.node().key) {
    service.Warn(absl::StrCat("the job and its DNS name are ", Quoted(job.name)));
  }
  if (!service.present()) service.Error("is empty; indent `image` and its other keys below it");
  ContainerSpec& spec = job.spec.container;
  Section keys(service);
  spec.project = project.name;
  spec.service = job.name;
  for (const char* key : {"profiles", "extends", "depends_on", "links"}) {
    keys[key];
  }  // read elsewhere
  ReadImage(keys, service, spec);
  ReadProcess(keys, spec);
  spec.environment = ReadEnvironment(keys, report);
  for (const auto& [name, value] : keys["labels"].Pairs()) spec.labels[name] = value.value_or("");
  ReadEngineOptions(keys, spec.options);
  spec.has_templates =
      HasTemplates(spec.options.hostname) ||
      std::ranges::any_of(spec.environment, [](auto& each) { return HasTemplates(each.second); });
  ReadNetwork(keys, service.node().key, project, spec);
  ReadMounts(keys, project, spec);
  ReadSecretsAndConfigs(keys, project, spec);
  spec.health = ReadHealthCheck(keys["healthcheck"]);
  ReadDeployment(keys, job);
  ReadExtension(keys["x-stele"], job);
  ReportUnsupportedKeys(keys);
  return job;
}

void CheckService(const Setting& service, const JobRequest& job) {
  const absl::Status valid = job.spec.container.image.empty() ? absl::OkStatus() : Validate(job);
  if (!valid.ok()) service.Error(std::string(valid.message()));
}

}  // namespace stele::fleet::compose
