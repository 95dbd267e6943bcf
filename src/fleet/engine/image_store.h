// Pulls images, and removes those that it has pulled once they are out of use. It never removes an
// image that somebody else has built, loaded or pulled. Thread-safe.
#pragma once

#include <filesystem>
#include <mutex>
#include <string>
#include <vector>

#include "src/fleet/agent/engine.h"
#include "src/fleet/engine/docker_api.h"
#include "src/fleet/engine/settings.h"

namespace stele::fleet {

struct PulledImage {
  std::string id = {};
  std::string repository = {};
  absl::Time used_at = absl::UnixEpoch();

  bool operator==(const PulledImage&) const = default;
};

// Text that is no such list gives an empty one.
std::vector<PulledImage> DecodeImageList(const std::string& text);
std::string EncodeImageList(const std::vector<PulledImage>& images);

// The IDs of the images that have been out of use for `keep`, and of all but the latest few of a
// repository. Pure.
Strings ExpiredImages(std::vector<PulledImage> images, absl::Duration keep, absl::Time now);

class ImageStore {
 public:
  // `api` and `settings` must outlive it.
  ImageStore(const DockerApi& api, const EngineSettings& settings,
             std::filesystem::path state_directory, ProvideImage provide = nullptr);

  absl::StatusOr<Image> Get(const Assignment& assignment) const;
  // The engine's description of the instance's image.
  absl::StatusOr<Json> Inspect(const Assignment& assignment) const;
  void RemoveUnused() const;

 private:
  absl::Status Pull(const std::string& image, const std::string& platform) const;
  // Returns whether the image is one that was pulled here.
  bool NoteUse(const std::string& id, const std::string& repository, bool was_pulled) const;
  std::vector<PulledImage> Load() const;
  void Save(const std::vector<PulledImage>& images) const;

  const DockerApi& api_;
  const EngineSettings& settings_;
  const std::filesystem::path directory_;
  const ProvideImage provide_;
  mutable std::mutex mutex_;  // for the list of pulled images
};

}  // namespace stele::fleet
