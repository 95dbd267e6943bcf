#include "src/fleet/compose/data_review.h"

#include <algorithm>
#include <map>
#include <set>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "src/fleet/model/data.h"
#include "src/fleet/model/databases.h"
#include "src/fleet/model/text.h"
#include "src/fleet/model/volume_label.h"
#include "src/fleet/scheduler/succession.h"

namespace stele::fleet {
namespace {

// Any other mount at its path takes the place of an image's volume.
bool GetsDataOf(const std::string& job, const ContainerSpec& spec, const Volume& volume) {
  return Mounts(job, spec, volume) &&
         std::ranges::none_of(spec.mounts, [&volume](const Mount& mount) {
           return !volume.target.empty() && !IsAnonymous(mount) &&
                  WithoutTrailingSlash(mount.target) == WithoutTrailingSlash(volume.target);
         });
}

class DataReview {
 public:
  DataReview(const ComposeFile& file, const FleetState& state, Installation& result)
      : file_(file), state_(state), result_(result) {}

  void Run() {
    for (JobRequest& job : result_.jobs) DropMountsThatHideData(job);
    std::map<std::string, Volume> wanted;
    for (JobRequest& job : result_.jobs) {
      for (const DataUse& use : DataOf(job.name, job.spec.container)) {
        wanted.emplace(use.volume.name, use.volume);
      }
      ListSharers(job);
      FindFormerNames(job);
      FindSecondDatabase(job);
      WarnOfSameServiceElsewhere(job);
      FindGapsInBackup(job);
      WarnOfDroppedAnonymousVolumes(job);
    }
    for (const auto& [name, volume] : wanted) {
      if (!IsOwnVolume(name) || CopyOf(name) != nullptr || file_.imports.contains(name)) continue;
      result_.new_volumes.push_back(name);
      WarnOfComposeVolume(volume);
      WarnOfOtherProject(volume);
    }
    WarnOfVolumesLeftBehind();
  }

 private:
  const Volume* CopyOf(const std::string& name) const {
    const auto found = state_.volumes.lower_bound({name, ""});
    return found == state_.volumes.end() || found->first.first != name ? nullptr
                                                                       : &found->second.volume;
  }

  // An empty one for a new job.
  ContainerSpec Before(const std::string& job) const {
    const Job* stored = JobNamed(state_, job);
    return stored == nullptr ? ContainerSpec() : stored->current.spec.container;
  }

  // Whether a service that has had the outer volume has never had the inner one in it.
  bool WasSeparate(const Mount& outer, const Mount& inner, const JobRequest& job) const {
    const Volume* outside = CopyOf(outer.volume);
    const Volume* inside = CopyOf(inner.volume);
    if (outside == nullptr || !inner.target.starts_with(outer.target + "/")) return false;
    const ContainerSpec before = Before(job.name);
    if (std::ranges::contains(before.mounts, outer.target, &Mount::target)) {
      return !std::ranges::contains(before.mounts, inner.target, &Mount::target);
    }
    return inside == nullptr ||
           !std::ranges::all_of(outside->users, [inside](const std::string& user) {
             return IsAmong(user, inside->users);
           });
  }

  void DropMountsThatHideData(JobRequest& job) {
    ContainerSpec& spec = job.spec.container;
    const std::vector<Mount> mounts = spec.mounts;
    for (const Mount& inner : mounts) {
      if (!file_.nested.contains({spec.service, inner.target})) continue;
      const auto outer = std::ranges::find_if(
          mounts, [&](const Mount& each) { return WasSeparate(each, inner, job); });
      if (outer == mounts.end()) continue;
      std::erase(spec.mounts, inner);
      std::erase_if(spec.files, [&](const FileSet& set) { return set.target == inner.target; });
      Warn(absl::StrCat(job.name, " does not share ", inner.source,
                        " with the services that mount it, because volume ", outer->volume,
                        " may already have files there; mount ", outer->source, " in all of them"));
    }
  }

  void ListSharers(JobRequest& job) const {
    const Strings own = WrittenVolumes(job.name, job.spec.container);
    Strings& sharers = job.sharers.emplace();
    if (own.empty()) return;
    std::set<std::string> inactive = file_.services;
    for (const JobRequest& other : result_.jobs) {
      const ContainerSpec& spec = other.spec.container;
      inactive.erase(spec.service);
      for (const std::string& name : WrittenVolumes(other.name, spec)) {
        if (&other != &job && IsAmong(name, own)) sharers.push_back(spec.service + "/" + name);
      }
    }
    for (const std::string& service : inactive) sharers.push_back(service + "/");
    std::ranges::sort(sharers);
  }

  void FindFormerNames(const JobRequest& job) {
    const auto writes = [](const ContainerSpec& spec, const Mount& mount) {
      return std::ranges::any_of(spec.mounts, [&mount](const Mount& each) {
        return !each.read_only && each.volume == mount.volume &&
               (!each.volume.empty() || each.source == mount.source);
      });
    };
    for (const Mount& mount : job.spec.container.mounts) {
      const bool is_data =
          !mount.volume.empty() || !DataOf(job.name, {.image = "", .mounts = {mount}}).empty();
      if (mount.read_only || !is_data || writes(Before(job.name), mount)) continue;
      for (const std::string& orphan : result_.orphans) {
        if (!writes(Before(orphan), mount)) continue;
        result_.needs_prune = absl::StrCat(
            job.name, " would write to the volume ", mount.source, " beside ", orphan,
            ", which is no longer in the file; add --prune to stop ", orphan, " first");
      }
    }
  }

  // Two that are deployed already can still be updated. Their agent starts only one of them.
  void FindSecondDatabase(const JobRequest& job) {
    for (const auto& [name, stored] : state_.jobs) {
      if (!stored.job || name == job.name || stored.job->count == 0 || job.count == 0) continue;
      const JobSpec& other = stored.job->current.spec;
      const Mount* data = CommonDatabase(job.name, job.spec.container, name, other.container);
      if (data == nullptr || other.container.project == file_.project ||
          CommonDatabase(job.name, Before(job.name), name, other.container) != nullptr) {
        continue;
      }
      const bool may_be_apart = !IsOwnVolume(data->volume) && job.spec.placement != other.placement;
      // After the loss of a store, two jobs may have such a name. Its label gives it to one
      // project.
      if (may_be_apart || data->volume.starts_with("stele.")) continue;
      result_.refusal = absl::StrCat(
          "nothing was changed, because ", job.name, " would be a second database server on ",
          data->volume.empty() ? data->source : "volume " + data->volume, ", beside the job ", name,
          ", and the two would lose data. Give this project its own volume, with another `name`; "
          "or stop ",
          name, " first",
          other.container.project.empty() ? "" : ". If both are one application, use -p ",
          other.container.project);
    }
  }

  // The project's directory may have been renamed without `down`.
  void WarnOfSameServiceElsewhere(const JobRequest& job) {
    const ContainerSpec& own = job.spec.container;
    const Strings written = WrittenVolumes(job.name, own);
    for (const auto& [name, stored] : state_.jobs) {
      if (!stored.job || name == job.name) continue;
      const ContainerSpec& other = stored.job->current.spec.container;
      if (other.project == own.project || other.service != own.service) continue;
      for (const std::string& volume : WrittenVolumes(name, other)) {
        if (!IsOwnVolume(volume) || !IsAmong(volume, written)) continue;
        Warn(absl::StrCat(job.name, " writes to volume ", volume, " at the same time as ", name,
                          " of project ", other.project,
                          ", which damages a database; if both are one application, stop ",
                          job.name, " and use -p ", other.project));
      }
    }
  }

  void FindGapsInBackup(const JobRequest& job) {
    if (!job.spec.backup) return;
    bool saves_data = !job.spec.backup->dump.empty();
    std::string gap;
    for (const Mount& mount : job.spec.container.mounts) {
      if (mount.read_only || mount.type == Mount::Type::kTmpfs) continue;
      const bool is_path = mount.type == Mount::Type::kBind && mount.volume.empty();
      if (!is_path && mount.driver.empty() && mount.driver_options.empty()) {
        saves_data = true;
        continue;
      }
      gap = absl::StrCat(mount.source, " of ", job.name,
                         " is not backed up, because it is a host path or has a driver");
      Warn(gap);
    }
    if (!saves_data && !gap.empty()) {
      result_.refusal = gap + "; mount a plain named volume, or remove x-stele.backup";
    }
    Strings lacking;
    for (const auto& [name, stored] : state_.hosts) {
      if (stored.host && !stored.host->makes_backups) lacking.push_back(name);
    }
    if (lacking.empty()) return;
    if (lacking.size() == state_.hosts.size()) {
      result_.refusal =
          absl::StrCat("no host can back up ", job.name,
                       "; start the agents with --backup-url, or remove x-stele.backup");
    }
    Warn(absl::StrCat(job.name, " is not backed up if it runs on ", lacking.front(),
                      ", whose agent lacks --backup-url"));
  }

  void WarnOfDroppedAnonymousVolumes(const JobRequest& job) {
    const ContainerSpec before = Before(job.name);
    for (const Mount& mount : before.mounts) {
      if (before.disposable || !IsAnonymous(mount) ||
          std::ranges::contains(job.spec.container.mounts, mount.target, &Mount::target)) {
        continue;
      }
      Warn(absl::StrCat(
          job.name, " no longer gets the data of ", mount.target,
          " unless its image has a VOLUME there; `stele fleet volumes` shows where it stays"));
    }
  }

  void WarnOfComposeVolume(const Volume& volume) {
    for (const auto& [host, stored] : state_.hosts) {
      if (!stored.host) continue;
      for (const std::string& name : stored.host->compose_volumes) {
        if (!name.ends_with("_" + volume.source) && ProjectVolumeName("", name) != volume.name) {
          continue;
        }
        Warn(absl::StrCat("volume ", volume.source, " starts empty, but ", host,
                          " has Compose's volume ", name,
                          "; to use that, declare it as {external: true, name: ", name, "}"));
      }
    }
  }

  bool MayBeOfSameService(const Volume& other) const {
    return other.users.empty() || std::ranges::any_of(other.users, [this](const std::string& user) {
             const std::string owner = user.substr(0, user.rfind('/'));
             return file_.services.contains(owner.substr(owner.find('.') + 1));
           });
  }

  // The project's directory may have been renamed after `down`.
  void WarnOfOtherProject(const Volume& volume) {
    const auto key = [](const Volume& each) {
      return IsStandIn(each.name) ? each.name.substr(each.name.find('.')) : each.source;
    };
    for (const auto& [name, stored] : state_.volumes) {
      const Volume& other = stored.volume;
      if (other.project.empty() || other.project == file_.project || key(other) != key(volume) ||
          !IsActive(other) || !MayBeOfSameService(other) ||
          !JobsOfProject(state_, other.project).empty()) {
        continue;
      }
      const auto is_said = [](const std::string& text) {
        return absl::StrContains(text, "use -p");
      };
      if (std::ranges::any_of(result_.warnings, is_said)) return;
      Warn(absl::StrCat("volume ", volume.source, " starts empty, but project ", other.project,
                        " has left ", other.name, " on ", other.host,
                        "; if both are one application, use -p ", other.project));
    }
  }

  // After a change of a volume's key, of its `name`, of a path or of the name of a service.
  void WarnOfVolumesLeftBehind() {
    const bool has_new_job = std::ranges::any_of(
        result_.jobs, [this](const JobRequest& job) { return !state_.jobs.contains(job.name); });
    for (const auto& entry : state_.volumes) {
      const Volume& volume = entry.second.volume;
      if (volume.project != file_.project || !volume.filled || !IsActive(volume)) continue;
      const auto has_it = [&](const JobRequest& job) {
        return GetsDataOf(job.name, job.spec.container, volume);
      };
      const auto had_it = [&](const JobRequest& job) {
        return GetsDataOf(job.name, Before(job.name), volume);
      };
      const bool may_be_meant = volume.target.empty() ? !result_.new_volumes.empty() : has_new_job;
      if (std::ranges::any_of(result_.jobs, has_it) ||
          !(may_be_meant || std::ranges::any_of(result_.jobs, had_it))) {
        continue;
      }
      Warn(absl::StrCat("no service gets the data of ", volume.source, volume.target,
                        ", which stays in volume ", volume.name, " on ", volume.host,
                        "; if it was renamed, the new one starts empty, and `stele fleet volumes "
                        "export` and `import` bring the data over"));
    }
  }

  void Warn(std::string message) { result_.warnings.push_back(std::move(message)); }

  const ComposeFile& file_;
  const FleetState& state_;
  Installation& result_;
};

}  // namespace

void ReviewData(const ComposeFile& file, const FleetState& state, Installation& installation) {
  DataReview(file, state, installation).Run();
}

}  // namespace stele::fleet
