#include "src/fleet/engine/docker_json.h"

#include <algorithm>
#include <filesystem>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "src/fleet/engine/container_options.h"
#include "src/fleet/fence/protocol.h"
#include "src/fleet/model/data.h"
#include "src/fleet/model/image.h"
#include "src/fleet/model/records.h"
#include "src/fleet/model/text.h"

namespace stele::fleet {
namespace {

constexpr char kMemoryLabel[] = "stele.reserved-memory";
constexpr char kCpuLabel[] = "stele.reserved-cpu";
constexpr char kPortsLabel[] = "stele.ports";
constexpr char kProjectLabel[] = "stele.project";
constexpr char kHealthLabel[] = "stele.health";

Json LabelsOf(const Assignment& assignment, const ContainerDefaults& defaults) {
  const Resources reserved = Reserved(assignment.container);
  StringMap labels = assignment.container.labels;
  labels[kHostLabel] = defaults.host;
  labels[kJobLabel] = assignment.job;
  labels[kInstanceLabel] = assignment.id;
  labels[kMemoryLabel] = absl::StrCat(reserved.memory_bytes);
  labels[kCpuLabel] = absl::StrCat(reserved.cpu_millis);
  labels[kPortsLabel] = absl::StrJoin(FixedPorts(assignment), ",");
  if (!assignment.container.project.empty()) labels[kProjectLabel] = assignment.container.project;
  if (assignment.container.disposable) labels[kDisposableLabel] = "true";
  return labels;
}

Json EnvironmentOf(const Assignment& assignment) {
  StringMap variables = assignment.container.environment;
  variables.insert({{"FLEET_JOB", assignment.job},
                    {"FLEET_INSTANCE", assignment.id},
                    {"FLEET_SLOT", absl::StrCat(assignment.slot)},
                    {"FLEET_HOST", assignment.host}});
  Json list = Json::array();
  for (const auto& [name, value] : variables) list.push_back(absl::StrCat(name, "=", value));
  return list;
}

Strings WordsAt(const Json& json, const char* path) {
  Strings words;
  FromJson(MemberAt(json, path), words);
  return words;
}

std::optional<absl::Time> TimeAt(const Json& json, const char* path) {
  absl::Time time;
  if (!absl::ParseTime(absl::RFC3339_full, TextAt(json, path), &time, nullptr)) return std::nullopt;
  return time;
}

void AddCommand(const Assignment& assignment, const Json& image, Json& body) {
  const ContainerSpec& spec = assignment.container;
  if (!spec.exclusive) {
    // The API clears the image's entrypoint only for a list with one empty word.
    if (spec.entrypoint) {
      body["Entrypoint"] = spec.entrypoint->empty() ? Strings{""} : *spec.entrypoint;
    }
    if (!spec.command.empty()) body["Cmd"] = spec.command;
    return;
  }
  Strings words = spec.entrypoint.value_or(WordsAt(image, "/Config/Entrypoint"));
  const Strings arguments =
      spec.command.empty() && !spec.entrypoint ? WordsAt(image, "/Config/Cmd") : spec.command;
  words.insert(words.end(), arguments.begin(), arguments.end());
  body["Entrypoint"] = Strings{absl::StrCat(fence::kDirectory, "/", fence::kProgram),
                               absl::StrCat(fence::kDirectory, "/", assignment.id, fence::kSuffix)};
  body["Cmd"] = words;
}

// The image's HEALTHCHECK with the job's own times, unless the job has a check or wants none.
std::optional<HealthCheck> HealthOfImage(const Json& image, HealthCheck check) {
  const Strings test = WordsAt(image, "/Config/Healthcheck/Test");
  if (check.disabled || !check.command.empty() || !check.http_path.empty() || test.size() < 2) {
    return std::nullopt;
  }
  check.command.assign(test.begin() + 1, test.end());
  if (test[0] == "CMD-SHELL") check.command = {"/bin/sh", "-c", absl::StrJoin(check.command, " ")};
  const HealthCheck defaults;
  const auto take = [&](absl::Duration HealthCheck::*field, const char* path) {
    const int64_t nanoseconds = NumberAt(image, path);
    if (check.*field == defaults.*field && nanoseconds > 0) {
      check.*field = absl::Nanoseconds(nanoseconds);
    }
  };
  take(&HealthCheck::interval, "/Config/Healthcheck/Interval");
  take(&HealthCheck::timeout, "/Config/Healthcheck/Timeout");
  take(&HealthCheck::start_period, "/Config/Healthcheck/StartPeriod");
  const int64_t retries = NumberAt(image, "/Config/Healthcheck/Retries");
  if (check.retries == defaults.retries && retries > 0) check.retries = retries;
  return check;
}

std::string NormalPath(const std::string& path) {
  return WithoutTrailingSlash(std::filesystem::path("/") / path);
}

// An engine names a volume by 64 random digits, and ImageVolumeName has two dots in a row.
bool IsUnnamedVolume(const std::string& name) {
  return (name.size() == 64 && name.find_first_not_of("0123456789abcdef") == std::string::npos) ||
         (name.starts_with("stele") && name.find("..") != std::string::npos);
}

}  // namespace

std::string ImageNameOf(const Assignment& assignment) {
  if (!assignment.container.image_id.empty()) return EngineNameOf(assignment.container.image_id);
  return assignment.image.empty() ? assignment.container.image : assignment.image;
}

Strings VolumesOfImage(const Json& image) {
  Strings targets;
  const Json& volumes = MemberAt(image, "/Config/Volumes");
  if (!volumes.is_object()) return targets;
  for (const auto& [path, nothing] : volumes.items()) {
    if (path.find_first_of(":,") == std::string::npos) targets.push_back(NormalPath(path));
  }
  return targets;
}

Json CreateBody(const Assignment& assignment, const ContainerDefaults& defaults,
                const Preparation& prepared) {
  const ContainerSpec& spec = assignment.container;
  Json body = {{"Image", ImageNameOf(assignment)},
               {"Env", EnvironmentOf(assignment)},
               {"Labels", LabelsOf(assignment, defaults)},
               {"User", spec.user},
               {"WorkingDir", spec.working_dir},
               // For a stop by the engine itself, where podman's default is 0.
               {"StopTimeout", absl::ToInt64Seconds(spec.stop_grace.value_or(absl::Seconds(10)))}};
  if (!spec.host_network) body["Hostname"] = assignment.id;
  if (!spec.stop_signal.empty()) body["StopSignal"] = spec.stop_signal;
  if (spec.options.tty) body["Tty"] = true;
  if (spec.options.stdin_open) body["OpenStdin"] = true;
  if (const std::optional<HealthCheck> check = HealthOfImage(prepared.image, spec.health)) {
    body["Labels"][kHealthLabel] = Encode(*check);
    body["Healthcheck"]["Test"] = Strings{"NONE"};  // the agent runs it
  }
  for (const Mount& mount : spec.mounts) {
    if (IsAnonymous(mount) && spec.disposable) body["Volumes"][mount.target] = Json::object();
  }
  Json& host = body["HostConfig"];
  host = {{"Memory", spec.limits.memory_bytes},
          {"MemorySwap", spec.limits.memory_bytes},
          {"NanoCpus", spec.limits.cpu_millis * 1'000'000},
          {"ReadonlyRootfs", spec.read_only},
          {"Privileged", spec.privileged},
          {"CapAdd", spec.cap_add},
          {"CapDrop", spec.cap_drop},
          {"CgroupParent", defaults.cgroup_parent}};
  if (spec.pids_limit != 0) host["PidsLimit"] = spec.pids_limit;
  if (spec.init && !spec.exclusive) host["Init"] = true;  // the fence is an init
  AddOptions(spec.options, host);
  AddLogging(spec.options, prepared.log_driver, defaults.settings.log_bytes(), host);
  AddMounts(assignment, prepared.paths, VolumesOfImage(prepared.image), host);
  if (spec.exclusive) {
    host["Binds"].push_back(
        absl::StrCat(defaults.fence_directory, ":", fence::kDirectory, ":ro,z"));
  }
  AddCommand(assignment, prepared.image, body);
  AddNetwork(assignment, defaults.network, body);
  return body;
}

std::optional<Container> ContainerOf(const Json& entry) {
  StringMap labels;
  FromJson(MemberAt(entry, "/Labels"), labels);
  Container container = {labels[kInstanceLabel]};
  if (container.instance.empty()) return std::nullopt;
  const std::string state = TextAt(entry, "/State");
  if (state == "exited" || state == "stopped" || state == "dead") {
    container.state = Container::State::kExited;
  } else if (state != "created" && state != "configured" && state != "initialized") {
    container.state = Container::State::kRunning;  // also while it is paused or stopping
  }
  for (const Json& port : MemberAt(entry, "/Ports")) {
    if (NumberAt(port, "/PublicPort") == 0) continue;
    container.ports.push_back(
        {NumberAt(port, "/PrivatePort"), NumberAt(port, "/PublicPort"), TextAt(port, "/Type")});
  }
  for (const Json& network : MemberAt(entry, "/NetworkSettings/Networks")) {
    if (container.address.empty()) container.address = TextAt(network, "/IPAddress");
  }
  if (!absl::SimpleAtoi(labels[kMemoryLabel], &container.reserved.memory_bytes) ||
      !absl::SimpleAtoi(labels[kCpuLabel], &container.reserved.cpu_millis)) {
    container.reserved = {};
  }
  container.fixed_ports = absl::StrSplit(labels[kPortsLabel], ',', absl::SkipEmpty());
  if (auto check = DecodeHealthCheck(labels[kHealthLabel]); check.ok()) container.health = *check;
  for (const Json& mount : MemberAt(entry, "/Mounts")) {
    if (!mount.is_object() || labels.contains(kDisposableLabel)) continue;
    const std::string name = TextAt(mount, "/Name");
    if (IsUnnamedVolume(name)) {
      container.image_volumes[NormalPath(TextAt(mount, "/Destination"))] = name;
    }
  }
  return container;
}

int64_t ExitCodeOf(const Json& details, absl::Time booted_at) {
  constexpr int64_t kCutOff = 255;  // as Docker reports it
  // podman notes the start when runc has returned, which can be after the end of a short command.
  constexpr absl::Duration kMaxStartLag = absl::Seconds(10);
  constexpr absl::Duration kMinRestartDelay = absl::Milliseconds(100);
  const int64_t code = NumberAt(details, "/State/ExitCode");
  const std::optional<absl::Time> started = TimeAt(details, "/State/StartedAt");
  const std::optional<absl::Time> finished = TimeAt(details, "/State/FinishedAt");
  if (code != 0 || !started || !finished) return code;
  const bool has_no_end = *finished < absl::UnixEpoch();
  const bool is_end_of_earlier_run =
      *started - *finished > (*started < booted_at ? kMinRestartDelay : kMaxStartLag);
  return has_no_end || is_end_of_earlier_run ? kCutOff : 0;
}

int ChooseApiVersion(const Json& version) {
  const std::string text = TextAt(version, "/MinAPIVersion");
  int oldest = 0;
  if (!text.starts_with("1.") || !absl::SimpleAtoi(text.substr(2), &oldest)) oldest = 0;
  return std::max(oldest, kPreferredApiVersion);
}

std::string PullErrorOf(const Json& line) {
  if (!line.is_object()) return "";
  // The field "error" is deprecated since API 1.48.
  const std::string message = TextAt(line, "/errorDetail/message");
  return message.empty() ? TextAt(line, "/error") : message;
}

const Json& MemberAt(const Json& json, const char* path) {
  static const Json null;
  const Json::json_pointer pointer(path);
  return json.contains(pointer) ? json.at(pointer) : null;
}

std::string TextAt(const Json& json, const char* path) {
  const Json& member = MemberAt(json, path);
  return member.is_string() ? member.get<std::string>() : "";
}

int64_t NumberAt(const Json& json, const char* path) {
  const Json& member = MemberAt(json, path);
  return member.is_number_integer() ? member.get<int64_t>() : 0;
}

std::string OutputFrames::Take(std::string_view bytes) {
  constexpr size_t kHeaderSize = 8;
  if (!is_framed_ && !bytes.empty()) is_framed_ = bytes[0] >= 0 && bytes[0] <= 2;
  if (is_framed_ == false) return std::string(bytes);
  std::string output;
  while (!bytes.empty()) {
    const bool is_payload = payload_left_ > 0;
    const size_t size =
        std::min(bytes.size(), is_payload ? payload_left_ : kHeaderSize - header_.size());
    (is_payload ? output : header_).append(bytes.substr(0, size));
    bytes.remove_prefix(size);
    if (is_payload) payload_left_ -= size;
    if (header_.size() < kHeaderSize) continue;
    for (const char byte : header_.substr(4)) {
      payload_left_ = payload_left_ << 8 | static_cast<unsigned char>(byte);
    }
    header_.clear();
  }
  return output;
}

}  // namespace stele::fleet
