// How a client reaches its cluster.
#pragma once

#include <string>
#include <vector>

#include "absl/time/time.h"

namespace stele::client {

// For https endpoints, and for those without a scheme when anything is given.
struct TlsOptions {
  // PEM files. Whom to believe; empty: whom the system does.
  std::string ca_file;
  // What to show to a server that asks, both or neither.
  std::string certificate_file;
  std::string key_file;
  // Believe any server: for trying out, since it protects from nobody who is in between.
  bool skip_verify = false;
  // TLS for endpoints without a scheme, although nothing else is given.
  bool for_bare_endpoints = false;
  // If not empty, servers' certificates must be valid for this name instead of the endpoint's host.
  std::string server_name = {};
};

struct ClientOptions {
  // Members to talk to, `http://host:port`, `https://host:port` or `host:port`; see endpoints.h.
  // Any one of them serves.
  std::vector<std::string> endpoints = {"127.0.0.1:2379"};

  // How long to look for an endpoint that answers before giving up. Zero: as long as the call may
  // take.
  absl::Duration dial_timeout = absl::Seconds(2);

  // The limit of one call, repetitions included; a call may ask for another.
  absl::Duration call_timeout = absl::Seconds(5);

  // A connection with work on it is pinged after this silence and dropped when the answer is
  // missing. Servers refuse clients that ping more often than every five seconds.
  absl::Duration keepalive_time = absl::Seconds(10);
  absl::Duration keepalive_timeout = absl::Seconds(6);

  TlsOptions tls;

  // Who the client is, where users have to log in; it does so by itself. Nobody without a user.
  std::string user;
  std::string password;
  // Watches leave a member that has lost contact with its leader.
  bool watch_requires_leader = true;
  // A token that was issued elsewhere, such as a JWT. It is used instead of `user`, and never
  // renewed.
  std::string auth_token = {};
};

}  // namespace stele::client
