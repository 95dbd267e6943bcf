// The bodies of the Docker API (version 1.41), which podman also serves. Pure.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "src/fleet/agent/engine.h"
#include "src/fleet/engine/container_network.h"
#include "src/fleet/engine/settings.h"
#include "src/fleet/model/host.h"
#include "src/fleet/model/json_record.h"

namespace stele::fleet {

inline constexpr char kHostLabel[] = "stele.host";
inline constexpr char kJobLabel[] = "stele.job";
inline constexpr char kInstanceLabel[] = "stele.instance";
inline constexpr char kDisposableLabel[] = "stele.disposable";

// Blocks until the engine has the pushed image with this ID.
using ProvideImage = std::function<absl::Status(const std::string& id)>;

// What all containers of an agent get.
struct ContainerDefaults {
  std::string host = {};
  NetworkDefaults network = {};
  std::string cgroup_parent = {};
  std::string fence_directory = {};  // on the host
  std::string state_directory = {};
  EngineSettings settings = {};
  ProvideImage provide_image = nullptr;
};

// What the agent has found out or prepared for one container.
struct Preparation {     // NOLINT(bugprone-exception-escape): the members of Json do not throw
  Json image = {};       // the engine's description of it
  StringMap paths = {};  // see AddMounts
  std::string log_driver = {};  // see AddLogging
};

// That of a pushed image, or the digest if the version has one, or else the tag.
std::string ImageNameOf(const Assignment& assignment);
Strings VolumesOfImage(const Json& image);

Json CreateBody(const Assignment& assignment, const ContainerDefaults& defaults,
                const Preparation& prepared);

// From an entry of /containers/json. None if it has no instance label.
std::optional<Container> ContainerOf(const Json& entry);

// The result of an exited container, from its inspection. podman 5 reports 0 for one that was cut
// off by a power failure; only its times show that it never ended. That is 255 here.
int64_t ExitCodeOf(const Json& details, absl::Time booted_at);

// The N of API version 1.N. Docker 20.10 and podman 4 have no later one.
inline constexpr int kPreferredApiVersion = 41;
// The version to use with an engine that answers /version like this.
int ChooseApiVersion(const Json& version);

// The error in a line of a pull's output; empty if it has none.
std::string PullErrorOf(const Json& line);

// The member at a path such as `/State/ExitCode`; null if there is none.
const Json& MemberAt(const Json& json, const char* path);
std::string TextAt(const Json& json, const char* path);
int64_t NumberAt(const Json& json, const char* path);

// Removes the 8-byte headers with which the engine separates stdout from stderr.
class OutputFrames {
 public:
  // The output of a container with a terminal has none, and passes as it is.
  std::string Take(std::string_view bytes);

 private:
  std::string header_;
  size_t payload_left_ = 0;
  std::optional<bool> is_framed_;
};

}  // namespace stele::fleet
