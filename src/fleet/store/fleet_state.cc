#include "src/fleet/store/fleet_state.h"

#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "src/base/status_macros.h"
#include "src/fleet/model/keys.h"
#include "src/fleet/model/records.h"
#include "src/fleet/model/text.h"
#include "src/fleet/model/volume_records.h"

namespace stele::fleet {
namespace {

template <typename Record>
absl::Status Keep(absl::StatusOr<Record> decoded, std::optional<Record>& target) {
  target.reset();
  if (!decoded.ok()) return decoded.status();
  target = *std::move(decoded);
  return absl::OkStatus();
}

absl::Status ApplyJob(FleetState& state, const std::string& name, const Entry& entry) {
  state.jobs.erase(name);
  if (!entry.value) return absl::OkStatus();
  StoredJob& stored = state.jobs[name] = {{}, entry.mod_revision};
  return Keep(DecodeJob(name, *entry.value), stored.job);
}

absl::Status ApplyHost(FleetState& state, const std::string& name, const Entry& entry) {
  state.hosts.erase(name);
  if (!entry.value) return absl::OkStatus();
  StoredHost& stored = state.hosts[name] = {{}, entry.mod_revision, entry.lease};
  return Keep(DecodeHost(name, *entry.value), stored.host);
}

absl::Status ApplyDrain(FleetState& state, const std::string& name, const Entry& entry) {
  state.drains.erase(name);
  if (!entry.value) return absl::OkStatus();
  const absl::StatusOr<Drain> drain = DecodeDrain(*entry.value);
  if (drain.ok()) state.drains[name] = *drain;
  return drain.status();
}

absl::Status ApplyAssignment(FleetState& state, const InstanceName& name, const Entry& entry) {
  Instance& instance = state.instances[name];
  instance.assignment.reset();
  state.malformed_assignments.erase(name);
  absl::Status decoded;
  if (entry.value) {
    decoded = Keep(DecodeAssignment(name.second, name.first, *entry.value), instance.assignment);
  }
  if (!decoded.ok()) state.malformed_assignments.insert(name);
  if (!instance.assignment && !instance.status) state.instances.erase(name);
  return decoded;
}

absl::Status ApplyStatus(FleetState& state, const InstanceName& name, const Entry& entry) {
  Instance& instance = state.instances[name];
  instance.status.reset();
  absl::Status decoded;
  if (entry.value) decoded = Keep(DecodeStatus(*entry.value), instance.status);
  if (!instance.assignment && !instance.status) state.instances.erase(name);
  return decoded;
}

// A malformed record still says where the data is.
absl::Status ApplyVolume(FleetState& state, const VolumeName& name, const Entry& entry) {
  state.volumes.erase(name);
  if (!entry.value) return absl::OkStatus();
  const absl::StatusOr<Volume> volume = DecodeVolume(name.second, name.first, *entry.value);
  state.volumes[name] = {volume.value_or(Volume{name.second, name.first}), entry.mod_revision};
  return volume.status();
}

absl::Status ApplyMark(FleetState& state, const std::string& host, const Entry& entry) {
  state.marks.erase(host);
  if (!entry.value) return absl::OkStatus();
  const absl::StatusOr<Mark> mark = DecodeMark(*entry.value);
  state.marks[host] = {mark.value_or(Mark()), entry.mod_revision};
  return mark.status();
}

absl::Status ApplyTransfer(FleetState& state, const Entry& entry) {
  state.transfers.erase(entry.key);
  if (!entry.value) return absl::OkStatus();
  const absl::StatusOr<Transfer> transfer = DecodeTransfer(*entry.value);
  if (transfer.ok()) state.transfers[entry.key] = *transfer;
  return transfer.status();
}

absl::Status ApplyNetworkJob(FleetState& state, const std::string& name, const Entry& entry) {
  state.network_jobs.erase(name);
  if (!entry.value) return absl::OkStatus();
  STELE_TRY_ASSIGN(state.network_jobs[name], DecodeNetworkJob(name, *entry.value));
  return absl::OkStatus();
}

absl::Status ApplyImageName(FleetState& state, const std::string& name, const Entry& entry) {
  state.images.erase(name);
  if (!entry.value) return absl::OkStatus();
  const absl::StatusOr<PushedImage> image = DecodePushedImage(name, *entry.value);
  if (image.ok()) (state.images[name] = *image).mod_revision = entry.mod_revision;
  return image.status();
}

// `path` is `releases/PROJECT/head` or `releases/PROJECT/JOB/HASH`.
absl::Status ApplyReleaseRecord(FleetState& state, const Strings& path, const Entry& entry) {
  StoredProject& project = state.projects[path[1]];
  if (path.size() == 3) {
    project.release.reset();
    project.mod_revision = entry.value ? entry.mod_revision : 0;
    return entry.value ? Keep(DecodeRelease(*entry.value), project.release) : absl::OkStatus();
  }
  const std::string id = path[2] + "/" + path[3];
  project.saved.erase(id);
  if (!entry.value) return absl::OkStatus();
  StoredJob& stored = project.saved[id] = {{}, entry.mod_revision};
  return Keep(DecodeJob(path[2], *entry.value), stored.job);
}

const Job* JobIn(const std::map<std::string, StoredJob>& jobs, const std::string& key) {
  const auto stored = jobs.find(key);
  return stored == jobs.end() || !stored->second.job ? nullptr : &*stored->second.job;
}

absl::Status ApplyEntry(FleetState& state, const Entry& entry) {
  const std::string& key = entry.key;
  if (key == kSequenceKey) state.sequence = entry.value ? entry.version : 0;
  if (key == kLeaderKey) {
    state.scheduler = entry.value ? DecodeSchedulerName(*entry.value).value_or("?") : "";
  }
  if (!key.starts_with(kRoot)) return absl::OkStatus();
  const Strings path = absl::StrSplit(key.substr(sizeof(kRoot) - 1), '/');
  if (key.starts_with(kJobsPrefix)) {
    return ApplyJob(state, key.substr(sizeof(kJobsPrefix) - 1), entry);
  }
  if (key.starts_with(kImageNamesPrefix)) {
    return ApplyImageName(state, key.substr(sizeof(kImageNamesPrefix) - 1), entry);
  }
  if (key.starts_with(kReleasesPrefix) && (path.size() == 4 || key == ReleaseKey(path[1]))) {
    return ApplyReleaseRecord(state, path, entry);
  }
  if (key.starts_with(kTlsPrefix)) return state.tls.Apply(entry);
  if (key.starts_with(kDrainsPrefix) && path.size() == 2) return ApplyDrain(state, path[1], entry);
  if (path.size() == 3 && key == HostKey(path[1])) return ApplyHost(state, path[1], entry);
  if (path.size() == 3 && key.starts_with(kStatusPrefix)) {
    return ApplyStatus(state, {path[2], path[1]}, entry);
  }
  if (path.size() == 4 && key == AssignmentKey(path[1], path[3])) {
    return ApplyAssignment(state, {path[3], path[1]}, entry);
  }
  if (path.size() == 4 && key == VolumeKey(path[1], path[3])) {
    return ApplyVolume(state, {path[3], path[1]}, entry);
  }
  if (path.size() == 3 && key == MarkKey(path[1])) return ApplyMark(state, path[1], entry);
  if (path.size() == 4 && key == TransferKey(path[1], path[3])) return ApplyTransfer(state, entry);
  if (path.size() == 3 && key == NetworkJobKey(path[2])) {
    return ApplyNetworkJob(state, path[2], entry);
  }
  if (path.size() == 3 && key == EndpointKey(path[2])) {
    state.endpoints.erase(path[2]);
    if (entry.value) state.endpoints.insert(path[2]);
  }
  return absl::OkStatus();  // belongs to another part, or to a later release
}

}  // namespace

Strings FleetState::Apply(const Changes& changes) {
  if (changes.is_snapshot) *this = {};
  Strings messages;
  for (const Entry& entry : changes.entries) {
    malformed.erase(entry.key);
    const absl::Status applied = ApplyEntry(*this, entry);
    if (applied.ok()) continue;
    malformed[entry.key] = std::string(applied.message());
    messages.push_back(MalformedMessage(entry.key, malformed[entry.key]));
  }
  revision = changes.revision;
  return messages;
}

const Job* StoredProject::Saved(const std::string& id) const { return JobIn(saved, id); }

const Job* StoredProject::InBaseline(const std::string& job) const {
  return release && release->baseline.jobs.contains(job) ? Saved(release->baseline.jobs.at(job))
                                                         : nullptr;
}

const Job* JobNamed(const FleetState& state, const std::string& name) {
  return JobIn(state.jobs, name);
}

const Host* HostNamed(const FleetState& state, const std::string& name) {
  const auto stored = state.hosts.find(name);
  return stored == state.hosts.end() || !stored->second.host ? nullptr : &*stored->second.host;
}

Strings JobsOfProject(const FleetState& state, const std::string& project) {
  Strings jobs;
  for (const auto& [name, stored] : state.jobs) {
    if (stored.job && stored.job->current.spec.container.project == project) jobs.push_back(name);
  }
  return jobs;
}

const StoredProject* ProjectNamed(const FleetState& state, const std::string& name) {
  const auto found = state.projects.find(name);
  return found == state.projects.end() || !found->second.release ? nullptr : &found->second;
}

std::string MalformedMessage(const std::string& key, const std::string& reason) {
  return absl::StrCat("skipping the malformed record ", Quoted(key), ": ", Printable(reason));
}

}  // namespace stele::fleet
