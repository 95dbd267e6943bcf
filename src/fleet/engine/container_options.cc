#include "src/fleet/engine/container_options.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "src/fleet/model/data.h"
#include "src/fleet/model/templates.h"

namespace stele::fleet {
namespace {

void AddBind(const std::string& source, const std::string& target, const Strings& options,
             Json& host) {
  host["Binds"].push_back(
      absl::StrCat(source, ":", target, options.empty() ? "" : ":", absl::StrJoin(options, ",")));
}

}  // namespace

void AddMounts(const Assignment& assignment, const StringMap& paths, const Strings& image_volumes,
               Json& host) {
  const ContainerSpec& spec = assignment.container;
  StringMap unmounted = paths;
  Strings unnamed = image_volumes;
  for (const Mount& mount : spec.mounts) {
    Strings options = mount.options;
    std::erase(unnamed, mount.target);
    if (mount.read_only) options.insert(options.begin(), "ro");
    if (mount.type == Mount::Type::kTmpfs) {
      if (!mount.read_only) options.insert(options.begin(), "rw");
      host["Tmpfs"][mount.target] = absl::StrJoin(options, ",");
    } else if (IsAnonymous(mount)) {
      unnamed.push_back(mount.target);
    } else if (const auto own = unmounted.extract(mount.target)) {
      options.emplace_back("z");
      AddBind(own.mapped(), mount.target, options, host);
    } else {
      const bool is_volume = mount.type == Mount::Type::kVolume;
      AddBind(is_volume ? VolumeNameOf(assignment.job, mount) : mount.source, mount.target, options,
              host);
    }
  }
  for (const auto& [target, path] : unmounted) AddBind(path, target, {"ro", "z"}, host);
  for (const auto& [target, name] : assignment.image_volumes.value_or(StringMap())) {
    if (std::ranges::contains(unnamed, target)) AddBind(name, target, {}, host);
  }
}

void AddOptions(const EngineOptions& options, Json& host) {
  for (const Ulimit& limit : options.ulimits) {
    host["Ulimits"].push_back({{"Name", limit.name}, {"Soft", limit.soft}, {"Hard", limit.hard}});
  }
  for (const std::string& device : options.devices) {
    Strings parts = absl::StrSplit(device, ':');
    parts.resize(3);
    host["Devices"].push_back(
        {{"PathOnHost", parts[0]}, {"PathInContainer", parts[1]}, {"CgroupPermissions", parts[2]}});
  }
  const StringMap fields = {{"pid", "PidMode"},
                            {"ipc", "IpcMode"},
                            {"uts", "UTSMode"},
                            {"cgroup", "CgroupnsMode"},
                            {"userns", "UsernsMode"}};
  for (const auto& [kind, mode] : options.namespaces) {
    if (fields.contains(kind)) host[fields.at(kind)] = mode;
  }
  const auto set = [&host]<typename Value>(const char* field, const Value& value) {
    if (value != Value()) host[field] = value;
  };
  set("ShmSize", options.shm_bytes);
  set("SecurityOpt", options.security);
  set("Sysctls", options.sysctls);
  set("GroupAdd", options.groups);
  set("Runtime", options.runtime);
  set("CpuShares", options.cpu_shares);
  set("CpusetCpus", options.cpuset);
  set("MemorySwap", options.swap_bytes);
  set("OomScoreAdj", options.oom_score);
  if (options.gpus != 0) {
    host["DeviceRequests"].push_back(
        {{"Count", options.gpus}, {"Capabilities", Json::array({Json::array({"gpu"})})}});
  }
}

void AddLogging(const EngineOptions& options, const std::string& default_driver, int64_t max_bytes,
                Json& host) {
  const std::string& driver = options.log_driver.empty() ? default_driver : options.log_driver;
  StringMap settings = options.log_options;
  if (max_bytes != 0 && !settings.contains("max-size") &&
      (driver.empty() || driver == "json-file")) {
    // Docker starts a second file when the first is full. podman empties the only one.
    const bool is_podman = default_driver.empty();
    settings["max-size"] = absl::StrCat(is_podman ? max_bytes : max_bytes / 2);
    if (!is_podman) settings.insert({"max-file", "2"});
  }
  if (options.log_driver.empty() && settings.empty()) return;
  // podman has no driver `local`; its json-file does the same.
  host["LogConfig"] = {{"Type", driver == "local" && default_driver.empty() ? "json-file" : driver},
                       {"Config", settings}};
}

Assignment WithTemplatesFilled(Assignment assignment) {
  ContainerSpec& spec = assignment.container;
  if (!spec.has_templates) return assignment;
  for (auto& [name, value] : spec.environment) value = FillTemplates(value, assignment);
  spec.options.hostname = FillTemplates(spec.options.hostname, assignment);
  return assignment;
}

}  // namespace stele::fleet
