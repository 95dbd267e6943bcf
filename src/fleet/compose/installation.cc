#include "src/fleet/compose/installation.h"

#include <algorithm>
#include <map>
#include <set>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "src/base/status_macros.h"
#include "src/fleet/compose/data_review.h"
#include "src/fleet/compose/file_keys.h"
#include "src/fleet/compose/name_review.h"
#include "src/fleet/model/data.h"
#include "src/fleet/model/image.h"
#include "src/fleet/model/records.h"
#include "src/fleet/model/text.h"
#include "src/fleet/model/validation.h"
#include "src/fleet/model/volume_label.h"

namespace stele::fleet {
namespace {

const ContainerSpec& ContainerOf(const Job& job) { return job.current.spec.container; }

bool IsNamedVolume(const Mount& mount) {
  return mount.type == Mount::Type::kVolume && !IsAnonymous(mount) && !mount.external;
}

std::string PortName(const Port& port) { return absl::StrCat(port.host, "/", port.protocol); }

std::string RepositoryOf(const ContainerSpec& spec) {
  const std::string name = CanonicalImageName(spec.image);
  return name.substr(0, name.find_first_of(":@", name.rfind('/') + 1));
}

// Whether the service is the program that `fleet run` started as the job, with its settings.
bool Continues(const ContainerSpec& service, const ContainerSpec& job) {
  return RepositoryOf(service) == RepositoryOf(job) &&
         std::ranges::includes(service.environment, job.environment);
}

class Installer {
 public:
  Installer(const ComposeFile& file, const FleetState& state, bool prunes,
            const JobFilter& may_write)
      : file_(file), state_(state), prunes_(prunes), may_write_(may_write), result_{file.jobs} {}

  absl::StatusOr<Installation> Run() && {
    NameJobs();
    if (!taken_name_.empty()) return absl::FailedPreconditionError(taken_name_);
    for (JobRequest& job : result_.jobs) {
      for (Mount& mount : job.spec.container.mounts) NameMount(job.name, mount);
      DropForbiddenLogging(job);
    }
    ReviewData(file_, state_, result_);
    if (!result_.refusal.empty()) {
      return absl::FailedPreconditionError(result_.refusal);
    }
    if (!prunes_ && !result_.needs_prune.empty()) {
      return absl::FailedPreconditionError(result_.needs_prune);
    }
    STELE_TRY(SharePorts());
    STELE_TRY(CheckDomains());
    WarnOfMissingNetwork();
    for (const std::string& warning : AmbiguousNames(state_, result_.jobs)) Warn(warning);
    return std::move(result_);
  }

 private:
  void NameJobs() {
    for (const std::string& job : JobsOfProject(state_, file_.project)) {
      const std::string& service = ContainerOf(*JobNamed(state_, job)).service;
      names_.emplace(service, job);
      if (!file_.services.contains(service)) result_.orphans.push_back(job);
    }
    for (const JobRequest& job : result_.jobs) {
      if (!names_.contains(job.name)) names_[job.name] = NewName(job.name, job.spec.container);
    }
    const auto rename = [this](std::string& name) {
      if (names_.contains(name)) name = names_[name];
    };
    for (JobRequest& job : result_.jobs) {
      rename(job.name);
      std::ranges::for_each(job.spec.placement.beside, rename);
      std::ranges::for_each(job.spec.placement.not_beside, rename);
      for (Dependency& dependency : job.spec.after) rename(dependency.job);
    }
  }

  std::string LongName(const std::string& service) const {
    std::string name = absl::StrCat(file_.project, "-", service);
    if (name.size() > kMaxJobName || state_.jobs.contains(name) || file_.services.contains(name)) {
      name = absl::StrCat(name.substr(0, kMaxJobName - 9), "-",
                          ShortHash(file_.project + "." + service));
    }
    return name;
  }

  std::string NewName(const std::string& service, const ContainerSpec& spec) {
    const Job* holder = JobNamed(state_, service);
    const bool is_limited = may_write_ && !may_write_(service) && may_write_(LongName(service));
    if (is_limited) return LongName(service);
    if (holder == nullptr) return service;
    const ContainerSpec& held = ContainerOf(*holder);
    const std::string& other = held.project;
    if (IsOnDefaultNetwork(held) && !Continues(spec, held)) {
      const std::string cause = absl::StrCat("job ", service, " of `fleet run` has another image ",
                                             "or other variables than this service");
      const std::string fix =
          "; if both are one application, first run: stele fleet stop " + service;
      const bool shares_data = std::ranges::any_of(spec.mounts, [&held](const Mount& mount) {
        return IsNamedVolume(mount) &&
               std::ranges::contains(held.mounts, mount.source, &Mount::source);
      });
      if (shares_data) taken_name_ = cause + ", but the same volume, so rename the service" + fix;
      Warn(absl::StrCat(cause, ", which runs as ", LongName(service), fix));
      return LongName(service);
    }
    if (other.empty()) {
      Warn(absl::StrCat("job ", service, " had no project, and joins ", file_.project,
                        " with its volumes"));
      return service;
    }
    std::string name = LongName(service);
    Warn(absl::StrCat("project ", other, " has the job ", service, ", so this service runs as ",
                      name, ", with data of its own; if both are one application, use -p ", other));
    return name;
  }

  void NameMount(const std::string& job, Mount& mount) {
    if (IsNamedVolume(mount)) {
      if (!volumes_.contains(mount.source)) volumes_[mount.source] = VolumeName(mount);
      mount.volume = volumes_[mount.source];
    }
    // The place of the project's directory is no reason to replace an instance.
    const Job* before = JobNamed(state_, job);
    if (before == nullptr || FilesAt(ContainerOf(*before), mount.target) == nullptr) return;
    const JobRequest& request = *std::ranges::find(result_.jobs, job, &JobRequest::name);
    for (const Mount& old : ContainerOf(*before).mounts) {
      if (old.target == mount.target && old.volume == mount.volume &&
          FilesAt(request.spec.container, mount.target) != nullptr) {
        mount.source = old.source;
      }
    }
  }

  // A job can have such a name if it was applied before the hosts had reported to a new store.
  bool IsOfOtherProject(const std::string& name) const {
    bool is_foreign = false;
    for (const auto& [key, stored] : state_.volumes) {
      if (key.first != name) continue;
      if (!IsForeign(stored.volume, file_.project)) return false;
      is_foreign = true;
    }
    return is_foreign;
  }

  // The name that the volume already has, or else the first that it may take.
  std::string VolumeName(const Mount& mount) {
    const bool has_own_name = mount.volume != ProjectVolumeName(file_.project, mount.source);
    // A copy that was restored for this project comes before a `name` that production has too.
    const std::string own = ProjectVolumeName(file_.project, mount.source);
    const bool is_restored = std::ranges::any_of(state_.volumes, [&own](const auto& each) {
      const Volume& volume = each.second.volume;
      return volume.name == own && IsActive(volume) && !volume.cause.empty();
    });
    const auto is_kept = [&](const std::string& name) {
      return name == mount.volume || name.starts_with("stele.") || (is_restored && name == own);
    };
    for (const auto& [service, job] : names_) {
      const Job* before = JobNamed(state_, job);
      if (before == nullptr) continue;
      for (const Mount& old : ContainerOf(*before).mounts) {
        std::string name = VolumeNameOf(job, old);
        if (IsNamedVolume(old) && old.source == mount.source && is_kept(name) &&
            !IsOfOtherProject(name)) {
          return name;
        }
      }
    }
    StringMap projects;  // by the name of a volume
    for (const auto& [name, stored] : state_.volumes) {
      const Volume& volume = stored.volume;
      if (volume.project == file_.project && volume.source == mount.source &&
          is_kept(volume.name)) {
        return volume.name;
      }
      if (projects[volume.name].empty()) projects[volume.name] = volume.project;
    }
    if (projects.contains(mount.volume)) return mount.volume;
    Strings free;
    for (const JobRequest& job : result_.jobs) {
      const ContainerSpec& spec = job.spec.container;
      if (job.name != spec.service ||
          !std::ranges::contains(spec.mounts, mount.source, &Mount::source)) {
        continue;
      }
      std::string name = VolumeNameOf(job.name, {Mount::Type::kVolume, mount.source, ""});
      if (!projects.contains(name)) {
        free.push_back(name);
      } else if (projects[name].empty()) {
        Warn(absl::StrCat("volume ", name, " had no project, and joins ", file_.project));
        return name;
      } else {
        Warn(absl::StrCat("project ", projects[name], " has the volume ", name, ", so ", job.name,
                          " starts with an empty one; if both are one application, use -p ",
                          projects[name]));
      }
    }
    const bool has_driver = !mount.driver.empty() || !mount.driver_options.empty();
    return has_own_name || has_driver || free.empty() ? mount.volume : free.front();
  }

  // A log driver does not change what a container does, so it never keeps one from running.
  void DropForbiddenLogging(JobRequest& job) {
    EngineOptions& options = job.spec.container.options;
    const ContainerSpec logging = {
        .image = "",
        .options = {.log_driver = options.log_driver, .log_options = options.log_options}};
    if (MissingAllowance({}, logging).empty() ||
        std::ranges::any_of(state_.hosts, [](const auto& each) {
          return each.second.host && each.second.host->allows.privileged;
        })) {
      return;
    }
    Warn(absl::StrCat("`logging` of ", job.name,
                      " is ignored: it needs an agent with --allow-privileged"));
    options.log_driver.clear();
    options.log_options.clear();
  }

  bool IsReplaced(const std::string& job) const {
    return std::ranges::contains(result_.jobs, job, &JobRequest::name) ||
           (prunes_ && IsAmong(job, result_.orphans));
  }

  // Every host answers on a port for one job at most. Jobs that have it in common each publish it
  // only where they run.
  absl::Status SharePorts() {
    StringMap ingress_ports;  // the job of each
    std::map<std::string, int> publishers;
    for (const auto& [name, stored] : state_.jobs) {
      if (!stored.job || IsReplaced(name)) continue;
      const ContainerSpec& spec = ContainerOf(*stored.job);
      for (const Port& port : spec.ports) {
        if (!spec.networks.empty() && IsIngressPort(port)) ingress_ports[PortName(port)] = name;
      }
      for (const std::string& port : FixedPorts(spec, !spec.networks.empty())) ++publishers[port];
    }
    for (const JobRequest& job : result_.jobs) {
      const Strings ports = FixedPorts(job.spec.container);
      for (const std::string& port : std::set(ports.begin(), ports.end())) ++publishers[port];
    }
    for (JobRequest& job : result_.jobs) {
      for (Port& port : job.spec.container.ports) {
        if (!IsIngressPort(port) || job.spec.container.networks.empty()) continue;
        const std::string name = PortName(port);
        if (ingress_ports.contains(name) && job.spec.placement.constraints.empty()) {
          return absl::FailedPreconditionError(absl::StrCat(
              job.name, ": every host already answers on port ", name, " for ", ingress_ports[name],
              IsAmong(ingress_ports[name], result_.orphans)
                  ? ", which the file no longer has; add --prune"
                  : "; choose another port, route by x-stele.domains, or stop that job"));
        }
        if (!ingress_ports.contains(name) &&
            (publishers[name] == 1 || HadIngressPort(job.name, port))) {
          continue;
        }
        port.local = true;
        Warn(absl::StrCat("another job publishes port ", name, " too, so ", job.name,
                          " answers on it only where it runs"));
      }
    }
    return absl::OkStatus();
  }

  bool HadIngressPort(const std::string& job, const Port& port) const {
    const Job* before = JobNamed(state_, job);
    return before != nullptr && !ContainerOf(*before).networks.empty() &&
           std::ranges::contains(ContainerOf(*before).ports, port);
  }

  absl::Status CheckDomains() const {
    StringMap holders;
    for (const auto& [name, stored] : state_.jobs) {
      if (!stored.job || IsReplaced(name)) continue;
      for (const Domain& domain : stored.job->current.spec.domains) holders[domain.name] = name;
    }
    for (const JobRequest& job : result_.jobs) {
      for (const Domain& domain : job.spec.domains) {
        const std::string& holder = holders.emplace(domain.name, job.name).first->second;
        if (holder == job.name) continue;
        return absl::FailedPreconditionError(absl::StrCat(
            job.name, ": the domain ", domain.name, " leads to ", holder,
            IsAmong(holder, result_.orphans) ? ", which the file no longer has; add --prune"
                                             : "; choose another, or remove it there first"));
      }
    }
    return absl::OkStatus();
  }

  void WarnOfMissingNetwork() {
    Strings services;
    bool has_domains = false;
    for (const JobRequest& job : file_.jobs) {
      if (!job.spec.container.networks.empty()) services.push_back(job.name);
      has_domains = has_domains || !job.spec.domains.empty();
    }
    Strings problems;
    for (const auto& [name, stored] : state_.hosts) {
      if (!stored.host || stored.host->network_problem.empty()) continue;
      problems.push_back(absl::StrCat(name, ": ", stored.host->network_problem));
    }
    if (services.empty() || problems.empty()) return;
    if (problems.size() < state_.hosts.size()) {
      Warn(absl::StrCat(problems.size(),
                        " of the hosts have no container network, and get none of these services (",
                        problems.front(), ")"));
    } else if (services.size() > 1 || has_domains) {
      Warn(absl::StrCat(
          absl::StrJoin(services, ", "),
          " can be reached only at published ports, and only where they run, because no "
          "host has a container network (",
          problems.front(), ")"));
    }
  }

  void Warn(std::string message) { result_.warnings.push_back(std::move(message)); }

  const ComposeFile& file_;
  const FleetState& state_;
  const bool prunes_;
  const JobFilter& may_write_;
  Installation result_;
  std::string taken_name_;  // why it is unclear whose data a service is to get
  StringMap names_;         // of jobs, by service
  StringMap volumes_;       // by their names in the file
};

}  // namespace

absl::StatusOr<Installation> Install(const ComposeFile& file, const FleetState& state, bool prunes,
                                     const JobFilter& may_write) {
  return Installer(file, state, prunes, may_write).Run();
}

absl::StatusOr<Installation> InstallPlainly(const ComposeFile& file, const FleetState& state,
                                            const std::string& cause) {
  Installation plain = {file.jobs};
  StringMap users;
  for (JobRequest& job : plain.jobs) {
    ContainerSpec& spec = job.spec.container;
    spec.project = spec.service = spec.options.log_driver = "";
    spec.options.log_options.clear();
    spec.networks.clear();
    spec.has_templates = false;
    const bool needs_order = std::ranges::any_of(job.spec.after, [](const Dependency& each) {
      return each.condition != Dependency::Condition::kStarted;
    });
    job.spec.after.clear();
    job.kind.reset();
    for (Port& port : spec.ports) port.local = port.unpublished = false;
    bool shares_volume = false;
    for (Mount& mount : spec.mounts) {
      mount.shared = false;
      if (!IsNamedVolume(mount)) continue;
      mount.volume.clear();
      shares_volume =
          shares_volume || users.emplace(mount.source, job.name).first->second != job.name;
    }
    const Job* before = JobNamed(state, job.name);
    if (needs_order || shares_volume || FormatOf(job.spec) > 1 ||
        (before != nullptr && !ContainerOf(*before).project.empty())) {
      return absl::FailedPreconditionError(absl::StrCat(job.name, " cannot be deployed: ", cause));
    }
  }
  plain.warnings.push_back(
      absl::StrCat("the services get no project, no network and no order, and reach each other "
                   "only at published ports: ",
                   cause));
  return plain;
}

absl::Status CheckReplacesService(const Job& service, const ContainerSpec& run) {
  const ContainerSpec& old = ContainerOf(service);
  std::string loss;
  for (const auto& [name, value] : old.environment) {
    if (!run.environment.contains(name)) loss = "lose its variable " + name;
  }
  for (const std::string& port : FixedPorts(old)) {
    if (!IsAmong(port, FixedPorts(run))) loss = "lose its port " + port;
  }
  if (RepositoryOf(old) != RepositoryOf(run) && !service.current.spec.domains.empty()) {
    loss = "leave its domains to another program";
  }
  if (loss.empty()) return absl::OkStatus();
  return absl::FailedPreconditionError(
      absl::StrCat(service.name, " is a service of project ", old.project, ", and would ", loss,
                   "; give the new job another name, or change the project's file and apply it"));
}

Strings UpdatesWaitingFor(const FleetState& state, const std::string& migration) {
  const Job* awaited = JobNamed(state, migration);
  if (awaited == nullptr || awaited->current.completed || !awaited->previous ||
      ContainerOf(*awaited).project.empty()) {
    return {};
  }
  Strings names = {migration};
  for (size_t next = 0; next < names.size(); ++next) {
    const auto is_it = [&](const Dependency& each) {
      return each.job == names[next] &&
             (next > 0 || each.condition == Dependency::Condition::kCompleted);
    };
    for (const auto& [name, stored] : state.jobs) {
      const std::optional<Job>& job = stored.job;
      if (job && job->rollout == Job::Rollout::kInProgress && job->previous &&
          job->previous->completed && !IsAmong(name, names) &&
          std::ranges::any_of(job->current.spec.after, is_it)) {
        names.push_back(name);
      }
    }
  }
  return {names.begin() + 1, names.end()};
}

absl::Status SealFiles(JobRequest& job, const std::optional<SecretKey>& key) {
  for (FileSet& set : job.spec.container.files) {
    for (File& file : set.files) {
      if (!key && file.key_id.empty()) continue;
      if (!key) {
        return absl::FailedPreconditionError(absl::StrCat(
            job.name,
            " has secrets, which need a key. Make one with `openssl rand -hex 32 > FILE`, and give "
            "--secret-key FILE to this command and to the agents"));
      }
      std::string bytes;
      absl::Base64Unescape(file.data, &bytes);
      STELE_TRY_ASSIGN(const std::string sealed, key->Encrypt(bytes, job.name));
      file.data = absl::Base64Escape(sealed);
      file.key_id = key->id();
    }
  }
  return absl::OkStatus();
}

}  // namespace stele::fleet
