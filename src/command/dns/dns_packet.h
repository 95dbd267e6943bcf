// DNS messages, on top of ldns.
#pragma once

// Without this, ldns defines `bool` as a macro.
#include <stdbool.h>  // NOLINT(modernize-deprecated-headers)
// The comment keeps the two includes in this order.
#include <ldns/ldns.h>

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "src/command/discovery/notation.h"

namespace stele::dns {

struct LdnsDeleter {
  void operator()(ldns_pkt* packet) const { ldns_pkt_free(packet); }
  void operator()(ldns_rr* record) const { ldns_rr_free(record); }
  void operator()(ldns_rdf* field) const { ldns_rdf_deep_free(field); }
};
using Packet = std::unique_ptr<ldns_pkt, LdnsDeleter>;
using Record = std::unique_ptr<ldns_rr, LdnsDeleter>;
using Field = std::unique_ptr<ldns_rdf, LdnsDeleter>;

// Null if `wire` is malformed, which includes a second OPT or TSIG record.
Packet ParsePacket(const std::string& wire);
std::string WireOf(const ldns_pkt& packet);

// Null unless the packet has exactly one question.
const ldns_rr* QuestionOf(const ldns_pkt& packet);

// The name of a record as a path (see service_record.h).
Strings PathOfOwner(const ldns_rr& record);

// `name` must be valid.
Field NameField(const std::string& name);

// Takes ownership of `data`.
Record MakeRecord(const ldns_rdf& owner, ldns_rr_type type, int64_t ttl,
                  const std::vector<ldns_rdf*>& data);

struct Response {
  ldns_pkt_rcode code = LDNS_RCODE_NOERROR;
  uint8_t extended_code = 0;
  bool authoritative = false;
  bool recursion_available = false;
  bool truncated = false;
  std::vector<Record> answers = {};
  std::vector<Record> authority = {};
  std::vector<Record> additional = {};
};

// A datagram for a local client may be as large as the client accepts, because no router drops its
// fragments.
enum class Transport : uint8_t { kUdp, kLocalUdp, kTcp };

// The size that a reply to `query` may have.
size_t ReplyLimit(const ldns_pkt& query, Transport transport);

// To fit, it leaves out the additional records first. If answers must go too, it marks the reply as
// truncated.
std::string EncodeReply(const ldns_pkt& query, const Response& response, Transport transport);

}  // namespace stele::dns
