// The parser of HOST:PORT, on which those of URLs, endpoints and socket addresses are built.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"

namespace stele {

struct HostPort {
  std::string host;  // without brackets; may be empty
  std::optional<std::uint16_t> port;
};

// HOST, HOST:PORT, [IPV6] or [IPV6]:PORT. The error continues a sentence that begins with the text,
// as "has no valid port" does.
absl::StatusOr<HostPort> ParseHostPort(std::string_view text);

}  // namespace stele
