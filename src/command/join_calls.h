// The join port, for `stele` and `stele-agent`.
#pragma once

#include <string>

#include "src/base/pki/join_client.h"

namespace stele::client {

// A pki::JoinTransport.
absl::StatusOr<stelepb::JoinResponse> AskJoinPort(const std::string& url,
                                                  const std::string& ca_file,
                                                  const stelepb::JoinRequest& request);

}  // namespace stele::client
