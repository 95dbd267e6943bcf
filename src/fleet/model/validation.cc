#include "src/fleet/model/validation.h"

#include <algorithm>
#include <filesystem>
#include <set>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "src/fleet/model/cron.h"
#include "src/fleet/model/data.h"
#include "src/fleet/model/image.h"
#include "src/fleet/model/text.h"

namespace stele::fleet {
namespace {

constexpr size_t kMaxLabel = 63;
constexpr size_t kMaxName = 253;
constexpr size_t kMaxSpecBytes = 128 << 10;
// Each assignment holds a copy of the specification.
constexpr size_t kMaxJobBytes = 256 << 20;
constexpr int64_t kMaxPort = 65535;
constexpr int64_t kMinMemoryLimit = 6 << 20;  // Docker's
constexpr int64_t kMinCpuLimit = 10;          // the kernel's
// Far above any host, and low enough for sums.
constexpr Resources kMaxResources = {int64_t{1} << 46, 100'000'000};
constexpr absl::Duration kMinCheckInterval = absl::Milliseconds(100);

// Keeps the first broken rule.
class Rules {
 public:
  template <typename... Parts>
  void Require(bool holds, const Parts&... message) {
    if (!holds) Add(absl::InvalidArgumentError(absl::StrCat(message...)));
  }
  void Add(const absl::Status& status) { status_.Update(status); }

  void Text(const char* field, const std::string& text) {
    bytes_ += text.size() + 4;
    Require(IsUtf8(text) && text.find('\0') == std::string::npos, field,
            " must be UTF-8 text without NUL bytes");
  }
  void Text(const char* field, const Strings& words) {
    for (const std::string& word : words) Text(field, word);
  }

  void Text(const char* field, const StringMap& map) {
    for (const auto& [name, value] : map) Text(field, Strings{name, value});
  }

  size_t bytes() const { return bytes_; }
  const absl::Status& status() const { return status_; }

 private:
  absl::Status status_;
  size_t bytes_ = 0;
};

// podman reads `dir:/path` and its like from the host's files.
bool IsImageReference(const std::string& image) {
  for (const char* transport : {"dir:", "oci:", "oci-archive:", "docker-archive:", "docker-daemon:",
                                "containers-storage:", "tarball:", "ostree:", "sif:"}) {
    if (image.starts_with(transport)) return false;
  }
  return IsName(image, "._-/:@", 2 * kMaxName) && image.find(":/") == std::string::npos &&
         image.find("..") == std::string::npos;
}

// Colons and commas separate the options of a mount.
bool IsMountPath(const std::string& path) {
  return path.starts_with('/') && path.find_first_of(":,") == std::string::npos &&
         std::filesystem::path(path).lexically_normal().string() == path;
}

bool IsAttribute(const std::string& name) {
  return name == "host" || name == "os" || name == "arch" || name.starts_with("label.");
}

void CheckTexts(const ContainerSpec& spec, Rules& rules) {
  rules.Require(IsImageReference(spec.image), "image ", Quoted(spec.image),
                " is not a reference such as docker.io/library/nginx:1.27");
  rules.Require(
      spec.image_id.empty() || (IsDigest(spec.image_id) && IsName(spec.image_arch, "", 20)),
      "image_id must be 64 hexadecimal digits, and needs image_arch");
  rules.Text("entrypoint", spec.entrypoint.value_or(Strings()));
  rules.Text("command", spec.command);
  rules.Text("health check", spec.health.command);
  rules.Text("health check", spec.health.http_path);
  rules.Text("user", spec.user);
  rules.Text("working directory", spec.working_dir);
  rules.Text("stop signal", spec.stop_signal);
  rules.Text("capability", spec.cap_add);
  rules.Text("capability", spec.cap_drop);
  for (const auto& [name, value] : spec.environment) {
    rules.Text("environment", Strings{name, value});
    rules.Require(!name.empty() && name.find('=') == std::string::npos, "environment variable ",
                  Quoted(name.substr(0, name.find('='))), " needs a name without `=`");
  }
  for (const auto& [name, value] : spec.labels) {
    rules.Text("label", Strings{name, value});
    rules.Require(!name.empty() && !name.starts_with("stele."), "label ", Quoted(name),
                  " needs a name that does not start with `stele.`");
  }
}

void CheckPorts(const std::vector<Port>& ports, Rules& rules) {
  std::set<std::string> published;
  for (const Port& port : ports) {
    rules.Text("protocol", port.protocol);
    rules.Require(port.container >= 1 && port.container <= kMaxPort && port.host >= 0 &&
                      port.host <= kMaxPort,
                  "a port must be between 1 and 65535");
    rules.Require(port.protocol == "tcp" || port.protocol == "udp", "protocol ",
                  Quoted(port.protocol), " must be tcp or udp");
    rules.Require(port.address.empty() || IsIpAddress(port.address), "the address of a port, ",
                  Quoted(port.address), ", must be an IP address");
    const std::string name = absl::StrCat(port.address, ":", port.host, "/", port.protocol);
    rules.Require(port.host == 0 || published.insert(name).second, "host port ", port.host,
                  " is given twice");
  }
}

void CheckNetworks(const std::vector<Attachment>& networks, Rules& rules) {
  constexpr char kNameRule[] = " must have 1 to 253 letters, digits, `.`, `-` or `_`";
  for (const Attachment& each : networks) {
    rules.Text("network", each.names);
    rules.Require(IsName(each.network, "._-", kMaxName), "network ", Quoted(each.network),
                  kNameRule);
    for (const std::string& name : each.names) {
      rules.Require(IsName(name, "._-", kMaxName), "alias ", Quoted(name), kNameRule);
    }
  }
}

void CheckDomains(const std::vector<Domain>& domains, Rules& rules) {
  for (const Domain& domain : domains) {
    rules.Text("domain", domain.name);
    const std::string name = domain.name.substr(domain.name.starts_with("*.") ? 2 : 0);
    rules.Require(IsName(name, ".-", kMaxName) && name == absl::AsciiStrToLower(name), "domain ",
                  Quoted(domain.name), " must be a host name such as shop.example.com");
    rules.Require(std::min(domain.port, domain.tls_port) >= 0 &&
                      std::max(domain.port, domain.tls_port) >= 1 &&
                      std::max(domain.port, domain.tls_port) <= kMaxPort,
                  "domain ", Quoted(domain.name), " needs a port between 1 and 65535");
  }
}

void CheckMountDetails(const Mount& mount, Rules& rules) {
  rules.Text("volume driver", mount.driver);
  rules.Text("volume driver", mount.driver_options);
  rules.Text("mount option", mount.options);
  const bool is_ours = mount.volume.starts_with("stele-") ||
                       (mount.volume.starts_with("stele.") && mount.type == Mount::Type::kVolume);
  rules.Require(
      mount.volume.empty()
          ? !mount.external && mount.driver.empty() && mount.driver_options.empty()
          : IsName(mount.volume, "._-", kMaxName - 10) && (is_ours || mount.external),
      "volume ", Quoted(mount.volume),
      " must have letters, digits, `.`, `-` or `_`, and start with `stele-` unless it is external");
  const Strings known = mount.type == Mount::Type::kTmpfs
                            ? Strings{"size",   "mode", "uid",    "gid",   "nr_inodes", "exec",
                                      "noexec", "suid", "nosuid", "nodev", "noatime",   "relatime"}
                        : mount.type == Mount::Type::kVolume
                            ? Strings{"nocopy"}
                            : Strings{"shared", "rshared", "slave", "rslave", "private"};
  for (const std::string& option : mount.options) {
    rules.Require(IsName(option, "=_%", kMaxLabel) &&
                      std::ranges::contains(known, option.substr(0, option.find('='))),
                  "mount option ", Quoted(option), " is not supported; remove it");
  }
}

void CheckMounts(const ContainerSpec& spec, Rules& rules) {
  constexpr char kPathRule[] = " must be an absolute path without `..`, `:` or `,`";
  for (const Mount& mount : spec.mounts) {
    rules.Text("mount", Strings{mount.source, mount.target});
    rules.Require(IsMountPath(mount.target), "mount target ", Quoted(mount.target), kPathRule);
    rules.Require(!mount.target.starts_with("/.stele"), "mount target /.stele is reserved");
    rules.Require(mount.type != Mount::Type::kBind || IsMountPath(mount.source), "mount source ",
                  Quoted(mount.source), kPathRule);
    rules.Require(mount.type != Mount::Type::kVolume || IsAnonymous(mount) ||
                      IsName(mount.source, "._-", kMaxLabel),
                  "volume name ", Quoted(mount.source),
                  " must have 1 to 63 letters, digits, `.`, `-` or `_`");
    CheckMountDetails(mount, rules);
  }
}

size_t FileBytes(const ContainerSpec& spec) {
  constexpr size_t kFieldBytes = 64;
  size_t bytes = 0;
  for (const FileSet& set : spec.files) {
    for (const File& file : set.files) bytes += file.data.size() + file.path.size() + kFieldBytes;
  }
  return bytes;
}

void CheckFiles(const ContainerSpec& spec, Rules& rules) {
  std::set<std::string> targets;
  for (const FileSet& set : spec.files) {
    rules.Text("file", set.target);
    rules.Require(IsMountPath(set.target) && !set.target.starts_with("/.stele") &&
                      targets.insert(set.target).second,
                  "the target of a file, ", Quoted(set.target),
                  ", must be an absolute path that is given once");
    for (const File& directory : set.directories) {
      const std::filesystem::path path = "/" + directory.path;
      rules.Text("directory", directory.path);
      rules.Require(path.lexically_normal().string() == path.string() && directory.mode <= 07777,
                    "directory ", Quoted(directory.path), " must be a path below its target");
    }
    for (const File& file : set.files) {
      const std::filesystem::path path = "/" + file.path;
      rules.Require(IsUtf8(file.path) && file.path.find('\0') == std::string::npos &&
                        path.lexically_normal().string() == path.string() &&
                        (file.path.empty() ? set.files.size() == 1 : path.has_filename()),
                    "file ", Quoted(file.path), " must be a UTF-8 path below its target");
      rules.Require(std::min({file.mode, file.uid, file.gid}) >= 0 && file.mode <= 07777,
                    "the mode of a file must be from 0 to 7777");
    }
  }
  rules.Require(FileBytes(spec) <= kMaxFileBytes / 3 * 4 + (32 << 10),
                "the files of a job may have 256 KiB; put larger ones into the image");
}

void CheckOptions(const EngineOptions& options, Rules& rules) {
  rules.Text("option", Strings{options.hostname, options.domainname, options.log_driver,
                               options.platform, options.runtime, options.cpuset});
  for (const Strings* words :
       {&options.security, &options.dns, &options.dns_search, &options.dns_options,
        &options.extra_hosts, &options.groups, &options.devices}) {
    rules.Text("option", *words);
  }
  for (const StringMap* map : {&options.sysctls, &options.log_options, &options.namespaces}) {
    rules.Text("option", *map);
  }
  for (const Ulimit& limit : options.ulimits) rules.Text("ulimit", limit.name);
  for (const std::string& server : options.dns) {
    rules.Require(IsIpAddress(server), "DNS server ", Quoted(server), " must be an IP address");
  }
}

void CheckProject(const ContainerSpec& spec, Rules& rules) {
  rules.Require(spec.project.empty() ? spec.service.empty()
                                     : IsLowerCaseLabel(spec.project, kMaxName / 2) &&
                                           IsLowerCaseLabel(spec.service, kMaxJobName),
                "a project and its service need names of lower-case letters, digits, `-` or `_`");
  rules.Require(spec.network_of.empty() || spec.network_of == "none", "network_of must be none");
  rules.Require(spec.networks.empty() || (!spec.host_network && spec.network_of.empty()),
                "a job with a network mode cannot also have networks");
}

void CheckResources(const Resources& resources, Rules& rules) {
  rules.Require(resources.memory_bytes >= 0 && resources.memory_bytes <= kMaxResources.memory_bytes,
                "memory must be at most 64 TiB");
  rules.Require(resources.cpu_millis >= 0 && resources.cpu_millis <= kMaxResources.cpu_millis,
                "CPUs must be at most 100000");
}

void CheckHealth(const ContainerSpec& spec, Rules& rules) {
  const HealthCheck& check = spec.health;
  rules.Require(check.interval >= kMinCheckInterval && check.timeout >= kMinCheckInterval,
                "the interval and the timeout of a health check must be at least 100ms");
  rules.Require(check.retries >= 1, "a health check needs at least 1 retry");
  if (check.http_path.empty()) return;
  rules.Require(
      check.http_path.starts_with('/') && std::ranges::all_of(check.http_path, absl::ascii_isgraph),
      "the path of an HTTP health check must start with / and have no spaces");
  rules.Require(std::ranges::contains(spec.ports, "tcp", &Port::protocol),
                "an HTTP health check needs a TCP port");
}

void CheckContainer(const ContainerSpec& spec, Rules& rules) {
  CheckTexts(spec, rules);
  CheckPorts(spec.ports, rules);
  CheckNetworks(spec.networks, rules);
  CheckMounts(spec, rules);
  CheckFiles(spec, rules);
  CheckOptions(spec.options, rules);
  CheckProject(spec, rules);
  CheckResources(spec.limits, rules);
  CheckResources(spec.reservations, rules);
  CheckHealth(spec, rules);
  rules.Require(spec.limits.memory_bytes == 0 || spec.limits.memory_bytes >= kMinMemoryLimit,
                "a memory limit must be at least 6m; a number without a unit is bytes");
  rules.Require(spec.limits.cpu_millis == 0 || spec.limits.cpu_millis >= kMinCpuLimit,
                "a CPU limit must be at least 0.01");
  rules.Require(
      std::min({spec.pids_limit, spec.restart.max_attempts}) >= 0 &&
          std::min({spec.restart.delay, spec.ready_timeout, spec.health.start_period,
                    spec.stop_grace.value_or(absl::ZeroDuration())}) >= absl::ZeroDuration(),
      "limits and durations must not be negative");
}

void CheckSpec(const JobSpec& spec, int64_t count, Rules& rules) {
  const size_t before = rules.bytes();
  CheckContainer(spec.container, rules);
  CheckDomains(spec.domains, rules);
  for (const Dependency& dependency : spec.after) rules.Add(ValidateJobName(dependency.job));
  if (!spec.schedule.empty()) {
    rules.Add(NextRun(spec.schedule, absl::UnixEpoch()).status());
    rules.Require(spec.container.restart.condition != RestartPolicy::Condition::kAlways,
                  "a job with a schedule must end, so its restart policy cannot be always");
  }
  if (spec.backup) {
    rules.Add(NextRun(spec.backup->schedule, absl::UnixEpoch()).status());
    rules.Text("dump", spec.backup->dump);
    rules.Require(!spec.container.disposable, "a disposable job has no data to back up");
  }
  const Placement& placement = spec.placement;
  constexpr char kAttributeRule[] = " must be host, os, arch or label.KEY";
  for (const Constraint& constraint : placement.constraints) {
    rules.Text("constraint", Strings{constraint.attribute, constraint.value});
    rules.Require(IsAttribute(constraint.attribute), Quoted(constraint.attribute), kAttributeRule);
  }
  rules.Text("spread", placement.spread_by);
  rules.Require(placement.spread_by.empty() || IsAttribute(placement.spread_by),
                Quoted(placement.spread_by), kAttributeRule);
  for (const Strings* jobs : {&placement.beside, &placement.not_beside}) {
    rules.Text("job name", *jobs);
    for (const std::string& job : *jobs) rules.Add(ValidateJobName(job));
  }
  rules.Require(std::min({placement.max_per_host, spec.update.parallelism,
                          spec.update.max_failure_percent}) >= 0 &&
                    std::min(spec.update.monitor, spec.update.delay) >= absl::ZeroDuration(),
                "counts and durations must not be negative");
  rules.Require(spec.update.max_failure_percent <= 100, "a failure ratio must be at most 1");
  rules.Require(count >= 0 && count <= kMaxCount, "the count must be between 0 and ", kMaxCount);
  const size_t bytes = rules.bytes() - before;
  rules.Require(bytes <= kMaxSpecBytes, "the job has ", bytes,
                " bytes of text, and the limit is 128 KiB; put large data into the image");
  rules.Require((bytes + FileBytes(spec.container)) * static_cast<size_t>(count) <= kMaxJobBytes,
                "the job's size times its count is over the limit of 256 MiB");
}

void CheckName(const std::string& name, const JobSpec& spec, Rules& rules) {
  rules.Add(ValidateJobName(name));
  rules.Require(!std::ranges::contains(spec.placement.beside, name),
                "a job cannot be placed beside itself");
}

}  // namespace

absl::Status ValidateHostName(const std::string& name) {
  if (IsName(name, "._-", kMaxName)) return absl::OkStatus();
  return absl::InvalidArgumentError(
      absl::StrCat("host name ", Quoted(name), " must have 1 to ", kMaxName,
                   " letters, digits, `.`, `-` or `_`, and start with a letter or digit"));
}

absl::Status Validate(const ContainerSpec& spec) {
  Rules rules;
  CheckContainer(spec, rules);
  return rules.status();
}

absl::Status Validate(const JobSpec& spec) {
  Rules rules;
  CheckSpec(spec, 1, rules);
  return rules.status();
}

absl::Status Validate(const JobRequest& request) {
  Rules rules;
  CheckName(request.name, request.spec, rules);
  CheckSpec(request.spec, request.count.value_or(1), rules);
  rules.Require(!request.duration || *request.duration > absl::ZeroDuration(),
                "the duration must be more than 0");
  rules.Require(!request.global || request.spec.schedule.empty(),
                "a global job cannot have a schedule");
  rules.Require(!request.global || !request.count, "a global job has no count");
  rules.Require(!request.global || !request.spec.container.exclusive,
                "a global job cannot be exclusive");
  return rules.status();
}

absl::Status Validate(const Job& job) {
  Rules rules;
  CheckName(job.name, job.current.spec, rules);
  CheckSpec(job.current.spec, job.count, rules);
  for (const auto& [arch, image] : job.current.images) {
    rules.Require(IsImageReference(image), "image ", Quoted(image), " is not a reference");
  }
  if (job.temporary) CheckSpec(job.current.spec, job.temporary->count, rules);
  if (job.previous) CheckSpec(job.previous->spec, job.count, rules);
  return rules.status();
}

absl::Status ValidateImageName(const std::string& name) {
  if (IsImageReference(name) && name.find('@') == std::string::npos) return absl::OkStatus();
  return absl::InvalidArgumentError(Quoted(name) + " is not the name of an image, such as shop:2");
}

absl::Status ValidateDomainName(const std::string& name) {
  Rules rules;
  CheckDomains({{name, 1}}, rules);
  return rules.status();
}

absl::Status Validate(const Host& host) {
  Rules rules;
  rules.Add(ValidateHostName(host.name));
  rules.Require(IsIpAddress(host.address), "address ", Quoted(host.address),
                " must be an IP address");
  for (const auto& [name, value] : host.labels) rules.Text("label", Strings{name, value});
  CheckResources(host.capacity, rules);
  return rules.status();
}

absl::Status Validate(const Assignment& assignment) {
  Rules rules;
  rules.Add(ValidateHostName(assignment.host));
  rules.Add(ValidateJobName(assignment.job));
  rules.Require(IsLowerCaseLabel(assignment.id, kMaxLabel), "the instance ID must be a DNS label");
  rules.Require(assignment.slot >= 1, "the slot must be at least 1");
  rules.Require(assignment.address.empty() || IsIpAddress(assignment.address),
                "the address must be an IP address");
  rules.Require(assignment.image.empty() || IsImageReference(assignment.image),
                "the image must be a reference");
  CheckContainer(assignment.container, rules);
  CheckDomains(assignment.domains, rules);
  CheckDomains(assignment.routes, rules);
  return rules.status();
}

absl::Status Validate(const NetworkJob& job) {
  Rules rules;
  rules.Add(ValidateJobName(job.name));
  rules.Require(job.number >= 1 && job.number <= kMaxNetworkJobs, "the number must be from 1 to ",
                kMaxNetworkJobs);
  CheckNetworks(job.networks, rules);
  CheckDomains(job.domains, rules);
  return rules.status();
}

absl::Status Validate(const Endpoint& endpoint) {
  Rules rules;
  rules.Require(IsLowerCaseLabel(endpoint.id, kMaxLabel), "the instance ID must be a DNS label");
  rules.Add(ValidateJobName(endpoint.job));
  rules.Add(ValidateHostName(endpoint.host));
  rules.Require(IsIpAddress(endpoint.address), "the address must be an IP address");
  CheckNetworks(endpoint.networks, rules);
  CheckPorts(endpoint.ports, rules);
  CheckDomains(endpoint.routes, rules);
  return rules.status();
}

}  // namespace stele::fleet
