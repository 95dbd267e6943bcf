// How a handler learns that its response will be converted to JSON, and what that costs.
#pragma once

#include <cstddef>

#include "src/server/rpc/call.h"

namespace stele::server {

// The name of the metadata. A client that sends it only lowers its own limits.
inline constexpr char kGatewayMark[] = "stele-json";

// What a response of this call may use, if one over gRPC may use `bytes_max`.
inline std::size_t ResponseBudget(const Call& call, std::size_t bytes_max) {
  constexpr std::size_t kCopiesOnTheWayToJson = 6;
  return call.Metadata(kGatewayMark) ? bytes_max / kCopiesOnTheWayToJson : bytes_max;
}

}  // namespace stele::server
