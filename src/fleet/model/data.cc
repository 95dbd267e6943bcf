#include "src/fleet/model/data.h"

#include <algorithm>
#include <array>

#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "src/base/sha256.h"

namespace stele::fleet {
namespace {

bool IsNetworkStorage(const Mount& mount) {
  if (!mount.driver.empty() && mount.driver != "local") return true;
  const auto type = mount.driver_options.find("type");
  if (type == mount.driver_options.end()) return false;
  return std::ranges::contains(Strings{"nfs", "nfs4", "cifs", "smb3", "ceph", "tmpfs"},
                               type->second);
}

bool IsSystemPath(const std::string& path) {
  return std::ranges::any_of(
      Strings{"/dev", "/proc", "/sys", "/run", "/var/run", "/etc/localtime", "/etc/timezone"},
      [&path](const std::string& top) { return path == top || path.starts_with(top + "/"); });
}

// For people who list the engine's volumes. The hash keeps different paths apart.
std::string PathLabel(const std::string& path) {
  constexpr size_t kShown = 30;
  std::string label = path.substr(path.rfind('/') + 1, kShown);
  std::erase_if(label, [](unsigned char c) { return !absl::ascii_isalnum(c); });
  return absl::StrCat(label, "-", ShortHash(path));
}

}  // namespace

std::string OwnerOf(const std::string& job, const ContainerSpec& spec) {
  return spec.project.empty() ? job : absl::StrCat(spec.project, ".", spec.service);
}

bool IsAnonymous(const Mount& mount) {
  return mount.type == Mount::Type::kVolume && mount.source == kAnonymous;
}

// Neither a job's name nor a project's has a dot, and no volume's starts with one.
std::string VolumeNameOf(const std::string& job, const Mount& mount) {
  if (!mount.volume.empty() || mount.type != Mount::Type::kVolume) return mount.volume;
  return absl::StrCat("stele.", job, ".", mount.source);
}

std::string ProjectVolumeName(const std::string& project, const std::string& source) {
  return absl::StrCat("stele-", project, ".", source);
}

std::string StandInName(const std::string& project, const std::string& relative_path) {
  return ProjectVolumeName(project, "." + PathLabel(relative_path));
}

std::string ImageVolumeName(const std::string& job, const ContainerSpec& spec, int64_t slot,
                            const std::string& target) {
  const std::string rest = absl::StrCat(".", slot, "-", PathLabel(target));
  if (spec.project.empty()) return absl::StrCat("stele.", job, ".", rest);
  return ProjectVolumeName(spec.project, absl::StrCat(".", spec.service, rest));
}

std::vector<DataUse> DataOf(const std::string& job, const ContainerSpec& spec) {
  std::vector<DataUse> uses;
  for (const Mount& mount : spec.mounts) {
    if (mount.type == Mount::Type::kTmpfs || IsAnonymous(mount) || IsNetworkStorage(mount)) {
      continue;
    }
    Volume volume = {.host = "", .name = VolumeNameOf(job, mount), .project = spec.project};
    if (!volume.name.empty()) {
      volume.source = mount.source;
    } else if ((mount.shared || !mount.read_only) && !IsSystemPath(mount.source)) {
      volume.path = mount.source;
      volume.name = absl::StrCat(spec.project.empty() ? job : spec.project + ".", ":",
                                 absl::StrReplaceAll(mount.source, {{"/", ":"}}));
    } else {
      continue;
    }
    uses.push_back({std::move(volume), mount.shared});
  }
  return uses;
}

const FileSet* FilesAt(const ContainerSpec& spec, const std::string& target) {
  const auto found = std::ranges::find(spec.files, target, &FileSet::target);
  return found == spec.files.end() ? nullptr : &*found;
}

std::string Sha256Hex(const std::string& text) { return absl::BytesToHexString(Sha256Of(text)); }

std::string ShortHash(const std::string& text) { return Sha256Hex(text).substr(0, 8); }

}  // namespace stele::fleet
