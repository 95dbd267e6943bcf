// Tests that no volume hides what was just built.
#pragma once

#include "src/stele/fleet/image_push.h"

namespace stele::fleet {

// For a job whose containers have started, because some bring their volume up to date themselves.
// Returns a message for each volume with older code, or that it cannot judge.
Strings FindHiddenCode(const ImagePush& hosts, const FleetState& state, const Job& job,
                       const ArchivedImage& image);

}  // namespace stele::fleet
