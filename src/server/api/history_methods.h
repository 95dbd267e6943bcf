// The calls of stelepb.Stele that read keys and their history.
#pragma once

#include "src/server/api/method_rows.h"
#include "src/server/rpc/ports.h"

namespace stele::server {

// Adds History, RevisionAt and ListFolder.
void AddHistoryMethods(const ClientPorts& ports, MethodRows* rows);

}  // namespace stele::server
