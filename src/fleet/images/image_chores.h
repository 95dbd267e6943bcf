// What an agent does for pushed images without being asked. Each function needs a thread, and never
// returns.
#pragma once

#include "src/fleet/images/image_holder.h"
#include "src/fleet/transfer/transfer_context.h"

namespace stele::fleet {

// While this agent is the scheduler, it asks others to fetch the images that have too few copies.
void KeepImagesCopied(const TransferContext& context);

// Checks this host's images, and removes those that have been out of use for `keep`.
void KeepImagesTidy(const TransferContext& context, ImageHolder& holder, absl::Duration keep);

}  // namespace stele::fleet
