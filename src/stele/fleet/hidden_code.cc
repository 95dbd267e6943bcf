#include "src/stele/fleet/hidden_code.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "src/fleet/compose/source_folders.h"
#include "src/fleet/model/data.h"
#include "src/fleet/model/text.h"
#include "src/fleet/model/volume_label.h"
#include "src/stele/fleet/fleet_access.h"
#include "src/stele/fleet/image_files.h"

namespace stele::fleet {
namespace {

// Where the engine fills the volume from the job's image. Empty if it does not.
std::string FilledTarget(const Job& job, const Volume& volume) {
  const ContainerSpec& spec = job.current.spec.container;
  if (!IsActive(volume) || !IsOwnVolume(volume.name) || !Mounts(job.name, spec, volume)) return "";
  for (const Mount& mount : spec.mounts) {
    if (mount.type == Mount::Type::kVolume && VolumeNameOf(job.name, mount) == volume.name) {
      return IsAmong("nocopy", mount.options) || !mount.driver_options.empty() ? "" : mount.target;
    }
  }
  return "";
}

// The volumes that the job's image fills, on hosts that can compare them, with their targets.
std::vector<Volume> FilledVolumes(const FleetState& state, const Job& job) {
  const ContainerSpec& spec = job.current.spec.container;
  std::vector<Volume> volumes;
  for (const auto& [key, stored] : state.volumes) {
    volumes.push_back(stored.volume);
    volumes.back().target = FilledTarget(job, stored.volume);
  }
  for (const auto& [key, each] : state.instances) {
    if (!each.assignment || each.assignment->job != job.name || each.assignment->stop) continue;
    for (const auto& [target, name] : each.assignment->image_volumes.value_or(StringMap())) {
      const auto mount = std::ranges::find(spec.mounts, target, &Mount::target);
      const bool is_mounted = mount == spec.mounts.end()
                                  ? each.status && each.status->image_volumes.contains(target)
                                  : IsAnonymous(*mount);
      if (is_mounted) {
        volumes.push_back(
            {.host = key.second, .name = name, .target = WithoutTrailingSlash(target)});
      }
    }
  }
  std::erase_if(volumes, [&state](const Volume& volume) {
    const Host* host = HostNamed(state, volume.host);
    return volume.target.empty() || host == nullptr || host->release.empty();
  });
  return volumes;
}

// By relative path, without those of another mount below `target`, and as many as fit a request.
StringMap CoveredFiles(const StringMap& files, const std::string& target, const Strings& targets) {
  StringMap covered;
  size_t bytes = 0;
  for (const auto& file : files) {
    const auto is_inner = [&](const std::string& other) {
      return other.size() > target.size() && (file.first + "/").starts_with(other + "/");
    };
    if (!file.first.starts_with(target + "/") || std::ranges::any_of(targets, is_inner)) continue;
    bytes += file.first.size() + file.second.size();
    if (bytes > kMaxImagePiece / 2) break;
    covered[file.first.substr(target.size() + 1)] = file.second;
  }
  return covered;
}

// Each build may make other keys or another empty database, and the volume is meant to keep its
// own.
bool KeepsState(const std::string& target, const VolumeDifference& difference) {
  return difference.has_data ||
         std::ranges::any_of(
             Strings{"/data/", "/etc/ssh/", "/var/cache/", "/var/lib/", "/var/log/"},
             [&](const std::string& top) { return (target + "/").starts_with(top); });
}

std::string FileListText(const std::string& target, const Strings& paths) {
  return absl::StrCat(target, "/", paths[0],
                      paths.size() > 1 ? absl::StrCat(" and ", paths.size() - 1, " more") : "");
}

// A job does not start empty while an older copy of its volume is left.
std::string RemovalCommands(const FleetState& state, const Job& job, const Volume& volume) {
  std::string commands =
      "stele fleet down -p " + cli::AsArgument(job.current.spec.container.project);
  for (const auto& [key, stored] : state.volumes) {
    if (key.first == volume.name && (key.second == volume.host || stored.volume.released)) {
      absl::StrAppend(&commands, " && stele fleet volumes rm ", cli::AsArgument(key.first),
                      " --host ", cli::AsArgument(key.second), " --yes");
    }
  }
  return commands;
}

void JudgeDifference(const FleetState& state, const Job& job, const Volume& volume,
                     const VolumeDifference& difference, Strings& failures) {
  Strings code;
  Strings others = difference.unclear;
  for (const std::string& path : difference.outdated) {
    (IsProgramFile(path) || !KeepsState(volume.target, difference) ? code : others).push_back(path);
  }
  for (const std::string& path : difference.lacking) {
    (IsProgramFile(path) ? code : others).push_back(path);
  }
  const std::string hides =
      absl::StrCat("volume ", volume.name, " on ", volume.host, " hides the new image's ");
  if (!code.empty()) {
    failures.push_back(absl::StrCat(
        job.name, " does not get all of the new build: ", hides, FileListText(volume.target, code),
        ". If it has no data, remove its mount or VOLUME; or run this, and apply again: ",
        RemovalCommands(state, job, volume)));
  } else if (!others.empty()) {
    cli::Warn(Printable(absl::StrCat(job.name, ": ", hides, FileListText(volume.target, others))));
  }
}

}  // namespace

Strings FindHiddenCode(const ImagePush& hosts, const FleetState& state, const Job& job,
                       const ArchivedImage& image) {
  const std::vector<Volume> volumes = FilledVolumes(state, job);
  if (volumes.empty()) return {};
  Strings targets;
  for (const Volume& volume : volumes) targets.push_back(volume.target);
  const absl::StatusOr<StringMap> files = FilesOfImage(image, targets);
  for (const Mount& mount : job.current.spec.container.mounts) targets.push_back(mount.target);
  for (const FileSet& set : job.current.spec.container.files) targets.push_back(set.target);
  Strings failures;
  for (const Volume& volume : volumes) {
    const absl::StatusOr<VolumeDifference> difference =
        files.ok() ? hosts.Compare(job.name, volume, CoveredFiles(*files, volume.target, targets))
                   : files.status();
    if (difference.ok()) {
      JudgeDifference(state, job, volume, *difference, failures);
    } else if (!files.ok() || !files->empty()) {
      failures.push_back(
          absl::StrCat("cannot check whether volume ", volume.name,
                       " hides files of the new image: ", difference.status().message(),
                       ". Apply again, or add `nocopy` to the mount if its files should stay"));
    }
  }
  return failures;
}

}  // namespace stele::fleet
