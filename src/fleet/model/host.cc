#include "src/fleet/model/host.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "src/fleet/model/data.h"
#include "src/fleet/model/text.h"

namespace stele::fleet {
namespace {

// Only the listed path itself is allowed. A job that may write there could turn any path below it
// into a symbolic link to the host's root.
bool AllowsMount(const Strings& allowed, const Mount& mount) {
  return std::ranges::any_of(allowed, [&mount](const std::string& entry) {
    return entry == "any" || entry == mount.source ||
           (mount.read_only && entry == absl::StrCat(mount.source, ":ro"));
  });
}

// Other log drivers and options make the engine write files or open connections on the host.
bool LogsPlainly(const EngineOptions& options) {
  return IsAmong(options.log_driver, {"", "json-file", "local", "journald", "none"}) &&
         std::ranges::all_of(options.log_options, [](const auto& option) {
           return IsAmong(option.first, {"max-size", "max-file", "compress", "tag", "labels", "env",
                                         "mode", "max-buffer-size"});
         });
}

bool WeakensIsolation(const EngineOptions& options) {
  static const auto* const none = new EngineOptions;
  if (options == *none) return false;
  const auto confines = [](const std::string& option) {
    return option.starts_with("no-new-privileges");
  };
  const auto is_private = [](const auto& entry) {
    return IsAmong(entry.second, {"private", "shareable", "none"});
  };
  const auto raises_priority = [](const Ulimit& limit) {
    return IsAmong(limit.name, {"nice", "rtprio", "rttime"});
  };
  // These are the kernel's settings that each container has for itself.
  const auto is_own = [](const auto& entry) {
    return std::ranges::any_of(
        Strings{"net.", "fs.mqueue.", "kernel.msg", "kernel.sem", "kernel.shm"},
        [&](const std::string& top) { return entry.first.starts_with(top); });
  };
  return !options.devices.empty() || options.gpus != 0 || !options.runtime.empty() ||
         options.oom_score < 0 || !LogsPlainly(options) ||
         !std::ranges::all_of(options.security, confines) ||
         !std::ranges::all_of(options.namespaces, is_private) ||
         !std::ranges::all_of(options.sysctls, is_own) ||
         std::ranges::any_of(options.ulimits, raises_priority);
}

}  // namespace

bool IsHopeless(const Assignment& assignment, const InstanceStatus& status) {
  using State = InstanceStatus::State;
  constexpr int64_t kHopelessFailures = 3;
  if (assignment.stop || status.failures == 0 || status.stable) return false;
  return status.failures >= kHopelessFailures || status.state == State::kExited ||
         status.state == State::kWaiting || status.needs_operator ||
         (status.state == State::kUnhealthy && status.restarts == 0 &&
          assignment.container.health == HealthCheck());
}

std::string JobOfInstance(std::string id) {
  for (int part = 0; part < 2; ++part) id.resize(std::min(id.size(), id.rfind('-')));
  return id;
}

std::string_view AttributeOf(const Host& host, std::string_view attribute) {
  if (attribute == "host") return host.name;
  if (attribute == "os") return host.os;
  if (attribute == "arch") return host.arch;
  constexpr std::string_view kLabel = "label.";
  if (!attribute.starts_with(kLabel)) return {};
  const auto label = host.labels.find(std::string(attribute.substr(kLabel.size())));
  return label == host.labels.end() ? std::string_view() : label->second;
}

std::string MissingAllowance(const Allowances& allows, const ContainerSpec& spec) {
  if (!allows.privileged &&
      (spec.privileged || !spec.cap_add.empty() || WeakensIsolation(spec.options))) {
    return "--allow-privileged";
  }
  if (spec.host_network && !allows.host_network) return "--allow-host-network";
  for (const Mount& mount : spec.mounts) {
    if ((mount.external || !mount.driver.empty() || !mount.driver_options.empty()) &&
        !IsAmong("any", allows.volumes) && !IsAmong(mount.volume, allows.volumes)) {
      return "--allow-volume " + mount.volume;
    }
    const bool is_provided = !mount.volume.empty() || FilesAt(spec, mount.target) != nullptr;
    if (mount.type == Mount::Type::kBind && !is_provided && !AllowsMount(allows.mounts, mount)) {
      return absl::StrCat("--allow-mount ", mount.source, mount.read_only ? ":ro" : "");
    }
  }
  return "";
}

}  // namespace stele::fleet
