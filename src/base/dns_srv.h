// Finds members by etcd's DNS SRV records.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"

namespace stele::server {

struct SrvTarget {
  std::string host;  // without a trailing dot
  std::uint16_t port = 0;
};

// The targets of a name such as "_etcd-server._tcp.example.com". Empty if the name has no SRV
// records; an error if the name servers gave no answer.
using SrvLookup = std::function<absl::StatusOr<std::vector<SrvTarget>>(const std::string& name)>;

// An SrvLookup through the system's resolver. Blocks.
absl::StatusOr<std::vector<SrvTarget>> LookUpSrv(const std::string& name);
// The same, but it gives each name server two attempts of one second.
absl::StatusOr<std::vector<SrvTarget>> LookUpSrvQuickly(const std::string& name);

struct SrvService {
  std::string service;  // "etcd-server" or "etcd-client"
  std::string suffix;   // --discovery-srv-name
  std::string domain;
  // Whether an answer for one scheme is enough when the lookup for the other fails.
  bool allow_partial = false;
};

// The https URLs of _SERVICE-ssl[-SUFFIX]._tcp.DOMAIN, then the http URLs of
// _SERVICE[-SUFFIX]._tcp.DOMAIN, each sorted. Never empty.
absl::StatusOr<std::vector<std::string>> DiscoverUrls(const SrvService& service,
                                                      const SrvLookup& lookup = LookUpSrv);

}  // namespace stele::server
