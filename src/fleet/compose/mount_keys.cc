#include "src/fleet/compose/mount_keys.h"

#include <algorithm>
#include <map>
#include <set>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "src/fleet/compose/file_keys.h"
#include "src/fleet/model/data.h"
#include "src/fleet/model/templates.h"
#include "src/fleet/model/text.h"

namespace stele::fleet::compose {
namespace {

constexpr char kNoRelabeling[] = "files are not relabeled for SELinux";

// Reads options such as `ro,z`. Validate knows which of the others a type of mount takes.
void ReadMountOptions(const Setting& item, const std::string& options, Mount& mount) {
  const Strings harmless = {"cached", "delegated", "consistent", "rprivate", "nosuid", "nodev"};
  for (const std::string& option : Strings(absl::StrSplit(options, ',', absl::SkipEmpty()))) {
    if (option == "ro" || option == "rw") {
      mount.read_only = option == "ro";
    } else if (option == "z" || option == "Z") {
      item.Warn(absl::StrCat("option ", option, " is ignored: ", kNoRelabeling));
    } else if (!std::ranges::contains(harmless, option)) {
      mount.options.push_back(option);
    }
  }
}

// With its source as it was typed.
std::optional<Mount> ReadShortMount(const Setting& item) {
  const std::optional<std::string> text = item.Text();
  if (!text) return std::nullopt;
  Strings parts =
      absl::StrSplit(std::string(absl::StripAsciiWhitespace(*text)), absl::MaxSplits(':', 2));
  if (parts.size() == 1) parts.insert(parts.begin(), "");
  parts.resize(3);
  const bool is_path = parts[0].find_first_of("/.~") == 0;
  Mount mount = {is_path ? Mount::Type::kBind : Mount::Type::kVolume, parts[0], parts[1]};
  ReadMountOptions(item, parts[2], mount);
  return mount;
}

std::optional<Mount> ReadLongMount(const Setting& item) {
  Section keys(item);
  Mount mount = {Mount::Type::kVolume, "", ""};
  keys["source"].Read(mount.source);
  const bool is_path = mount.source.find_first_of("/.~") == 0;
  if (is_path) mount.type = Mount::Type::kBind;
  keys["type"].Choose(mount.type, {{"bind", Mount::Type::kBind},
                                   {"volume", Mount::Type::kVolume},
                                   {"tmpfs", Mount::Type::kTmpfs}});
  keys["target"].Read(mount.target);
  keys["read_only"].Read(mount.read_only);
  keys.Ignore({"consistency"}, "it has no effect on Linux");
  keys.Refuse({"image"}, "remove it");
  Section bind(keys["bind"]);
  bind.Ignore({"selinux"}, kNoRelabeling);
  bind["create_host_path"].Text();
  ReadMountOptions(item, bind["propagation"].Text().value_or(""), mount);
  bind.Refuse({"recursive"}, "remove it");
  Section volume(keys["volume"]);
  bool copies_nothing = false;
  volume["nocopy"].Read(copies_nothing);
  if (copies_nothing) mount.options.emplace_back("nocopy");
  volume.Refuse({"subpath"}, "mount the whole volume");
  volume.Ignore({"labels"}, "it has no use in a fleet");
  Section tmpfs(keys["tmpfs"]);
  if (const auto size = tmpfs["size"].Parse(ParseMemory)) {
    mount.options.push_back(absl::StrCat("size=", *size));
  }
  if (const auto mode = tmpfs["mode"].Text()) mount.options.push_back("mode=" + *mode);
  if (mount.type == Mount::Type::kTmpfs) mount.source.clear();
  if (mount.type == Mount::Type::kVolume
          ? is_path
          : mount.type == Mount::Type::kBind && mount.source.empty()) {
    item.Error("the source must be a path for type bind, and a name for type volume");
    return std::nullopt;
  }
  return mount;
}

void ResolveVolume(const Project& project, Mount& mount) {
  if (mount.source.empty()) {
    mount.source = kAnonymous;
    return;
  }
  mount.volume = ProjectVolumeName(project.name, mount.source);
  const auto definition = project.volumes.find(mount.source);
  if (definition == project.volumes.end()) return;
  Section keys(definition->second);
  std::string name;
  keys["name"].Read(name);
  const Setting external = keys["external"];
  mount.external = external.is_map();
  if (mount.external) external.At("name").Read(name);
  if (!mount.external) external.Read(mount.external);
  keys["driver"].Read(mount.driver);
  if (mount.driver == "local") mount.driver.clear();
  for (const auto& [option, value] : keys["driver_opts"].Pairs()) {
    mount.driver_options[option] = value.value_or("");
  }
  keys.Ignore({"labels"}, "it has no use in a fleet");
  if (mount.external) {
    mount.volume = name.empty() ? mount.source : name;
  } else if (HasTemplates(name)) {
    keys["name"].Error(
        "remove the template; for a volume for each replica, set "
        "deploy.placement.max_replicas_per_node to 1");
  } else if (!name.empty()) {
    mount.volume = ProjectVolumeName("", name);
  }
}

void ResolvePath(const Setting& item, const Project& project, Mount& mount, ContainerSpec& spec) {
  const bool is_relative = mount.source.find_first_of("/~") != 0;
  mount.source = WithoutTrailingSlash(item.PathTo(mount.source));
  if (!is_relative) return;
  mount.volume = StandInName(
      project.name, WithoutTrailingSlash(
                        std::filesystem::path(mount.source).lexically_relative(project.directory)));
  spec.files.push_back({mount.target});  // see ReadRelativePaths
  project.relative_paths.insert_or_assign({spec.service, mount.target}, item);
}

struct MountUsers {
  std::set<std::string> jobs;
  bool is_written = false;
  bool is_constrained = false;
};

std::string IdentityOf(const Mount& mount) {
  return mount.volume.empty() ? mount.source : mount.volume;
}

}  // namespace

void ReadMounts(Section& service, const Project& project, ContainerSpec& spec) {
  for (const Setting& item : service["volumes"].Items()) {
    std::optional<Mount> mount = item.is_map() ? ReadLongMount(item) : ReadShortMount(item);
    if (!mount) continue;
    mount->target = WithoutTrailingSlash(mount->target);
    // As in Compose, the last one for a target counts.
    std::erase_if(spec.mounts, [&](const Mount& each) { return each.target == mount->target; });
    std::erase_if(spec.files, [&](const FileSet& each) { return each.target == mount->target; });
    if (mount->type == Mount::Type::kVolume) ResolveVolume(project, *mount);
    if (mount->type == Mount::Type::kBind) ResolvePath(item, project, *mount, spec);
    spec.mounts.push_back(*mount);
  }
  for (const Setting& item : service["tmpfs"].Items()) {
    const std::optional<std::string> text = item.Text();
    if (!text) continue;
    Strings parts = absl::StrSplit(*text, absl::MaxSplits(':', 1));
    parts.resize(2);
    ReadMountOptions(
        item, parts[1],
        spec.mounts.emplace_back(Mount{Mount::Type::kTmpfs, "", WithoutTrailingSlash(parts[0])}));
  }
}

void ShareMounts(std::vector<JobRequest>& jobs) {
  std::map<std::string, MountUsers> users;
  for (const JobRequest& job : jobs) {
    for (const Mount& mount : job.spec.container.mounts) {
      MountUsers& those = users[IdentityOf(mount)];
      those.jobs.insert(job.name);
      those.is_written = those.is_written || !mount.read_only;
      those.is_constrained = those.is_constrained || !job.spec.placement.constraints.empty();
    }
  }
  for (JobRequest& job : jobs) {
    const Placement& placement = job.spec.placement;
    const bool is_spread =
        job.global || placement.max_per_host != 0 || !placement.spread_by.empty();
    for (Mount& mount : job.spec.container.mounts) {
      if (mount.type == Mount::Type::kTmpfs || IsAnonymous(mount)) continue;
      const MountUsers& those = users[IdentityOf(mount)];
      if (mount.type == Mount::Type::kBind && !those.is_written) {
        mount.volume.clear();
      } else if (mount.volume.empty()) {
        // Who names hosts for a path knows where it is, and it may be on several.
        mount.shared = those.jobs.size() > 1 && !those.is_constrained && !is_spread;
      } else {
        mount.shared = !is_spread;
      }
    }
  }
}

}  // namespace stele::fleet::compose
