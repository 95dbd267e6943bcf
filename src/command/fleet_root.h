// The prefix of the fleet's records, to which `stele member invite` gives agents access.
#pragma once

namespace stele::fleet {

inline constexpr char kRoot[] = "/stele/fleet/";

}  // namespace stele::fleet
