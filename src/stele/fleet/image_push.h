// Sends images to the hosts. Errors are ready to be returned from a command.
#pragma once

#include <vector>

#include "src/command/session.h"
#include "src/fleet/images/covered_files.h"
#include "src/fleet/store/fleet_state.h"
#include "src/fleet/transfer/agent_client.h"
#include "src/stele/fleet/image_archive.h"

namespace stele::fleet {

class ImagePush {
 public:
  // Fails if the user may not push. Both arguments must outlive the result.
  static absl::StatusOr<ImagePush> Begin(cli::Session& session, const FleetState& state);

  // Sends what is missing to one host, and has a second one fetch it from there.
  absl::Status Send(const ArchivedImage& image);
  // Has the hosts that run the job load its new image, so that no instance stops for an image that
  // does not fit.
  absl::Status Preload(const Job& job);
  absl::Status CheckMayPublish(const std::vector<ArchivedImage>& images) const;
  // From now on their names stand for them.
  absl::Status Publish(const std::vector<ArchivedImage>& images) const;
  // `files` has the fingerprints of those files of the job's image that the volume covers.
  absl::StatusOr<VolumeDifference> Compare(const std::string& job, const Volume& volume,
                                           const StringMap& files) const;

 private:
  ImagePush(cli::Session* session, const FleetState* state, Ticket ticket);

  std::vector<const Host*> ReceiversOf(const PushedImage& image) const;
  absl::Status SendTo(const Host& host, const ArchivedImage& image) const;
  absl::Status Provide(const Host& host, const PushedImage& image, bool loads);

  cli::Session* session_;
  const FleetState* state_;
  Ticket ticket_;
  StringMap first_holders_;                               // by ID
  std::set<std::pair<std::string, std::string>> loaded_;  // IDs and hosts
};

}  // namespace stele::fleet
