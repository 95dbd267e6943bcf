#include "src/fleet/engine/volume_disk.h"

#include <fcntl.h>
#include <unistd.h>

#include <filesystem>
#include <optional>

#include "absl/strings/str_cat.h"
#include "src/base/descriptor.h"
#include "src/base/file_replacement.h"
#include "src/base/status_macros.h"
#include "src/command/system/files.h"
#include "src/fleet/engine/file_tree.h"
#include "src/fleet/engine/seeding.h"
#include "src/fleet/model/data.h"
#include "src/fleet/model/log_ticket.h"
#include "src/fleet/model/records.h"
#include "src/fleet/model/text.h"
#include "src/fleet/model/validation.h"

namespace stele::fleet {
namespace {

namespace fs = std::filesystem;

// A volume of the engine, so that it is on the file system of the others.
constexpr char kStagingVolume[] = "stele_transfers";
constexpr char kStagingDirectory[] = "data/~transfers";

bool IsThere(const fs::path& path) { return access(path.c_str(), F_OK) == 0; }

// A volume with a driver or with options is mounted only while a container has it.
fs::path PlainMountpoint(const Json& volume) {
  if (!volume.is_object()) return {};
  const fs::path place = TextAt(volume, "/Mountpoint");
  const bool is_plain =
      TextAt(volume, "/Driver") == "local" && MemberAt(volume, "/Options").empty();
  return is_plain && access(place.parent_path().c_str(), W_OK) == 0 ? place : fs::path();
}

absl::Status RenameDurably(const fs::path& from, const fs::path& to) {
  if (rename(from.c_str(), to.c_str()) == 0 && SyncParent(to) && SyncParent(from)) {
    return absl::OkStatus();
  }
  return SystemError("cannot rename " + from.string());
}

}  // namespace

VolumeDisk::VolumeDisk(const DockerApi& api, const InstanceFiles& files, fs::path state,
                       std::string host)
    : api_(api), files_(files), state_(std::move(state)), host_(std::move(host)) {}

absl::StatusOr<fs::path> VolumeDisk::Locate(const std::string& name, bool creates) const {
  if (!ValidateHostName(name).ok()) return absl::NotFoundError(Quoted(name) + " is not a volume");
  const fs::path stand_in = state_ / "data" / name;
  if (IsThere(stand_in) || (creates && IsStandIn(name))) return stand_in;
  absl::StatusOr<Json> volume = api_.Call({.url = "/volumes/" + name});
  if (creates && absl::IsNotFound(volume.status())) {
    volume =
        api_.Call({.method = "POST", .url = "/volumes/create", .json = JsonText({{"Name", name}})});
  }
  if (!volume.ok()) return volume.status();
  return PlainMountpoint(*volume);
}

absl::StatusOr<fs::path> VolumeDisk::PlaceOf(const std::string& name) const {
  absl::StatusOr<fs::path> place = Locate(name, false);
  if (!place.ok() || !place->empty()) return place;
  return absl::FailedPreconditionError(absl::StrCat(
      "volume ", name, " has a driver or options, or the agent cannot reach its directory"));
}

std::string VolumeDisk::TransferredPlaceOf(const std::string& name) const {
  const fs::path place = PlaceOf(name).value_or(fs::path());
  return place.empty() || ReadLabel(name, place).value_or(Volume()).content.empty() ? "" : place;
}

fs::path VolumeDisk::LabelPath(const std::string& name, const fs::path& place) const {
  return place.empty() ? state_ / "labels" / name : fs::path(place.string() + "~label");
}

std::optional<Volume> VolumeDisk::ReadLabel(const std::string& name, const fs::path& place) const {
  const absl::StatusOr<Volume> label = DecodeVolume(host_, name, ContentOf(LabelPath(name, place)));
  return label.ok() ? std::optional(*label) : std::nullopt;
}

absl::Status VolumeDisk::WriteLabel(const Volume& record, const fs::path& place) const {
  Volume label = LabelFrom(record);
  if (label.origin.empty()) label.origin = NewTicketSecret().substr(0, 16);
  return WriteDurably(LabelPath(label.name, place), Encode(label) + "\n");
}

absl::StatusOr<LocalVolumes> VolumeDisk::List() const {
  STELE_TRY_ASSIGN(const Json listed, api_.Call({.url = "/volumes"}));
  LocalVolumes volumes;
  for (const std::string& name : files_.StandIns()) {
    volumes[name] = {ReadLabel(name, state_ / "data" / name)};
  }
  if (!listed.is_object()) return volumes;
  for (const Json& volume : MemberAt(listed, "/Volumes")) {
    const std::string name = TextAt(volume, "/Name");
    if (!ValidateHostName(name).ok()) continue;
    const Json& labels = MemberAt(volume, "/Labels");
    volumes.insert({name,
                    {ReadLabel(name, PlainMountpoint(volume)),
                     labels.contains("com.docker.compose.project") ||
                         labels.contains("io.podman.compose.project")}});
  }
  return volumes;
}

absl::Status VolumeDisk::Label(const Volume& record) const {
  const std::scoped_lock lock(mutex_);
  if (record.pending) return Install(record);
  const absl::StatusOr<fs::path> place = Locate(record.name, false);
  return place.ok() ? WriteLabel(record, *place) : place.status();
}

absl::Status VolumeDisk::Claim(const Assignment& assignment) const {
  for (const Volume& wanted : LabelsFor(assignment)) {
    const std::scoped_lock lock(mutex_);
    const absl::StatusOr<fs::path> place = Locate(wanted.name, false);
    if (absl::IsNotFound(place.status())) continue;
    if (!place.ok()) return place.status();
    const std::optional<Volume> label = ReadLabel(wanted.name, *place);
    if (label && IsForeign(*label, wanted.project)) {
      return absl::FailedPreconditionError(
          absl::StrCat("volume ", wanted.name, " belongs to project ", label->project));
    }
    if (label) continue;
    STELE_TRY(WriteLabel(wanted, *place));
  }
  return absl::OkStatus();
}

absl::Status VolumeDisk::CheckUnmounted(const std::string& name, bool counts_stopped) const {
  STELE_TRY_ASSIGN(const Json containers, api_.Call({.url = "/containers/json?all=1"}));
  for (const Json& container : containers) {
    if (!counts_stopped && IsAmong(TextAt(container, "/State"),
                                   {"exited", "stopped", "dead", "created", "configured"})) {
      continue;
    }
    for (const Json& mount : MemberAt(container, "/Mounts")) {
      if (TextAt(mount, "/Name") != name && !TextAt(mount, "/Source").ends_with("/" + name)) {
        continue;
      }
      const bool will_stop = !counts_stopped && TextAt(container, "/Labels/stele.host") == host_;
      return {will_stop ? absl::StatusCode::kUnavailable : absl::StatusCode::kUnknown,
              "a container has it"};
    }
  }
  return absl::OkStatus();
}

absl::Status VolumeDisk::Remove(const std::string& name) const {
  const absl::StatusOr<fs::path> place = Locate(name, false);
  absl::Status status = place.status();
  if (IsAmong(name, files_.StandIns())) {
    // The engine does not know that the directory is a volume.
    status = CheckUnmounted(name, /*counts_stopped=*/true);
    if (status.ok()) status = files_.RemoveStandIn(name);
  } else if (status.ok()) {
    status = api_.Call({.method = "DELETE", .url = "/volumes/" + name}).status();
  }
  if (status.ok() && place.ok()) unlink(LabelPath(name, *place).c_str());
  return absl::IsNotFound(status) ? absl::OkStatus() : status;
}

absl::StatusOr<fs::path> VolumeDisk::Stage(const std::string& name,
                                           const std::string& content) const {
  absl::StatusOr<fs::path> top = state_ / kStagingDirectory;
  if (IsStandIn(name)) {
    FileTree::Open(top->parent_path()).IgnoreError();
    FileTree::Open(*top).IgnoreError();
  } else {
    top = Locate(kStagingVolume, true);
    // Another transfer may just have created it.
    if (!top.ok() || top->empty()) top = PlaceOf(kStagingVolume);
  }
  if (!top.ok()) return top;
  if (!ValidateHostName(content).ok()) return absl::InvalidArgumentError("malformed content ID");
  STELE_TRY(FileTree::Open(*top / content).status());
  return *top / content;
}

absl::Status VolumeDisk::Complete(const fs::path& stage) {
  if (!IsThere(stage / "data")) return absl::DataLossError("the copy was removed meanwhile");
  STELE_TRY(SyncFileSystem(stage));
  return WriteDurably(stage / "complete", "");
}

std::vector<fs::path> VolumeDisk::Stages() const {
  std::vector<fs::path> stages;
  for (const fs::path& top : {state_ / kStagingDirectory, PlaceOf(kStagingVolume).value_or("")}) {
    std::error_code ignored;
    for (const auto& entry : fs::directory_iterator(top, ignored)) stages.push_back(entry.path());
  }
  return stages;
}

// The former data becomes a released volume, which only an operator removes.
absl::Status VolumeDisk::SetAside(const Volume& record, const fs::path& place) const {
  std::error_code error;
  if (!IsThere(place) || (fs::is_empty(place, error) && fs::remove(place, error))) {
    return absl::OkStatus();
  }
  const Volume former = {
      .host = host_,
      .name = absl::StrCat(record.name, kReplacedInfix, ShortHash(record.content)),
      .project = record.project,
      .released = true,
      .cause = record.cause,
      .changed_at = record.changed_at};
  STELE_TRY_ASSIGN(const fs::path aside, Locate(former.name, true));
  STELE_TRY(WriteLabel(former, aside));
  return RenameDurably(place, aside);
}

// It can be repeated after a crash at any point. The label comes last, and no container starts
// before that.
absl::Status VolumeDisk::Install(const Volume& record) const {
  STELE_TRY_ASSIGN(const fs::path stage, Stage(record.name, record.content));
  if (!IsThere(stage / "complete")) {
    return absl::DataLossError(
        "the transferred data is gone; transfer it again, or choose a copy with `stele fleet "
        "volumes use --yes`");
  }
  absl::Status status = CheckUnmounted(record.name, /*counts_stopped=*/false);
  if (!status.ok()) return status;
  STELE_TRY_ASSIGN(const fs::path place, Locate(record.name, true));
  if (place.empty()) return absl::FailedPreconditionError("the volume is not a plain directory");
  if (IsThere(stage / "data")) {
    status = SetAside(record, place);
    if (status.ok()) unlink((place.string() + kSentSuffix).c_str());
    if (status.ok()) status = RenameDurably(stage / "data", place);
  }
  if (!status.ok()) return status;
  rename((stage / "data").concat(kSentSuffix).c_str(), (place.string() + kSentSuffix).c_str());
  return WriteLabel(record, place);
}

}  // namespace stele::fleet
