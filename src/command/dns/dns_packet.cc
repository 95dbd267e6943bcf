#include "src/command/dns/dns_packet.h"

#include <algorithm>
#include <cstdlib>
#include <set>

#include "absl/strings/ascii.h"

namespace stele::dns {
namespace {

// The largest datagram that IPv6 never has to fragment.
constexpr uint16_t kMaxUdpReply = 1232;

void PushRecords(ldns_pkt& packet, ldns_pkt_section section, const std::vector<Record>& records,
                 size_t count) {
  for (size_t i = 0; i < count; ++i) {
    ldns_pkt_push_rr(&packet, section, ldns_rr_clone(records[i].get()));
  }
}

std::string EncodePart(const ldns_pkt& query, const Response& response, size_t answers,
                       bool with_additional, bool truncated) {
  const Packet reply(ldns_pkt_new());
  ldns_pkt_set_id(reply.get(), ldns_pkt_id(&query));
  ldns_pkt_set_qr(reply.get(), true);
  ldns_pkt_set_opcode(reply.get(), ldns_pkt_get_opcode(&query));
  ldns_pkt_set_rd(reply.get(), ldns_pkt_rd(&query));
  ldns_pkt_set_cd(reply.get(), ldns_pkt_cd(&query));
  ldns_pkt_set_aa(reply.get(), response.authoritative);
  ldns_pkt_set_ra(reply.get(), response.recursion_available);
  ldns_pkt_set_tc(reply.get(), truncated);
  ldns_pkt_set_rcode(reply.get(), static_cast<uint8_t>(response.code));
  if (ldns_pkt_edns(&query)) {
    ldns_pkt_set_edns_udp_size(reply.get(), kMaxUdpReply);
    ldns_pkt_set_edns_do(reply.get(), ldns_pkt_edns_do(&query));
    ldns_pkt_set_edns_extended_rcode(reply.get(), response.extended_code);
  }
  if (const ldns_rr* question = QuestionOf(query)) {
    ldns_pkt_push_rr(reply.get(), LDNS_SECTION_QUESTION, ldns_rr_clone(question));
  }
  PushRecords(*reply, LDNS_SECTION_ANSWER, response.answers, answers);
  if (!truncated) {
    PushRecords(*reply, LDNS_SECTION_AUTHORITY, response.authority, response.authority.size());
  }
  if (with_additional) {
    PushRecords(*reply, LDNS_SECTION_ADDITIONAL, response.additional, response.additional.size());
  }
  return WireOf(*reply);
}

// RFC 6891 and RFC 8945 allow one of each. ldns keeps only the last, and never frees the others.
bool RepeatsPseudoRecord(const std::string& wire) {
  const auto* const bytes = reinterpret_cast<const uint8_t*>(wire.data());
  if (wire.size() < LDNS_HEADER_SIZE || LDNS_ARCOUNT(bytes) < 2) return false;
  const size_t questions = LDNS_QDCOUNT(bytes);
  const size_t count = questions + LDNS_ANCOUNT(bytes) + LDNS_NSCOUNT(bytes) + LDNS_ARCOUNT(bytes);
  std::set<ldns_rr_type> seen;
  size_t position = LDNS_HEADER_SIZE;
  for (size_t i = 0; i < count; ++i) {
    ldns_rr* parsed = nullptr;
    const ldns_pkt_section section = i < questions ? LDNS_SECTION_QUESTION : LDNS_SECTION_ANSWER;
    if (ldns_wire2rr(&parsed, bytes, wire.size(), &position, section) != LDNS_STATUS_OK) break;
    const ldns_rr_type type = ldns_rr_get_type(Record(parsed).get());
    const bool is_pseudo = type == LDNS_RR_TYPE_OPT || type == LDNS_RR_TYPE_TSIG;
    if (i >= questions && is_pseudo && !seen.insert(type).second) return true;
  }
  return false;
}

}  // namespace

Packet ParsePacket(const std::string& wire) {
  if (RepeatsPseudoRecord(wire)) return nullptr;
  ldns_pkt* packet = nullptr;
  const ldns_status status =
      ldns_wire2pkt(&packet, reinterpret_cast<const uint8_t*>(wire.data()), wire.size());
  return Packet(status == LDNS_STATUS_OK ? packet : nullptr);
}

std::string WireOf(const ldns_pkt& packet) {
  uint8_t* bytes = nullptr;
  size_t size = 0;
  if (ldns_pkt2wire(&bytes, &packet, &size) != LDNS_STATUS_OK) return "";
  std::string wire(reinterpret_cast<const char*>(bytes), size);
  std::free(bytes);
  return wire;
}

const ldns_rr* QuestionOf(const ldns_pkt& packet) {
  const ldns_rr_list* questions = ldns_pkt_question(&packet);
  return ldns_rr_list_rr_count(questions) == 1 ? ldns_rr_list_rr(questions, 0) : nullptr;
}

Strings PathOfOwner(const ldns_rr& record) {
  const ldns_rdf* name = ldns_rr_owner(&record);
  Strings path;
  for (uint8_t i = ldns_dname_label_count(name); i-- > 0;) {
    const Field label(ldns_dname_label(name, i));
    const uint8_t* data = ldns_rdf_data(label.get());  // the length, then the characters
    path.push_back(absl::AsciiStrToLower({reinterpret_cast<const char*>(data + 1), data[0]}));
  }
  return path;
}

Field NameField(const std::string& name) { return Field(ldns_dname_new_frm_str(name.c_str())); }

Record MakeRecord(const ldns_rdf& owner, ldns_rr_type type, int64_t ttl,
                  const std::vector<ldns_rdf*>& data) {
  Record record(ldns_rr_new());
  ldns_rr_set_owner(record.get(), ldns_rdf_clone(&owner));
  ldns_rr_set_type(record.get(), type);
  ldns_rr_set_ttl(record.get(), static_cast<uint32_t>(ttl));
  for (ldns_rdf* field : data) ldns_rr_push_rdf(record.get(), field);
  return record;
}

size_t ReplyLimit(const ldns_pkt& query, Transport transport) {
  constexpr uint16_t kPlainUdpReply = 512;
  constexpr uint16_t kLargestDatagram = 65507;
  if (transport == Transport::kTcp) return UINT16_MAX;
  return std::clamp(ldns_pkt_edns_udp_size(&query), kPlainUdpReply,
                    transport == Transport::kLocalUdp ? kLargestDatagram : kMaxUdpReply);
}

std::string EncodeReply(const ldns_pkt& query, const Response& response, Transport transport) {
  const size_t limit = ReplyLimit(query, transport);
  size_t too_many = response.answers.size();
  for (const bool with_additional : {true, false}) {
    std::string wire = EncodePart(query, response, too_many, with_additional, response.truncated);
    if (wire.size() <= limit) return wire;
  }
  // The answers that fit are kept, for clients that do not retry over TCP.
  size_t fitting = 0;
  while (fitting + 1 < too_many) {
    const size_t count = (fitting + too_many) / 2;
    const bool fits = EncodePart(query, response, count, false, true).size() <= limit;
    (fits ? fitting : too_many) = count;
  }
  return EncodePart(query, response, fitting, false, true);
}

}  // namespace stele::dns
