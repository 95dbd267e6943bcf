// Builds queries and describes replies, for the tests of discovery.
#pragma once

#include <algorithm>
#include <cstdlib>
#include <string>

#include "absl/strings/ascii.h"
#include "src/command/discovery/catalog.h"
#include "src/command/dns/dns_packet.h"

namespace stele::dns {

inline constexpr uint16_t kTestQueryId = 4711;

// `records` have keys relative to the default domain.
inline Changes SnapshotOf(const text::StringMap& records) {
  Changes changes = {.is_snapshot = true};
  for (const auto& [key, value] : records) {
    changes.entries.push_back({ServicePrefix(kDefaultDomain) + key, value});
  }
  return changes;
}

inline std::string QueryFor(const std::string& name, ldns_rr_type type = LDNS_RR_TYPE_A,
                            uint16_t edns_size = 0) {
  const Packet packet(
      ldns_pkt_query_new(NameField(name).release(), type, LDNS_RR_CLASS_IN, LDNS_RD));
  ldns_pkt_set_id(packet.get(), kTestQueryId);
  ldns_pkt_set_edns_udp_size(packet.get(), edns_size);
  return WireOf(*packet);
}

// What an upstream says: the address 192.0.2.1, or an error.
inline std::string UpstreamReplyTo(const std::string& wire,
                                   ldns_pkt_rcode code = LDNS_RCODE_NOERROR) {
  const Packet query = ParsePacket(wire);
  Response response = {.code = code};
  if (code == LDNS_RCODE_NOERROR) {
    response.answers.push_back(MakeRecord(*ldns_rr_owner(QuestionOf(*query)), LDNS_RR_TYPE_A, 60,
                                          {ldns_rdf_new_frm_str(LDNS_RDF_TYPE_A, "192.0.2.1")}));
  }
  return EncodeReply(*query, response, Transport::kUdp);
}

// The response code, then the records of all sections as in a zone file.
inline Strings Describe(const std::string& wire) {
  const Packet packet = ParsePacket(wire);
  if (packet == nullptr) return {"no reply"};
  if (ldns_pkt_id(packet.get()) != kTestQueryId) return {"wrong ID"};
  Strings lines = {ldns_lookup_by_id(ldns_rcodes, ldns_pkt_get_rcode(packet.get()))->name};
  for (const ldns_rr_list* section :
       {ldns_pkt_answer(packet.get()), ldns_pkt_authority(packet.get()),
        ldns_pkt_additional(packet.get())}) {
    for (size_t i = 0; i < ldns_rr_list_rr_count(section); ++i) {
      char* text = ldns_rr2str(ldns_rr_list_rr(section, i));
      lines.emplace_back(absl::StripTrailingAsciiWhitespace(text));
      std::ranges::replace(lines.back(), '\t', ' ');
      std::free(text);
    }
  }
  return lines;
}

}  // namespace stele::dns
