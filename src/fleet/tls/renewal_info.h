// Asks the CA whether it wants certificates renewed early, as before it revokes them (RFC 9773).
#pragma once

#include "src/fleet/tls/order_attempt.h"

namespace stele::fleet::tls {

// Writes such a time into the record of the certificate. `records` must have settings. Blocks.
void AskForEarlyRenewals(const OrderSite& site, const TlsRecords& records);

}  // namespace stele::fleet::tls
