#include "src/fleet/model/volume_label.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "src/fleet/model/data.h"
#include "src/fleet/model/text.h"

namespace stele::fleet {
namespace {

bool ListsSharer(const Assignment& assignment, const Assignment& other, const std::string& volume) {
  const std::string service = other.container.service + "/";
  return assignment.sharers &&
         (IsAmong(service, *assignment.sharers) || IsAmong(service + volume, *assignment.sharers));
}

// A project whose directory was renamed looks like a second project with the same services.
// Two projects may also share the volume on purpose, so a service only waits for one that stops.
bool IsSameServiceTwice(const ContainerSpec& first, const ContainerSpec& second,
                        const std::string& volume) {
  return first.service == second.service &&
         std::ranges::any_of(first.mounts, [&](const Mount& mount) {
           return mount.volume == volume && !mount.external &&
                  std::ranges::contains(second.mounts, mount);
         });
}

bool IsLabelLater(const Volume& record, const Volume& label) {
  if (!record.pending && !record.origin.empty() && record.origin != label.origin) return true;
  return std::pair(label.generation, label.released) >=
         std::pair(record.generation, record.released);
}

}  // namespace

Volume LabelFrom(const Volume& record) {
  return {.host = record.host,
          .name = record.name,
          .project = record.project,
          .source = record.source,
          .target = record.target,
          .users = record.users,
          .released = record.released,
          .generation = record.generation,
          .origin = record.origin,
          .content = record.content,
          .moved_to = record.moved_to,
          .cause = record.cause,
          .changed_at = record.changed_at};
}

std::vector<Volume> LabelsFor(const Assignment& assignment) {
  const ContainerSpec& spec = assignment.container;
  std::vector<Volume> labels;
  for (DataUse& use : DataOf(assignment.job, spec)) labels.push_back(std::move(use.volume));
  for (const auto& [target, name] : assignment.image_volumes.value_or(StringMap())) {
    labels.push_back({.host = "", .name = name, .project = spec.project, .target = target});
  }
  for (Volume& label : labels) {
    label.host = assignment.host;
    label.users = {absl::StrCat(OwnerOf(assignment.job, spec), "/", assignment.slot)};
  }
  return labels;
}

Volume Reconciled(Volume record, const Volume& label, bool is_continuous) {
  const bool is_foreign = IsForeign(label, record.project);
  if (is_foreign || (!is_continuous && IsLabelLater(record, label))) {
    if (is_foreign) {
      record.project = label.project;
      record.source = label.source;
      record.users.clear();
    }
    for (const std::string& user : label.users) {
      if (!IsAmong(user, record.users)) record.users.push_back(user);
    }
    record.released = label.released;
    record.generation = label.generation;
    record.content = label.content;
    record.moved_to = label.moved_to;
    record.filled = true;
  }
  // Programs of release 0.3.0 drop the fields that they do not know.
  for (const auto field : {&Volume::project, &Volume::source, &Volume::target, &Volume::content}) {
    if ((record.*field).empty()) record.*field = label.*field;
  }
  if (record.cause.empty() && record.released && label.released) {
    record.cause = label.cause;
    record.changed_at = label.changed_at;
  }
  record.generation = std::max(record.generation, label.generation);
  if (record.content == label.content) {
    record.origin = label.origin;
    if (std::exchange(record.pending, false)) record.problem.clear();
  }
  return record;
}

bool IsActive(const Volume& copy) { return !copy.released && !copy.remove; }

bool IsForeign(const Volume& copy, const std::string& project) {
  return copy.name.starts_with("stele.") && !copy.project.empty() && !project.empty() &&
         copy.project != project;
}

bool IsOwnVolume(const std::string& name) {
  return name.starts_with("stele.") || name.starts_with("stele-");
}

bool IsStandIn(const std::string& name) {
  return name.starts_with("stele-") && name.find('.') != std::string::npos &&
         name.find('.') + 1 == name.rfind('.');
}

Strings WrittenVolumes(const std::string& job, const ContainerSpec& spec) {
  ContainerSpec written = {.image = "", .mounts = spec.mounts, .project = spec.project};
  std::erase_if(written.mounts, [](const Mount& mount) { return mount.read_only; });
  Strings names;
  for (const DataUse& use : DataOf(job, written)) names.push_back(use.volume.name);
  return names;
}

std::string ContestedVolume(const Assignment& first, const Assignment& second) {
  const bool is_one_project = first.container.project == second.container.project;
  if (first.job == second.job || !(first.sharers || second.sharers)) return "";
  const Strings theirs = WrittenVolumes(second.job, second.container);
  for (const std::string& name : WrittenVolumes(first.job, first.container)) {
    if (!IsAmong(name, theirs)) continue;
    if (is_one_project ? !ListsSharer(first, second, name) && !ListsSharer(second, first, name)
                       : (first.stop || second.stop) &&
                             IsSameServiceTwice(first.container, second.container, name)) {
      return name;
    }
  }
  return "";
}

bool Mounts(const std::string& job, const ContainerSpec& spec, const Volume& volume) {
  if (IsForeign(volume, spec.project)) return false;
  const std::string owner = OwnerOf(job, spec) + "/";
  const auto is_owner = [&owner](const std::string& user) { return user.starts_with(owner); };
  return (!volume.target.empty() && std::ranges::any_of(volume.users, is_owner)) ||
         std::ranges::any_of(DataOf(job, spec),
                             [&](const DataUse& use) { return use.volume.name == volume.name; });
}

}  // namespace stele::fleet
