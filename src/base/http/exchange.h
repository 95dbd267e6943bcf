// One request and its response, within the server's limits.
#pragma once

#include "src/base/http/connection.h"
#include "src/base/http/server.h"

namespace stele::http {

// Reads a request until the connection's deadline, calls the handlers and writes the response.
void ServeRequest(Connection& connection, const ServerOptions& options);

}  // namespace stele::http
