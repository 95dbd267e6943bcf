#include "src/fleet/engine/docker_json.h"

#include <algorithm>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "src/fleet/fence/protocol.h"

namespace stele::fleet {
namespace {

constexpr char kMemoryLabel[] = "stele.reserved-memory";
constexpr char kCpuLabel[] = "stele.reserved-cpu";
constexpr char kPortsLabel[] = "stele.ports";

Json LabelsOf(const Assignment& assignment, const ContainerDefaults& defaults) {
  const Resources reserved = Reserved(assignment.container);
  StringMap labels = assignment.container.labels;
  labels[kHostLabel] = defaults.host;
  labels[kJobLabel] = assignment.job;
  labels[kInstanceLabel] = assignment.id;
  labels[kMemoryLabel] = absl::StrCat(reserved.memory_bytes);
  labels[kCpuLabel] = absl::StrCat(reserved.cpu_millis);
  labels[kPortsLabel] = absl::StrJoin(FixedPorts(assignment), ",");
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

Words WordsAt(const Json& json, const char* path) {
  Words words;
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
      body["Entrypoint"] = spec.entrypoint->empty() ? Words{""} : *spec.entrypoint;
    }
    if (!spec.command.empty()) body["Cmd"] = spec.command;
    return;
  }
  Words words = spec.entrypoint.value_or(WordsAt(image, "/Config/Entrypoint"));
  const Words arguments =
      spec.command.empty() && !spec.entrypoint ? WordsAt(image, "/Config/Cmd") : spec.command;
  words.insert(words.end(), arguments.begin(), arguments.end());
  body["Entrypoint"] = Words{absl::StrCat(fence::kDirectory, "/", fence::kProgram),
                             absl::StrCat(fence::kDirectory, "/", assignment.id, fence::kSuffix)};
  body["Cmd"] = words;
}

void AddMounts(const Assignment& assignment, const ContainerDefaults& defaults, Json& host) {
  for (const Mount& mount : assignment.container.mounts) {
    if (mount.type == Mount::Type::kTmpfs) {
      host["Tmpfs"][mount.target] = mount.read_only ? "ro" : "rw";
      continue;
    }
    // A job's name has no dot, so no job can name another's volume.
    const std::string source = mount.type == Mount::Type::kVolume
                                   ? absl::StrCat("stele.", assignment.job, ".", mount.source)
                                   : mount.source;
    host["Binds"].push_back(absl::StrCat(source, ":", mount.target, mount.read_only ? ":ro" : ""));
  }
  if (assignment.container.exclusive) {
    host["Binds"].push_back(
        absl::StrCat(defaults.fence_directory, ":", fence::kDirectory, ":ro,z"));
  }
}

}  // namespace

Json CreateBody(const Assignment& assignment, const ContainerDefaults& defaults,
                const Json& image) {
  const ContainerSpec& spec = assignment.container;
  Json body = {{"Image", spec.image},
               {"Env", EnvironmentOf(assignment)},
               {"Labels", LabelsOf(assignment, defaults)},
               {"User", spec.user},
               {"WorkingDir", spec.working_dir},
               // For a stop by the engine itself, where podman's default is 0.
               {"StopTimeout", absl::ToInt64Seconds(spec.stop_grace.value_or(absl::Seconds(10)))}};
  if (!spec.host_network) body["Hostname"] = assignment.id;
  if (!spec.stop_signal.empty()) body["StopSignal"] = spec.stop_signal;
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
  AddCommand(assignment, image, body);
  AddMounts(assignment, defaults, body["HostConfig"]);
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
