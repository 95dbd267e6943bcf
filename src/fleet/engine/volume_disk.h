// Where the data of a host's volumes is, and the labels beside it. Thread-safe.
//
//   PLACE~label               the label of the data in PLACE
//   STATE/labels/NAME         that of a volume which is no plain directory
//   STAGING/CONTENT/data      what a transfer has brought; on the file system of its volume
//   STAGING/CONTENT/complete  exists once that is durable
#pragma once

#include <filesystem>
#include <mutex>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "src/fleet/engine/docker_api.h"
#include "src/fleet/engine/instance_files.h"
#include "src/fleet/model/volume_label.h"

namespace stele::fleet {

class VolumeDisk {
 public:
  // The first two must outlive it.
  VolumeDisk(const DockerApi& api, const InstanceFiles& files, std::filesystem::path state,
             std::string host);

  absl::StatusOr<LocalVolumes> List() const;
  // See Engine::LabelVolume. Unavailable while a container runs with data that is to be replaced.
  absl::Status Label(const Volume& record) const;
  // Before a container starts: labels its new volumes, and fails if one is another project's.
  absl::Status Claim(const Assignment& assignment) const;
  absl::Status Remove(const std::string& name) const;

  // The directory or file with the data. NotFound if there is no such volume.
  absl::StatusOr<std::filesystem::path> PlaceOf(const std::string& name) const;
  // Empty unless a transfer has brought the data.
  std::string TransferredPlaceOf(const std::string& name) const;

  // Creates STAGING/CONTENT for the volume.
  absl::StatusOr<std::filesystem::path> Stage(const std::string& name,
                                              const std::string& content) const;
  // Makes the data in it durable, and marks it as complete.
  static absl::Status Complete(const std::filesystem::path& stage);
  std::vector<std::filesystem::path> Stages() const;

 private:
  // Like PlaceOf, but empty for a volume that is no plain directory.
  absl::StatusOr<std::filesystem::path> Locate(const std::string& name, bool creates) const;
  std::filesystem::path LabelPath(const std::string& name,
                                  const std::filesystem::path& place) const;
  std::optional<Volume> ReadLabel(const std::string& name,
                                  const std::filesystem::path& place) const;
  absl::Status WriteLabel(const Volume& record, const std::filesystem::path& place) const;
  absl::Status CheckUnmounted(const std::string& name, bool counts_stopped) const;
  absl::Status SetAside(const Volume& record, const std::filesystem::path& place) const;
  absl::Status Install(const Volume& record) const;

  const DockerApi& api_;
  const InstanceFiles& files_;
  const std::filesystem::path state_;
  const std::string host_;
  mutable std::mutex mutex_;  // for changes of labels
};

}  // namespace stele::fleet
