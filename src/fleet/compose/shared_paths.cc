#include "src/fleet/compose/shared_paths.h"

#include <algorithm>
#include <filesystem>
#include <map>

#include "src/fleet/compose/file_keys.h"
#include "src/fleet/model/data.h"
#include "src/fleet/model/text.h"
#include "src/fleet/model/volume_label.h"

namespace stele::fleet::compose {
namespace {

bool IsRelativeMount(const ContainerSpec& spec, const Mount& mount) {
  return mount.type == Mount::Type::kBind && FilesAt(spec, mount.target) != nullptr;
}

// For each relative path a mount of it, which is writable if any is.
std::map<std::string, Mount> RelativeMountsOf(const ComposeFile& file) {
  std::map<std::string, Mount> mounts;
  for (const JobRequest& job : file.jobs) {
    for (const Mount& mount : job.spec.container.mounts) {
      if (!IsRelativeMount(job.spec.container, mount)) continue;
      if (!mount.read_only || !mounts.contains(mount.source)) mounts[mount.source] = mount;
    }
  }
  return mounts;
}

// The mounts that NestRelativePaths has put into `outer`.
std::vector<Mount> NestedIn(const Mount& outer, const ContainerSpec& spec,
                            const ComposeFile& file) {
  std::vector<Mount> mounts = spec.mounts;
  std::erase_if(mounts, [&](const Mount& inner) {
    return !inner.target.starts_with(outer.target + "/") ||
           !file.nested.contains({spec.service, inner.target});
  });
  return mounts;
}

void ReadRelativePath(const Setting& item, const Mount& mount, ContainerSpec& spec,
                      ComposeFile& file) {
  const std::vector<Mount> nested = NestedIn(mount, spec, file);
  Strings skipped;
  for (const Mount& inner : nested) {
    if (mount.volume.empty()) skipped.push_back(inner.source);
  }
  absl::StatusOr<FileSet> read = ReadFilesAt(mount.source, skipped);
  std::error_code error;
  if (!read.ok() && mount.shared && !mount.volume.empty() && !spec.disposable &&
      !std::filesystem::is_other(mount.source, error)) {
    file.imports[mount.volume] = mount.source;
    return;
  }
  FileSet set = item.Checked(std::move(read)).value_or(FileSet());
  // The engine cannot create a mount point in a read-only mount.
  for (const Mount& inner : nested) {
    if (!mount.volume.empty() || std::filesystem::exists(inner.source, error)) continue;
    set.directories.push_back({inner.target.substr(mount.target.size() + 1), "", 0755});
  }
  const bool is_typed = !file.nested.contains({spec.service, mount.target});
  if (is_typed && mount.read_only && !std::filesystem::exists(mount.source, error)) {
    item.Warn(Quoted(mount.source) + " does not exist, and starts as an empty directory");
  } else if (is_typed && !mount.read_only && !set.files.empty()) {
    item.Warn(
        Quoted(mount.source) +
        " is writable, so its copy holds the service to one host; add :ro if it is only read");
  }
  set.target = mount.target;
  *std::ranges::find(spec.files, mount.target, &FileSet::target) = std::move(set);
}

}  // namespace

void NestRelativePaths(const Project& project, ComposeFile& file) {
  const std::map<std::string, Mount> all = RelativeMountsOf(file);
  for (JobRequest& job : file.jobs) {
    ContainerSpec& spec = job.spec.container;
    const std::vector<Mount> typed = spec.mounts;
    for (const Mount& outer : typed) {
      const auto item = project.relative_paths.find({spec.service, outer.target});
      if (!IsRelativeMount(spec, outer) || item == project.relative_paths.end()) continue;
      for (const auto& [source, inner] : all) {
        if (!source.starts_with(outer.source + "/")) continue;
        std::error_code error;
        const bool is_fixed = inner.read_only && (all.at(outer.source).read_only ||
                                                  std::filesystem::is_regular_file(source, error));
        const std::string target = outer.target + source.substr(outer.source.size());
        const bool is_covered = std::ranges::any_of(typed, [&](const Mount& each) {
          return each.target.size() > outer.target.size() &&
                 (target + "/").starts_with(each.target + "/");
        });
        if (is_fixed || is_covered || FilesAt(spec, target) != nullptr) continue;
        spec.mounts.push_back({Mount::Type::kBind, source, target, outer.read_only, inner.volume});
        spec.files.push_back({target});
        file.nested.emplace(spec.service, target);
        project.relative_paths.insert({{spec.service, target}, item->second});
      }
    }
  }
}

void ReadRelativePaths(const Project& project, ComposeFile& file) {
  for (JobRequest& job : file.jobs) {
    ContainerSpec& spec = job.spec.container;
    for (const Mount& mount : spec.mounts) {
      const auto item = project.relative_paths.find({spec.service, mount.target});
      if (!IsRelativeMount(spec, mount) || item == project.relative_paths.end()) continue;
      ReadRelativePath(item->second, mount, spec, file);
    }
  }
}

}  // namespace stele::fleet::compose
