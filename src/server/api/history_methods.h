// The calls of stelepb.Stele that read keys and their history.
#pragma once

#include "src/server/api/method_rows.h"
#include "src/server/rpc/ports.h"

namespace stele::server {

// Adds History, RevisionAt and ListFolder.
class ArchivePort;

// `archive` may be null.
void AddHistoryMethods(const ClientPorts& ports, ArchivePort* archive, MethodRows* rows);

}  // namespace stele::server
