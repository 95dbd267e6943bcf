#include "src/fleet/scheduler/data_map.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "src/fleet/model/volume_label.h"

namespace stele::fleet {
namespace {

bool HasUser(const Volume& copy, const std::string& user) {
  return std::ranges::contains(copy.users, user);
}

std::string LabelOf(const Volume& volume) {
  return volume.path.empty() ? "volume " + volume.name : "path " + volume.path;
}

Hold Undecided(const Hold& among) {
  return {{},
          among.volume,
          absl::StrCat(among.volume, " is on ", absl::StrJoin(among.hosts, " and "),
                       "; choose one with `stele fleet volumes use`")};
}

// The latest of the copies of one slot. Copies with different histories cannot be compared.
Hold LatestOf(const std::vector<const Volume*>& copies) {
  const auto rank = [](const Volume* copy) { return std::pair(copy->filled, copy->generation); };
  const Volume* latest = std::ranges::max(copies, {}, rank);
  Hold hold = {{}, LabelOf(*latest)};
  for (const Volume* copy : copies) {
    if (rank(copy) == rank(latest) || (copy->filled && copy->origin != latest->origin)) {
      hold.hosts.insert(copy->host);
    }
  }
  return hold.hosts.size() > 1 && latest->filled ? Undecided(hold) : hold;
}

// A copy that was moved away proves that there is a later one, even if the store has no record.
std::optional<Hold> AwaitSuccessor(const Volume& copy, const std::map<std::string, Volume>& all) {
  const auto is_later = [&copy](const auto& each) {
    return each.second.generation > copy.generation;
  };
  if (copy.moved_to.empty() || copy.remove || std::ranges::any_of(all, is_later)) {
    return std::nullopt;
  }
  return Hold{{},
              LabelOf(copy),
              absl::StrCat(LabelOf(copy), " was moved to ", copy.moved_to,
                           ", which has not reported it; if it is gone, `stele fleet volumes` can "
                           "`restore` it, or `use` or `rm` the older copy on ",
                           copy.host)};
}

// Reduces `hold` to the hosts that `other` allows too.
void Narrow(std::optional<Hold>& hold, const std::optional<Hold>& other) {
  if (!other || (hold && hold->hosts.empty())) return;
  if (!hold || other->hosts.empty()) {
    hold = other;
    return;
  }
  std::erase_if(hold->hosts, [&](const std::string& host) { return !other->hosts.contains(host); });
  if (!hold->hosts.empty()) return;
  hold->problem = absl::StrCat(hold->volume, " and ", other->volume,
                               " are on different hosts; see `stele fleet volumes`");
}

}  // namespace

JobData::JobData(const Job& of, const ContainerSpec& spec)
    : job(of), container(spec), uses(DataOf(of.name, spec)) {}

std::string JobData::User(int64_t slot) const {
  return absl::StrCat(OwnerOf(job.name, job.current.spec.container), "/", job.global ? 0 : slot);
}

DataMap::DataMap(const FleetState& state) : state_(state) {
  for (const auto& [name, stored] : state.volumes) {
    copies_[name.first][name.second] = stored.volume;
    if (stored.volume.target.empty()) continue;
    for (const std::string& user : stored.volume.users) image_copies_[user].insert(name);
  }
  for (auto& [name, copies] : copies_) ReleaseSuperseded(copies);
  for (const auto& [name, stored] : state.jobs) {
    if (stored.job) owners_.insert(OwnerOf(name, stored.job->current.spec.container));
    if (!stored.job || stored.job->global) continue;
    for (const DataUse& use : DataOf(name, stored.job->current.spec.container)) {
      if (use.shared) sharers_[use.volume.name].push_back(&*stored.job);
    }
  }
}

// Releases each copy that has a later generation. A store that was restored from before a move has
// the old copy as active, and then learns of the new one.
void DataMap::ReleaseSuperseded(Copies& copies) {
  for (auto& [host, copy] : copies) {
    for (const auto& [other, later] : copies) {
      if (!IsActive(copy) || later.generation <= copy.generation || later.origin.empty() ||
          later.origin != copy.origin || !IsActive(later)) {
        continue;
      }
      copy.released = true;
      copy.pending = false;
      copy.moved_to = other;
      changed_.emplace(copy.name, host);
    }
  }
}

const DataMap::Copies& DataMap::CopiesOf(const std::string& name) const {
  static const auto* const none = new Copies;
  const auto found = copies_.find(name);
  return found == copies_.end() ? *none : found->second;
}

std::vector<const Volume*> DataMap::ImageCopiesOf(const std::string& user) const {
  std::vector<const Volume*> copies;
  const auto found = image_copies_.find(user);
  if (found == image_copies_.end()) return copies;
  for (const auto& [name, host] : found->second) {
    const Volume& copy = copies_.at(name).at(host);
    if (HasUser(copy, user) && !copy.remove) copies.push_back(&copy);
  }
  return copies;
}

// `stele.JOB.NAME` is for that job alone, and for the others of its project if it has one.
bool DataMap::MayUse(const JobData& data, const std::string& name) const {
  const Strings parts = absl::StrSplit(name, absl::MaxSplits('.', 2));
  if (parts[0] != "stele" || parts.size() < 3 || parts[1] == data.job.name) return true;
  const std::string& project = data.container.project;
  const auto named = state_.jobs.find(parts[1]);
  const bool is_in_project = named != state_.jobs.end() && named->second.job &&
                             named->second.job->current.spec.container.project == project;
  return !project.empty() &&
         (is_in_project || std::ranges::any_of(CopiesOf(name), [&](const auto& copy) {
            return copy.second.project == project;
          }));
}

bool DataMap::WasLeftTo(const JobData& data, int64_t slot, const Volume& copy) const {
  const std::string suffix = absl::StrCat("/", slot);
  return std::ranges::any_of(copy.users, [&](const std::string& user) {
    return user.starts_with(data.container.project + ".") && user.ends_with(suffix) &&
           !owners_.contains(user.substr(0, user.rfind('/')));
  });
}

std::optional<Hold> DataMap::HoldOf(const JobData& data, const DataUse& use, int64_t slot) const {
  const std::string user = data.User(slot);
  Hold own = {{}, LabelOf(use.volume)};
  if (!MayUse(data, use.volume.name)) {
    return Hold{{}, own.volume, own.volume + " belongs to another job"};
  }
  Hold used = own;
  Hold unused = own;  // found by an agent, or chosen by a command
  std::vector<const Volume*> mine;
  std::vector<const Volume*> inherited;
  const bool is_held = !data.job.global && !data.container.disposable;
  const Copies& copies = CopiesOf(use.volume.name);
  for (const auto& [host, copy] : copies) {
    if (IsForeign(copy, data.container.project)) {
      own.problem = absl::StrCat(own.volume, " on ", host, " belongs to project ", copy.project,
                                 "; apply the file again to get this project's own");
      continue;
    }
    const bool is_mine = HasUser(copy, user) || WasLeftTo(data, slot, copy);
    std::optional<Hold> awaited = AwaitSuccessor(copy, copies);
    if (awaited && is_held && (is_mine || use.shared)) return awaited;
    if (!IsActive(copy)) continue;
    if (is_mine) (HasUser(copy, user) ? mine : inherited).push_back(&copy);
    (copy.users.empty() ? unused : used).hosts.insert(host);
  }
  if (!is_held) return std::nullopt;
  if (!mine.empty() || !inherited.empty()) return LatestOf(mine.empty() ? inherited : mine);
  if (use.shared && !used.hosts.empty()) return used;
  if (!own.problem.empty()) return own;
  if (unused.hosts.empty()) return std::nullopt;
  return std::ssize(unused.hosts) <= (use.shared ? 1 : data.job.count) ? unused : Undecided(unused);
}

std::optional<Hold> DataMap::HoldOf(const JobData& data, int64_t slot) const {
  std::optional<Hold> hold;
  if (data.uses.empty() && image_copies_.empty()) return hold;
  for (const DataUse& use : data.uses) Narrow(hold, HoldOf(data, use, slot));
  if (data.job.global || data.container.disposable) return hold;
  for (const Volume* copy : ImageCopiesOf(data.User(slot))) {
    if (IsActive(*copy)) Narrow(hold, Hold{{copy->host}, LabelOf(*copy)});
    Narrow(hold, AwaitSuccessor(*copy, CopiesOf(copy->name)));
  }
  if (hold) return hold;
  // The slot has no data yet, and must create it on the host of the jobs that will share it.
  for (const Job* sharer : SharersOf(data)) {
    const JobData theirs(*sharer, sharer->current.spec.container);
    for (const DataUse& use : theirs.uses) Narrow(hold, HoldOf(theirs, use, 1));
    for (const Volume* copy : ImageCopiesOf(theirs.User(1))) {
      if (IsActive(*copy)) Narrow(hold, Hold{{copy->host}, LabelOf(*copy)});
    }
  }
  return hold;
}

std::vector<const Job*> DataMap::SharersOf(const JobData& data) const {
  std::vector<const Job*> jobs;
  std::set<std::string> seen = {data.job.name};
  const auto add_users_of = [&](const std::vector<DataUse>& uses) {
    for (const DataUse& use : uses) {
      const auto users = sharers_.find(use.volume.name);
      if (!use.shared || users == sharers_.end()) continue;
      for (const Job* job : users->second) {
        if (seen.insert(job->name).second) jobs.push_back(job);
      }
    }
  };
  if (!data.job.global) add_users_of(data.uses);
  for (size_t next = 0; next < jobs.size();) {
    const Job& job = *jobs[next++];
    add_users_of(DataOf(job.name, job.current.spec.container));
  }
  return jobs;
}

std::string DataMap::RemovalOn(const std::string& host, const JobData& data) const {
  for (const DataUse& use : data.uses) {
    const Copies& copies = CopiesOf(use.volume.name);
    if (copies.contains(host) && copies.at(host).remove) return use.volume.name;
  }
  return "";
}

std::string DataMap::OlderCopyOn(const std::string& host, const JobData& data, int64_t slot) const {
  Strings names;
  for (const DataUse& use : data.uses) names.push_back(use.volume.name);
  for (const auto& [target, name] : ImageVolumesOf(data, slot, host)) names.push_back(name);
  for (const std::string& name : names) {
    const Copies& copies = CopiesOf(name);
    if (copies.contains(host) && !copies.at(host).moved_to.empty()) return name;
  }
  return "";
}

StringMap DataMap::ImageVolumesOf(const JobData& data, int64_t slot,
                                  const std::string& host) const {
  StringMap volumes;
  if (data.container.disposable) return volumes;
  for (const Volume* copy : ImageCopiesOf(data.User(slot))) {
    if (copy->host == host) volumes[copy->target] = copy->name;
  }
  return volumes;
}

bool DataMap::HasImageVolumes(const JobData& data, int64_t slot) const {
  return !data.container.disposable && !ImageCopiesOf(data.User(slot)).empty();
}

void DataMap::Put(const JobData& data, const Volume& wanted, int64_t slot, const std::string& host,
                  bool revives) {
  const std::string user = data.User(slot);
  Copies& copies = copies_[wanted.name];
  const auto [place, is_new] = copies.try_emplace(host, wanted);
  Volume& copy = place->second;
  const Volume before = copy;
  if (copy.remove || (copy.released && !revives)) return;
  if (!copy.moved_to.empty() || IsForeign(copy, data.container.project)) return;
  if ((is_new || copy.released) && !data.container.disposable) {
    // The new copy replaces the copies that an operator has released.
    for (const auto& [other, left] : copies) {
      if (left.released) copy.generation = std::max(copy.generation, left.generation + 1);
    }
    copy.content.clear();
    copy.cause.clear();
  }
  copy.host = host;
  copy.released = data.container.disposable;
  copy.filled = (copy.filled && !before.released) || wanted.filled;
  if (copy.project.empty()) copy.project = wanted.project;
  if (copy.source.empty()) copy.source = wanted.source;
  if (copy.target.empty()) copy.target = wanted.target;
  if (!HasUser(copy, user)) copy.users.push_back(user);
  if (!is_new && copy == before) return;
  changed_.emplace(wanted.name, host);
  if (!copy.target.empty()) image_copies_[user].emplace(wanted.name, host);
  if (data.job.global) return;
  // The slot must never return to a copy that it has left.
  for (auto& [other, left] : copies) {
    // Only an operator decides against labelled data that may be the latest.
    if (!left.origin.empty() && !data.container.disposable) continue;
    if (other == host || !IsActive(left) || std::erase(left.users, user) == 0) continue;
    left.released = left.users.empty();
    changed_.emplace(wanted.name, other);
  }
}

void DataMap::Claim(const JobData& data, int64_t slot, const std::string& host) {
  for (const DataUse& use : data.uses) Put(data, use.volume, slot, host, /*revives=*/true);
  for (const auto& [target, name] : ImageVolumesOf(data, slot, host)) {
    Put(data, {host, name}, slot, host, /*revives=*/true);
  }
}

void DataMap::Notice(const JobData& data, const Assignment& assignment,
                     const InstanceStatus& status) {
  for (DataUse& use : DataOf(assignment.job, assignment.container)) {
    use.volume.filled = status.has_run && use.volume.path.empty();
    Put(data, use.volume, assignment.slot, assignment.host, /*revives=*/false);
  }
  if (status.image_volumes.empty() || data.container.disposable) return;
  const StringMap known = ImageVolumesOf(data, assignment.slot, assignment.host);
  const ContainerSpec& spec = data.job.current.spec.container;
  const std::optional<Hold> hold = HoldOf(data, assignment.slot);
  const bool is_astray = hold && !hold->hosts.contains(assignment.host);
  for (const auto& [target, name] : status.image_volumes) {
    if (known.contains(target) ? known.at(target) != name : name.empty() && is_astray) continue;
    const int64_t slot = data.job.global ? 0 : assignment.slot;
    Put(data,
        {.host = "",
         .name = name.empty() ? ImageVolumeName(assignment.job, spec, slot, target) : name,
         .project = spec.project,
         .target = target,
         .filled = status.has_run && !name.empty()},
        assignment.slot, assignment.host, /*revives=*/false);
  }
}

Strings DataMap::FilledVolumesOf(const Assignment& assignment) const {
  Strings names;
  for (const DataUse& use : DataOf(assignment.job, assignment.container)) {
    names.push_back(use.volume.name);
  }
  for (const auto& [target, name] : assignment.image_volumes.value_or(StringMap())) {
    names.push_back(name);
  }
  std::erase_if(names, [&](const std::string& name) {
    const auto copy = CopiesOf(name).find(assignment.host);
    return copy == CopiesOf(name).end() || !copy->second.filled || !IsActive(copy->second);
  });
  return names;
}

void DataMap::AssignBackups() {
  std::vector<const Job*> jobs;
  for (const auto& [name, stored] : state_.jobs) {
    if (stored.job && stored.job->current.spec.backup) jobs.push_back(&*stored.job);
  }
  for (auto& [name, copies] : copies_) {
    for (auto& entry : copies) {
      Volume& copy = entry.second;
      const auto found = std::ranges::find_if(jobs, [&copy](const Job* job) {
        return IsActive(copy) && copy.path.empty() &&
               Mounts(job->name, job->current.spec.container, copy);
      });
      const std::string job = found == jobs.end() ? "" : (*found)->name;
      const auto policy = found == jobs.end() ? std::nullopt : (*found)->current.spec.backup;
      if (copy.backup == policy && copy.backup_job == job) continue;
      copy.backup = policy;
      copy.backup_job = job;
      copy.backup_due = absl::InfiniteFuture();  // its agent sets it
      copy.backup_problem.clear();
      copy.repository_problem.clear();
      changed_.emplace(name, copy.host);
    }
  }
}

std::vector<Volume> DataMap::Changes() const {
  std::vector<Volume> changes;
  for (const VolumeName& name : changed_) {
    const Volume& copy = copies_.at(name.first).at(name.second);
    const auto stored = state_.volumes.find(name);
    if (stored == state_.volumes.end() || stored->second.volume != copy) changes.push_back(copy);
  }
  return changes;
}

}  // namespace stele::fleet
