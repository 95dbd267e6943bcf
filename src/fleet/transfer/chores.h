// What an agent does for its volumes without a command. Each needs a thread of its own.
#pragma once

#include "src/fleet/transfer/transfer_context.h"

namespace stele::fleet {

// Makes the backups that are due.
[[noreturn]] void KeepBackingUp(const TransferContext& context);

// Deletes what abandoned transfers have left, and measures the volumes.
[[noreturn]] void KeepVolumesTidy(const TransferContext& context);

}  // namespace stele::fleet
