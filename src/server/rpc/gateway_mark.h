// How a handler learns that its response will be converted to JSON.
#pragma once

namespace stele::server {

// The name of the metadata. A client that sends it only lowers its own limits.
inline constexpr char kGatewayMark[] = "stele-json";

}  // namespace stele::server
