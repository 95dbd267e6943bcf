// What an agent does for its volumes without a command. Each needs a thread of its own.
#pragma once

#include "src/fleet/transfer/site.h"

namespace stele::fleet {

// Makes the backups that are due.
[[noreturn]] void KeepBackingUp(const Site& site);

// Deletes what abandoned transfers have left, and measures the volumes.
[[noreturn]] void KeepVolumesTidy(const Site& site);

}  // namespace stele::fleet
