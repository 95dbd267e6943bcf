// The operations of Engine (agent/engine.h) as blocking calls of the Docker API. Thread-safe.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <mutex>
#include <string>
#include <string_view>
#include <vector>

#include "src/command/checks/http_call.h"
#include "src/fleet/agent/engine.h"
#include "src/fleet/engine/docker_api.h"
#include "src/fleet/engine/docker_json.h"
#include "src/fleet/engine/image_store.h"
#include "src/fleet/engine/instance_files.h"
#include "src/fleet/engine/volume_disk.h"

namespace stele::fleet {

// In the state directory.
inline constexpr char kMarkFile[] = "mark";

class DockerEngine {
 public:
  // See HttpCall::on_data.
  using OnData = std::function<bool(std::string_view)>;

  DockerEngine(std::string socket, ContainerDefaults defaults);

  const DockerApi& api() const { return api_; }
  const ImageStore& images() const { return images_; }
  const VolumeDisk& volumes() const { return volumes_; }
  // Of the container in the API.
  std::string PathOf(const std::string& instance) const;

  absl::StatusOr<std::vector<Container>> List() const;
  absl::StatusOr<Container> Run(const Assignment& assignment) const;
  absl::Status Stop(const std::string& instance, absl::Duration grace) const;
  absl::Status Remove(const std::string& instance, absl::Duration grace, bool keeps_output) const;
  absl::Status SaveMark(const SavedMark& mark) const;
  // Runs a command in the container. OK if it exits with 0. The API cannot end a command, so this
  // fails without starting another while one that has timed out is still running.
  absl::Status Exec(const std::string& instance, const Strings& command,
                    absl::Duration timeout) const;
  // OK if the container listens on a TCP port that is not on loopback.
  absl::Status CheckListens(const std::string& instance) const;

  // NotFound unless the instance is on this host and belongs to the job.
  absl::Status CheckOwner(const std::string& instance, const std::string& job) const;
  // The last output of an instance of the job that failed, and whose container is gone.
  std::optional<std::string> SavedOutput(const std::string& instance, const std::string& job) const;
  // A negative `tail` means all lines.
  absl::Status Logs(const std::string& instance, int64_t tail, bool follow,
                    const OnData& on_data) const;
  // Delivers data whenever a container ends or is removed, until the connection is lost.
  absl::Status WatchExits(const OnData& on_data) const;

 private:
  absl::Status CheckNoOverdueCommand(const std::string& instance) const;
  void ForgetChecks(const std::string& instance) const;
  absl::StatusOr<std::vector<Container>> ListWith(const Strings& labels) const;
  absl::Status Create(const Assignment& assignment, const StringMap& paths) const;
  absl::Status CheckFilledVolumes(const Assignment& assignment) const;
  absl::Status KeepOwners(const Assignment& assignment) const;
  absl::Status PrepareVolumes(const Assignment& assignment) const;
  absl::StatusOr<Preparation> Survey(const Assignment& assignment) const;
  std::string NameOf(const std::string& instance) const;

  const DockerApi api_;
  const ContainerDefaults defaults_;
  const ImageStore images_;
  const InstanceFiles files_;
  const VolumeDisk volumes_;
  mutable std::mutex mutex_;
  // The API paths of commands that have timed out, by instance. Guarded by mutex_.
  mutable std::map<std::string, std::string> overdue_commands_;
  // The first process of each container that CheckListens has seen. Guarded by mutex_.
  mutable std::map<std::string, int64_t> processes_;
};

}  // namespace stele::fleet
