// The paths of the JSON gateway, as etcd's .proto files bind them to methods.
#pragma once

#include <span>
#include <string_view>

namespace stele::server {

struct GatewayPath {
  std::string_view http;    // "/v3/kv/range"
  std::string_view method;  // "etcdserverpb.KV.Range", a name in the .proto files
};

std::span<const GatewayPath> GatewayPaths();
// Those of proto/stele.proto.
std::span<const GatewayPath> SteleGatewayPaths();

}  // namespace stele::server
