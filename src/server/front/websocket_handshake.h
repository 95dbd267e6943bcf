// Checks a request to upgrade to WebSocket (RFC 6455, section 4), and finds its token. Pure.
#pragma once

#include <optional>
#include <string>

#include "src/server/front/http1_parser.h"
#include "src/server/front/http_access.h"

namespace stele::server {

struct WebSocketHandshake {
  RequestHead request;   // the POST that the WebSocket stands for, with its token
  std::string response;  // the bytes that confirm the upgrade
};

bool AsksForWebSocket(const RequestHead& head);

// Returns nothing and fills *refusal if the request is malformed or its origin is not allowed.
std::optional<WebSocketHandshake> AcceptWebSocket(const Http1Head& upgrade,
                                                  const HttpAccess& access, bool secure,
                                                  HttpResponse* refusal);

}  // namespace stele::server
