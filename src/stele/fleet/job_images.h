// Gives the jobs of one command their pushed images. Errors are ready to be returned from it.
#pragma once

#include <optional>
#include <vector>

#include "src/stele/fleet/fleet_access.h"
#include "src/stele/fleet/local_images.h"

namespace stele::fleet {

class JobImages {
 public:
  void Register(cli::FlagSet& flags) { local_.Register(flags); }

  absl::Status Build(const std::vector<ImageBuild>& builds);
  // Pins the image if it was built now, or if its name was pushed and it is not always pulled.
  void Pin(const FleetState& state, ContainerSpec& spec) const;
  // Before the changes are written: sends what was built, and has the new images loaded.
  absl::Status Deliver(cli::Session& session, const FleetState& state,
                       const std::vector<JobChange>& changes) const;

 private:
  LocalImages local_;
  std::vector<ArchivedImage> built_;
};

}  // namespace stele::fleet
