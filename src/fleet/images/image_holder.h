// The pushed images of one host: gets them, loads them into the engine, and removes those that are
// out of use. Thread-safe.
#pragma once

#include <condition_variable>
#include <filesystem>
#include <functional>
#include <map>
#include <mutex>
#include <set>
#include <string>

#include "src/fleet/engine/docker_api.h"
#include "src/fleet/engine/image_store.h"
#include "src/fleet/images/blob_store.h"
#include "src/fleet/images/copies.h"
#include "src/fleet/images/peer_fetch.h"

namespace stele::fleet {

class ImageHolder {
 public:
  // `on_change` gets the IDs of the images that are complete here, and must not block.
  ImageHolder(PeerAccess access, const std::filesystem::path& state_directory,
              std::string engine_socket, std::function<void(Strings)> on_change);

  const BlobStore& blobs() const { return blobs_; }
  bool IsEmpty() const;

  // Fetches what is missing; see PeerFetch for `from`. If it `loads`, the engine then has the image
  // under EngineNameOf(id).
  absl::Status Provide(const std::string& id, const std::string& from, bool loads,
                       const OnProgress& progress);

  // Finds out which images are complete. If it `reads`, it also checks all digests.
  void Survey(bool reads);
  // Removes the images that are not `needed` as pulled ones are removed; see ExpiredImages.
  void Sweep(const std::map<std::string, NeededImage>& needed, absl::Duration keep);

 private:
  absl::Status Collect(const std::string& id, const std::string& from, bool loads,
                       const OnProgress& progress);
  absl::Status Load(const std::string& id, const ImageConfig& config, int64_t new_bytes,
                    const OnProgress& progress) const;
  absl::Status Record(const std::string& id, const ImageConfig& config);
  // These need mutex_.
  absl::Status Save() const;
  void Announce() const;

  const PeerAccess access_;
  const std::filesystem::path list_file_;
  const BlobStore blobs_;
  const DockerApi engine_;
  const std::function<void(Strings)> on_change_;
  mutable std::mutex mutex_;  // guards what follows
  std::condition_variable finished_;
  std::set<std::string> busy_;               // the IDs that Provide is working on
  std::vector<PulledImage> images_;          // all that have been complete
  std::map<std::string, Strings> complete_;  // the layers by ID
};

}  // namespace stele::fleet
