// Serves a catalog over UDP and TCP, and forwards other names for local clients. One thread.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "src/command/discovery/catalog.h"
#include "src/command/dns/dns_socket.h"
#include "src/command/dns/local_networks.h"

namespace stele {

struct DnsOptions {
  std::string listen;  // IP:PORT; port 0 picks a free one
  // IP[:PORT]. Those that are this server itself are dropped. Without any, other names are refused.
  Strings upstreams = {};
  // If not empty, the upstreams are those in this file, whose changes are followed.
  std::string resolv_conf = {};
  // The IP address that the domain's NS record leads to.
  std::string advertised_address = {};
  // A container whose job names upstreams has a file ADDRESS.upstreams here, like a resolv.conf.
  std::string resolver_directory = {};
  // Otherwise the upstreams are asked only for the targets of aliases. A resolver that sends all
  // names here could get them back.
  bool forwards_other_names = true;
  // Their clients count as local, like those of the networks that the host is attached to.
  std::vector<dns::Interface> trusted_networks = {};
  // Gets the address of a client that is over its ReplyBudget, at most once a minute.
  std::function<void(const std::string&)> on_limited = nullptr;
};

class DnsServer {
 public:
  // `catalog` must outlive the server, which runs until it is destroyed.
  static absl::StatusOr<std::unique_ptr<DnsServer>> Start(const Catalog& catalog,
                                                          const DnsOptions& options);
  // With sockets that are open already; `options.listen` is not used.
  static absl::StatusOr<std::unique_ptr<DnsServer>> Start(const Catalog& catalog,
                                                          const DnsOptions& options,
                                                          dns::Listeners listeners);

  virtual ~DnsServer() = default;

  // IP:PORT, as bound.
  virtual std::string address() const = 0;

  // Leaves further queries to another process that has the same sockets. Returns when those that
  // wait for an upstream are answered.
  virtual void Finish() = 0;
};

// The valid addresses in the `nameserver` lines of a resolv.conf.
Strings UpstreamsIn(const std::string& resolv_conf_text);

}  // namespace stele
