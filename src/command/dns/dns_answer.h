// What the DNS server says to a query. Pure. Messages are in wire format.
#pragma once

#include <cstdint>
#include <string>

#include "src/command/discovery/catalog.h"

namespace stele::dns {

struct Query {
  std::string wire;
  bool over_tcp = false;
  bool may_forward = false;  // there is an upstream, and this client may use it
  // Chooses the first answer and the ID of a forwarded query. A counter would not rotate evenly,
  // because clients alternate between A and AAAA.
  uint64_t random = 0;
  // The IP address of the domain's name server, which is this one; empty if it is unknown.
  std::string server_address = {};
  std::string client_address = {};
  Catalog::Clock::time_point now = Catalog::Clock::now();
  bool forwards_other_names = true;  // as in DnsOptions
  bool is_local = false;  // the client is on this host, or on a network that the server trusts
};

struct Decision {
  std::string reply = {};    // empty: the message gets no reply
  std::string forward = {};  // if not empty, ask an upstream this; `reply` is for when none answers
};

Decision Answer(const Catalog& catalog, const Query& query);

enum class UpstreamReply {
  kUnrelated,  // not a reply to the forwarded query
  kFailure,    // another upstream may do better
  kUsable,
};

UpstreamReply JudgeUpstreamReply(const std::string& forwarded, const std::string& reply);

// `reply` without its records and marked as truncated, which makes a client ask again over TCP.
std::string WithoutRecords(const Query& query, const std::string& reply);

// The reply for the client, from a usable reply to `decision.forward`.
std::string Relay(const Query& query, const Decision& decision, const std::string& upstream_reply);

}  // namespace stele::dns
