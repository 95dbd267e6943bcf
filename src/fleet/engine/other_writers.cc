#include "src/fleet/engine/other_writers.h"

#include <algorithm>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "src/command/system/log.h"
#include "src/fleet/model/text.h"
#include "src/fleet/model/volume_label.h"

namespace stele::fleet {
namespace {

bool IsWritingTo(const Json& container, const Volume& volume) {
  if (IsAmong(TextAt(container, "/State"),
              {"exited", "stopped", "dead", "created", "configured", "initialized"})) {
    return false;
  }
  return std::ranges::any_of(MemberAt(container, "/Mounts"), [&volume](const Json& mount) {
    if (!mount.is_object() || MemberAt(mount, "/RW") == false) return false;
    const std::string source = TextAt(mount, "/Source");
    return TextAt(mount, "/Name") == volume.name ||
           (IsOwnVolume(volume.name) ? absl::StrContains(source + "/", "/" + volume.name + "/")
                                     : !source.empty() && source == volume.path);
  });
}

absl::Status OtherWriterError(const Json& container, const std::string& volume) {
  const std::string owner = TextAt(container, "/Labels/stele.host");
  return absl::FailedPreconditionError(absl::StrCat(
      "the container ", absl::StripPrefix(TextAt(container, "/Names/0"), "/"),
      owner.empty() ? "" : " of an agent named ", owner, " can write to volume ", volume,
      "; stop and remove it with docker or podman, or let it mount the volume read-only"));
}

absl::Status CheckWriters(const DockerApi& api, const std::string& host,
                          const std::vector<Volume>& volumes, const std::string& job) {
  if (volumes.empty()) return absl::OkStatus();
  const absl::StatusOr<Json> containers = api.Call({.url = "/containers/json?all=1"});
  // A listing that fails is no failure of the job.
  if (!containers.ok()) return absl::UnavailableError(containers.status().message());
  for (const Json& container : *containers) {
    const std::string owner = TextAt(container, "/Labels/stele.host");
    if (owner == host) continue;
    const bool may_share = !job.empty() && TextAt(container, "/Labels/stele.job") != job;
    for (const Volume& volume : volumes) {
      if (may_share && !IsOwnVolume(volume.name)) continue;
      if (!IsWritingTo(container, volume)) continue;
      absl::Status error = OtherWriterError(container, volume.name);
      if (job.empty() || !owner.empty()) return error;
      LogWarning(absl::StrCat("starting ", job, " although ", error.message()));
    }
  }
  return absl::OkStatus();
}

}  // namespace

absl::Status CheckNoOtherWriter(const DockerApi& api, const std::string& host,
                                const Strings& volumes) {
  std::vector<Volume> named;
  for (const std::string& name : volumes) named.push_back({.host = host, .name = name});
  return CheckWriters(api, host, named, "");
}

absl::Status CheckNoOtherWriter(const DockerApi& api, const Assignment& assignment) {
  Strings written = WrittenVolumes(assignment.job, assignment.container);
  for (const auto& [target, name] : assignment.image_volumes.value_or(StringMap())) {
    written.push_back(name);
  }
  std::vector<Volume> volumes = LabelsFor(assignment);
  std::erase_if(volumes, [&written](const Volume& each) { return !IsAmong(each.name, written); });
  return CheckWriters(api, assignment.host, volumes, assignment.job);
}

}  // namespace stele::fleet
