// The agent's routes for volumes and images. `secret` is that of the request's ticket.
#pragma once

#include <string>

#include "src/base/http/server.h"
#include "src/fleet/transfer/transfer_context.h"

namespace stele::fleet {

// GET /v1/transfer; see transfer/operations.h.
void ServeTransfer(const TransferContext& context, const std::string& secret,
                   httplib::Response& response);
// POST /v1/transfer/input?offset=N
void ServeUpload(const TransferContext& context, const std::string& secret,
                 const std::string& offset, const std::string& body, httplib::Response& response);
// GET /v1/image?job=JOB, with a ticket for its logs: the digest that the job's tag has now.
void ServeImageDigest(const TransferContext& context, const std::string& secret,
                      const std::string& job, httplib::Response& response);

}  // namespace stele::fleet
