#include "src/fleet/engine/docker_engine.h"

#include <sys/stat.h>

#include <algorithm>
#include <ctime>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/time/clock.h"
#include "src/base/status_macros.h"
#include "src/command/system/files.h"
#include "src/fleet/engine/container_options.h"
#include "src/fleet/engine/default_bridge.h"
#include "src/fleet/engine/former_names.h"
#include "src/fleet/engine/other_writers.h"
#include "src/fleet/model/traffic_ports.h"
#include "src/fleet/model/volume_records.h"

namespace stele::fleet {
namespace {

absl::Status UnlessAbsent(const absl::Status& status) {
  return absl::IsNotFound(status) ? absl::OkStatus() : status;
}

absl::Time BootedAt() {
  timespec uptime = {};
  clock_gettime(CLOCK_BOOTTIME, &uptime);
  return absl::Now() - absl::DurationFromTimespec(uptime);
}

}  // namespace

DockerEngine::DockerEngine(std::string socket, ContainerDefaults defaults)
    : api_(std::move(socket)),
      defaults_(std::move(defaults)),
      images_(api_, defaults_.settings, defaults_.state_directory, defaults_.provide_image),
      files_(defaults_.state_directory, defaults_.settings.secret_key_file),
      volumes_(api_, files_, defaults_.state_directory, defaults_.host) {}

// With the host's name, so that agents which share an engine cannot touch each other's containers.
std::string DockerEngine::NameOf(const std::string& instance) const {
  return absl::StrCat(instance, ".", defaults_.host);
}

std::string DockerEngine::PathOf(const std::string& instance) const {
  return "/containers/" + UrlEscaped(NameOf(instance));
}

absl::StatusOr<std::vector<Container>> DockerEngine::List() const { return ListWith({}); }

absl::StatusOr<std::vector<Container>> DockerEngine::ListWith(const Strings& labels) const {
  STELE_TRY_ASSIGN(const Json entries,
                   ListAndAdopt(api_, defaults_.state_directory, defaults_.host, labels));
  std::vector<Container> containers;
  for (const Json& entry : entries) {
    std::optional<Container> container = ContainerOf(entry);
    if (!container) continue;
    if (container->state == Container::State::kExited) {
      const absl::StatusOr<Json> details =
          api_.Call({.url = PathOf(container->instance) + "/json"});
      if (absl::IsNotFound(details.status())) continue;
      if (!details.ok()) return Explained(details.status(), "cannot inspect a container");
      container->exit_code = ExitCodeOf(*details, BootedAt());
    }
    containers.push_back(*std::move(container));
  }
  return containers;
}

// A host that was set up again, or whose volumes were pruned, must not serve empty data.
absl::Status DockerEngine::CheckFilledVolumes(const Assignment& assignment) const {
  for (const std::string& name : assignment.filled_volumes) {
    if (std::ranges::contains(files_.StandIns(), name)) continue;
    absl::Status found = api_.Call({.url = "/volumes/" + UrlEscaped(name)}).status();
    if (absl::IsNotFound(found)) {
      return absl::DataLossError(
          absl::StrCat("volume ", name,
                       " is gone from this host. Restore it; or to start empty, stop the job and "
                       "run `stele fleet volumes rm ",
                       name, " --yes`"));
    }
    if (!found.ok()) return found;
  }
  return absl::OkStatus();
}

// The engine would silently make an empty local volume for a name that it does not know.
absl::Status DockerEngine::PrepareVolumes(const Assignment& assignment) const {
  for (const Mount& mount : assignment.container.mounts) {
    if (!mount.external && mount.driver.empty() && mount.driver_options.empty()) continue;
    absl::Status status = api_.Call({.url = "/volumes/" + mount.volume}).status();
    if (absl::IsNotFound(status) && !mount.external) {
      const Json volume = {
          {"Name", mount.volume}, {"Driver", mount.driver}, {"DriverOpts", mount.driver_options}};
      status = api_.Call({.method = "POST", .url = "/volumes/create", .json = JsonText(volume)})
                   .status();
    }
    if (!status.ok()) {
      return Explained(status, (mount.external ? "external volume " : "volume ") + mount.volume);
    }
  }
  return absl::OkStatus();
}

// Only podman's own API shows an image's HEALTHCHECK, and its /info can take many seconds.
absl::StatusOr<Preparation> DockerEngine::Survey(const Assignment& assignment) const {
  STELE_TRY_ASSIGN(const Json image, images_.Inspect(assignment));
  Preparation prepared;
  if (image.is_object()) prepared.image = image;
  absl::StatusOr<Json> about =
      api_.Call({.url = "/libpod/images/" + ImageNameOf(assignment) + "/json"});
  if (about.ok() && about->contains("Healthcheck") && prepared.image["Config"].is_object()) {
    prepared.image["Config"]["Healthcheck"] = about->at("Healthcheck");
  }
  if (absl::IsNotFound(about.status())) about = api_.Call({.url = "/info"});
  if (absl::IsUnavailable(about.status())) return about.status();
  if (about.ok() && about->is_object()) prepared.log_driver = TextAt(*about, "/LoggingDriver");
  return prepared;
}

absl::Status DockerEngine::Create(const Assignment& assignment, const StringMap& paths) const {
  STELE_TRY_ASSIGN(Preparation prepared, Survey(assignment));
  prepared.paths = paths;
  STELE_TRY(PrepareVolumes(assignment));
  const Json body = CreateBody(WithTemplatesFilled(assignment), defaults_, prepared);
  return api_
      .Call({.method = "POST",
             .url = "/containers/create?name=" + UrlEscaped(NameOf(assignment.id)),
             .json = JsonText(body)})
      .status();
}

// When podman first uses a volume, it resets the owner and the mode of its top directory.
absl::Status DockerEngine::KeepOwners(const Assignment& assignment) const {
  std::map<std::string, struct stat> tops;
  for (const Volume& volume : LabelsFor(assignment)) {
    const std::string place = volumes_.TransferredPlaceOf(volume.name);
    if (struct stat about = {}; stat(place.c_str(), &about) == 0) tops[place] = about;
  }
  if (tops.empty()) return absl::OkStatus();
  api_.Call({.method = "POST", .url = "/libpod" + PathOf(assignment.id) + "/init"}).IgnoreError();
  for (const auto& [place, about] : tops) {
    if (chown(place.c_str(), about.st_uid, about.st_gid) != 0 ||
        chmod(place.c_str(), about.st_mode) != 0) {
      return SystemError("cannot set the owner of " + place);
    }
  }
  return absl::OkStatus();
}

absl::Status DockerEngine::SaveMark(const SavedMark& mark) const {
  return WriteDurably(std::filesystem::path(defaults_.state_directory) / kMarkFile, Encode(mark));
}

absl::StatusOr<Container> DockerEngine::Run(const Assignment& assignment) const {
  ForgetChecks(assignment.id);
  STELE_TRY(CheckFilledVolumes(assignment));
  STELE_TRY(CheckNoOtherWriter(api_, assignment));
  // Also for a container that exists, because a reboot takes its secrets away.
  const absl::StatusOr<StringMap> paths = files_.Prepare(assignment);
  if (!paths.ok()) return Explained(paths.status(), "cannot prepare its files");
  const HttpCall start = {.method = "POST", .url = PathOf(assignment.id) + "/start"};
  STELE_TRY(volumes_.Claim(assignment));
  absl::Status started = api_.Call(start).status();
  if (absl::IsNotFound(started)) {
    const absl::Status created = Create(assignment, *paths);
    if (!created.ok()) return Explained(created, "cannot create the container");
    started = volumes_.Claim(assignment);
    if (started.ok()) started = KeepOwners(assignment);
    if (started.ok()) started = api_.Call(start).status();
  }
  if (!started.ok()) {
    // The next attempt gets a new container, with other ports.
    if (!absl::IsUnavailable(started)) {
      Remove(assignment.id, absl::ZeroDuration(), false).IgnoreError();
    }
    return Explained(started, "cannot start the container");
  }
  PinDefaultBridge();
  absl::StatusOr<std::vector<Container>> listed =
      ListWith({absl::StrCat(kInstanceLabel, "=", assignment.id)});
  if (!listed.ok()) return absl::UnavailableError(listed.status().message());
  if (listed->empty()) return absl::UnknownError("its container was removed");
  return std::move(listed->front());
}

absl::Status DockerEngine::Stop(const std::string& instance, absl::Duration grace) const {
  PinDefaultBridge();  // an earlier agent may have started the containers
  ForgetChecks(instance);
  const int64_t seconds = absl::ToInt64Seconds(absl::Ceil(grace, absl::Seconds(1)));
  return UnlessAbsent(api_.Call({.method = "POST",
                                 .url = absl::StrCat(PathOf(instance), "/stop?t=", seconds),
                                 .timeout = grace + DockerApi::kCallTimeout})
                          .status());
}

absl::Status DockerEngine::Remove(const std::string& instance, absl::Duration grace,
                                  bool keeps_output) const {
  absl::Status stopped = Stop(instance, grace);
  if (absl::IsUnavailable(stopped)) return stopped;
  if (keeps_output) {
    constexpr int64_t kKeptLines = 200;
    static constexpr size_t kKeptBytes = 64 << 10;
    std::string output;
    const auto keep_end = [&output](std::string_view data) {
      output.append(data);
      output.erase(0, output.size() - std::min(output.size(), kKeptBytes));
      return true;
    };
    if (Logs(instance, kKeptLines, false, keep_end).ok()) files_.SaveOutput(instance, output);
  }
  // Volumes may hold the only copy of something. Only a job that says otherwise loses those that
  // have no name.
  const absl::StatusOr<Json> details = api_.Call({.url = PathOf(instance) + "/json"});
  const bool is_disposable = details.ok() && details->is_object() &&
                             MemberAt(*details, "/Config/Labels").contains(kDisposableLabel);
  const absl::Status removed = UnlessAbsent(
      api_.Call({.method = "DELETE",
                 .url = PathOf(instance) + (is_disposable ? "?force=1&v=1" : "?force=1")})
          .status());
  if (removed.ok()) files_.Remove(instance);
  return Explained(removed, "cannot remove the container");
}

std::optional<std::string> DockerEngine::SavedOutput(const std::string& instance,
                                                     const std::string& job) const {
  const bool is_of_job = JobOfInstance(instance) == job && instance.find('/') == std::string::npos;
  return is_of_job ? files_.SavedOutput(instance) : std::nullopt;
}

absl::Status DockerEngine::CheckNoOverdueCommand(const std::string& instance) const {
  std::unique_lock lock(mutex_);
  const auto found = overdue_commands_.find(instance);
  if (found == overdue_commands_.end()) return absl::OkStatus();
  const std::string path = found->second;
  lock.unlock();
  const absl::StatusOr<Json> state = api_.Call({.url = path + "/json"});
  if (absl::IsUnavailable(state.status())) return state.status();
  if (state.ok() && MemberAt(*state, "/Running") == true) {
    return absl::DeadlineExceededError("the command has timed out, and is still running");
  }
  ForgetChecks(instance);
  return absl::OkStatus();
}

void DockerEngine::ForgetChecks(const std::string& instance) const {
  const std::scoped_lock lock(mutex_);
  overdue_commands_.erase(instance);
  processes_.erase(instance);
}

absl::Status DockerEngine::CheckListens(const std::string& instance) const {
  std::unique_lock lock(mutex_);
  int64_t process = processes_.contains(instance) ? processes_[instance] : 0;
  lock.unlock();
  if (process == 0) {
    STELE_TRY_ASSIGN(const Json details, api_.Call({.url = PathOf(instance) + "/json"}));
    process = NumberAt(details, "/State/Pid");
  }
  const std::string file = absl::StrCat("/proc/", process, "/net/tcp");
  const std::string table = ContentOf(file) + ContentOf(file + "6");
  lock.lock();
  processes_[instance] = process;
  if (table.empty()) processes_.erase(instance);
  return ListensBeyondLoopback(table) ? absl::OkStatus()
                                      : absl::UnknownError("it has no open port");
}

absl::Status DockerEngine::Exec(const std::string& instance, const Strings& command,
                                absl::Duration timeout) const {
  STELE_TRY(CheckNoOverdueCommand(instance));
  const Json request = {{"Cmd", command}, {"AttachStdout", true}, {"AttachStderr", true}};
  STELE_TRY_ASSIGN(
      const Json created,
      api_.Call({.method = "POST", .url = PathOf(instance) + "/exec", .json = JsonText(request)}));
  const std::string path = "/exec/" + UrlEscaped(TextAt(created, "/Id"));
  OutputFrames frames;
  std::string output;
  const auto keep_start = [&](std::string_view data) {
    constexpr size_t kKept = 200;
    output.append(frames.Take(data), 0, kKept - output.size());
    return true;
  };
  absl::Status ran = api_.Call({.method = "POST",
                                .url = path + "/start",
                                .json = R"({"Detach":false})",
                                .timeout = timeout,
                                .on_data = keep_start})
                         .status();
  STELE_TRY_ASSIGN(const Json result, api_.Call({.url = path + "/json"}));
  if (absl::IsUnavailable(ran) || MemberAt(result, "/Running") == true) {
    const std::scoped_lock lock(mutex_);
    overdue_commands_[instance] = path;
    return absl::DeadlineExceededError("no result within " + absl::FormatDuration(timeout));
  }
  const int64_t code = NumberAt(result, "/ExitCode");
  if (!ran.ok() || code == 0) return ran;
  absl::StripAsciiWhitespace(&output);
  return absl::UnknownError(absl::StrCat("exit code ", code, output.empty() ? "" : ": ", output));
}

absl::Status DockerEngine::CheckOwner(const std::string& instance, const std::string& job) const {
  STELE_TRY_ASSIGN(
      const std::vector<Container> listed,
      ListWith({absl::StrCat(kInstanceLabel, "=", instance), absl::StrCat(kJobLabel, "=", job)}));
  return listed.empty() ? absl::NotFoundError("it has no container yet") : absl::OkStatus();
}

absl::Status DockerEngine::Logs(const std::string& instance, int64_t tail, bool follow,
                                const OnData& on_data) const {
  OutputFrames frames;
  return api_
      .Call({.url = absl::StrCat(PathOf(instance), "/logs?stdout=1&stderr=1&follow=", follow,
                                 "&tail=", tail < 0 ? "all" : absl::StrCat(tail)),
             .on_data = [&](std::string_view data) { return on_data(frames.Take(data)); }})
      .status();
}

absl::Status DockerEngine::WatchExits(const OnData& on_data) const {
  // Docker's names for the two events, and podman's.
  const Json filters = {{"type", Strings{"container"}},
                        {"event", Strings{"die", "destroy", "died", "remove"}}};
  return api_.Call({.url = "/events?filters=" + UrlEscaped(JsonText(filters)), .on_data = on_data})
      .status();
}

}  // namespace stele::fleet
