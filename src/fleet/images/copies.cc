#include "src/fleet/images/copies.h"

#include <algorithm>
#include <tuple>

#include "src/fleet/model/image.h"
#include "src/fleet/model/text.h"

namespace stele::fleet {

std::map<std::string, NeededImage> NeededImages(const FleetState& state) {
  std::map<std::string, NeededImage> needed;
  const auto note = [&needed](const ContainerSpec& spec) -> NeededImage& {
    return needed
        .try_emplace(spec.image_id, NeededImage{CanonicalImageName(spec.image), spec.image_arch})
        .first->second;
  };
  for (const auto& [name, image] : state.images) needed[image.id] = {name, image.arch, true};
  for (const auto& [name, stored] : state.jobs) {
    if (!stored.job) continue;
    note(stored.job->current.spec.container).jobs.insert(name);
    if (stored.job->earlier) note(stored.job->earlier->spec.container);
    if (!stored.job->previous) continue;
    NeededImage& previous = note(stored.job->previous->spec.container);
    if (!previous.jobs.contains(name)) previous.previous.insert(name);
  }
  for (const auto& [name, project] : state.projects) {
    if (!project.release || (project.release->HasEnded() && JobsOfProject(state, name).empty())) {
      continue;
    }
    for (const std::string& id : project.release->SavedIds()) {
      const Job* saved = project.Saved(id);
      if (saved == nullptr) continue;
      const bool is_baseline = saved == project.InBaseline(saved->name);
      const bool is_earlier =
          std::ranges::contains(project.release->earlier.jobs, id, &StringMap::value_type::second);
      if (project.release->HasEnded() && !is_baseline && !is_earlier) continue;
      NeededImage& image = note(saved->current.spec.container);
      if (is_baseline && !image.jobs.contains(saved->name)) image.previous.insert(saved->name);
    }
  }
  for (const auto& [name, instance] : state.instances) {
    const std::optional<Assignment>& assignment = instance.assignment;
    if (assignment && !assignment->container.image_id.empty() && !assignment->finished) {
      note(assignment->container).jobs.insert(assignment->job);
    }
  }
  needed.erase("");
  for (const auto& [name, stored] : state.hosts) {
    if (!stored.host) continue;
    for (const std::string& id : stored.host->images) {
      if (needed.contains(id)) needed[id].holders.push_back(name);
    }
  }
  return needed;
}

std::vector<const Host*> ImageHosts(const FleetState& state) {
  std::vector<const Host*> hosts;
  for (const auto& [name, stored] : state.hosts) {
    if (stored.host && !stored.host->url.empty() && !state.drains.contains(name)) {
      hosts.push_back(&*stored.host);
    }
  }
  return hosts;
}

Strings HostsForCopy(const FleetState& state, const std::string& id, const std::string& arch) {
  std::vector<const Host*> hosts = ImageHosts(state);
  if (std::erase_if(hosts, [&id](const Host* host) { return IsAmong(id, host->images); }) >=
      kImageCopies) {
    return {};
  }
  // A host with other images probably has most of the layers.
  std::ranges::stable_sort(hosts, std::greater(), [&arch](const Host* host) {
    return std::tuple(RunsOn(arch, host->arch), !host->images.empty());
  });
  Strings names;
  for (const Host* host : hosts) names.push_back(host->name);
  return names;
}

}  // namespace stele::fleet
