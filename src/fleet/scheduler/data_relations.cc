#include "src/fleet/scheduler/data_relations.h"

#include <algorithm>
#include <set>

#include "src/fleet/model/data.h"
#include "src/fleet/model/text.h"
#include "src/fleet/model/volume_label.h"
#include "src/fleet/scheduler/succession.h"

namespace stele::fleet {
namespace {

bool DependsOnAny(const FleetState& state, const std::string& job, const Strings& others,
                  std::set<std::string>& seen) {
  if (IsAmong(job, others)) return true;
  const auto stored = state.jobs.find(job);
  return seen.insert(job).second && stored != state.jobs.end() && stored->second.job &&
         std::ranges::any_of(stored->second.job->current.spec.after, [&](const Dependency& each) {
           return DependsOnAny(state, each.job, others, seen);
         });
}

}  // namespace

std::vector<Volume> InnerVolumesOf(const FleetState& state, const Volume& outer) {
  std::vector<Volume> inner;
  for (const std::string& job : JobsWith(state, outer)) {
    const ContainerSpec& spec = state.jobs.at(job).job->current.spec.container;
    for (const auto& [key, stored] : state.volumes) {
      const Volume& other = stored.volume;
      if (other.host != outer.host || !IsActive(other) || !Mounts(job, spec, other)) continue;
      const Mount* nearest = nullptr;
      for (const Mount& mount : spec.mounts) {
        if (IsAnonymous(mount) || !(other.target + "/").starts_with(mount.target + "/")) continue;
        if (nearest == nullptr || mount.target.size() > nearest->target.size()) nearest = &mount;
      }
      if (nearest != nullptr && nearest->target != other.target &&
          VolumeNameOf(job, *nearest) == outer.name) {
        inner.push_back(other);
      }
    }
  }
  return inner;
}

Strings MigrationsOf(const FleetState& state, const Volume& volume) {
  const Strings users = JobsWith(state, volume);
  std::set<std::string> migrations;
  for (const auto& [name, stored] : state.jobs) {
    if (!stored.job) continue;
    for (const Dependency& awaited : stored.job->current.spec.after) {
      const auto found = state.jobs.find(awaited.job);
      if (awaited.condition != Dependency::Condition::kCompleted || found == state.jobs.end() ||
          !found->second.job) {
        continue;
      }
      const JobSpec& spec = found->second.job->current.spec;
      // A task that names no dependency may use any database of its project.
      const bool may_use_any = spec.after.empty() && !KeepsData(spec.container) &&
                               spec.container.project == volume.project;
      std::set<std::string> seen;
      if (may_use_any || DependsOnAny(state, awaited.job, users, seen)) {
        migrations.insert(awaited.job);
      }
    }
  }
  return {migrations.begin(), migrations.end()};
}

// The scheduler writes the job's record when a run has completed.
bool HasUnmigratedData(const FleetState& state, const std::string& job) {
  const auto stored = state.jobs.find(job);
  return stored != state.jobs.end() && std::ranges::any_of(state.volumes, [&](const auto& each) {
           const int64_t replaced = each.second.volume.replaced_revision;
           return replaced != 0 && replaced >= stored->second.mod_revision &&
                  replaced <= state.revision &&
                  IsAmong(job, MigrationsOf(state, each.second.volume));
         });
}

}  // namespace stele::fleet
