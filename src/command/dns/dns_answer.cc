#include "src/command/dns/dns_answer.h"

#include <algorithm>
#include <optional>
#include <set>

#include "absl/strings/str_join.h"
#include "src/command/dns/dns_packet.h"

namespace stele::dns {
namespace {

// Short, because a name that is missing now often belongs to a job that is starting.
constexpr int64_t kNegativeTtlSeconds = 1;
constexpr size_t kMinRecordBytes = 16;

using ServiceRecords = std::vector<ServiceRecord>;

const uint8_t* BytesOf(const std::string& wire) {
  return reinterpret_cast<const uint8_t*>(wire.data());
}

Transport TransportOf(const Query& query) {
  if (query.over_tcp) return Transport::kTcp;
  return query.is_local ? Transport::kLocalUdp : Transport::kUdp;
}

bool IsProtocol(const std::string& label) { return label == "_tcp" || label == "_udp"; }

// Weights are relative (RFC 2782), and HAProxy divides them by 256. So they are multiplied by that,
// or by as much as the largest allows.
void ScaleWeights(ServiceRecords& records) {
  if (records.empty()) return;
  const int64_t largest = std::ranges::max(records, {}, &ServiceRecord::weight).weight;
  const int64_t factor = std::clamp<int64_t>(UINT16_MAX / std::max<int64_t>(largest, 1), 1, 256);
  for (ServiceRecord& record : records) record.weight *= factor;
}

// `_web._tcp.DOMAIN`, the form of RFC 2782 and Consul, stands for `_web._tcp.web.DOMAIN`.
Strings WithServiceLabel(Strings path, const Strings& domain) {
  const auto [domain_end, rest] = std::ranges::mismatch(domain, path);
  if (domain_end == domain.end() && path.end() - rest == 2 && IsProtocol(rest[0]) &&
      rest[1].starts_with('_')) {
    path.insert(rest, rest[1].substr(1));
  }
  return path;
}

std::string WithId(std::string wire, uint16_t id) {
  ldns_write_uint16(wire.data(), id);
  return wire;
}

ldns_rr_type AddressType(const ServiceRecord& record) {
  if (!IsIpAddress(record.host)) return LDNS_RR_TYPE_CNAME;
  return record.host.find(':') == std::string::npos ? LDNS_RR_TYPE_A : LDNS_RR_TYPE_AAAA;
}

Record AddressRecord(const ldns_rdf& owner, const ServiceRecord& record) {
  const ldns_rr_type type = AddressType(record);
  const ldns_rdf_type field = type == LDNS_RR_TYPE_A      ? LDNS_RDF_TYPE_A
                              : type == LDNS_RR_TYPE_AAAA ? LDNS_RDF_TYPE_AAAA
                                                          : LDNS_RDF_TYPE_DNAME;
  return MakeRecord(owner, type, record.ttl, {ldns_rdf_new_frm_str(field, record.host.c_str())});
}

// Answers one question about a name in the catalog's domain.
class Lookup {
 public:
  Lookup(const Catalog& catalog, const ldns_rr& question, size_t max_answers, const Query& query)
      : catalog_(catalog),
        owner_(*ldns_rr_owner(&question)),
        type_(ldns_rr_get_type(&question)),
        max_answers_(max_answers),
        rotation_(query.random),
        server_address_(query.server_address),
        now_(query.now) {}

  // The part of `path` below the domain; none if it is outside.
  static std::optional<Strings> InDomain(const Catalog& catalog, const Strings& path) {
    const Strings domain = PathOfName(catalog.domain());
    const auto [domain_end, rest] = std::ranges::mismatch(domain, path);
    if (domain_end != domain.end()) return std::nullopt;
    return Strings(rest, path.end());
  }

  void Fill(const Strings& path, Response& response) const {
    response.authoritative = true;
    if (path.empty()) {
      FillApex(response);
    } else if (ServiceRecords records = catalog_.Find(path); !records.empty()) {
      if (type_ == LDNS_RR_TYPE_SRV) {
        AddServices(std::move(records), response);
      } else {
        AddAddresses(std::move(records), response);
      }
    } else if (std::optional<ServiceRecord> departed = catalog_.FindDeparted(path, now_)) {
      departed->ttl = 0;
      if (type_ != LDNS_RR_TYPE_SRV) AddAddresses({*std::move(departed)}, response);
    } else {
      FillDerivedName(path, response);
    }
    if (response.answers.empty()) response.authority.push_back(StartOfAuthority());
  }

  // Answers a container on the network, unless the name means to it what it means to everybody.
  bool FillFor(const PrivateNames& directory, const std::string& client, const Strings& whole_path,
               Response& response) const {
    const std::optional<Strings> path = InDomain(catalog_, whole_path);
    const Strings addresses = directory.AddressesFor(client, NameOfPath(path.value_or(whole_path)));
    const std::string service = path && !path->empty() ? path->front() : "";
    const std::string job = directory.ServiceFor(client, service);
    if (!job.empty() && (addresses.empty() || type_ == LDNS_RR_TYPE_SRV)) {
      Strings in_job = *path;
      in_job.front() = job;
      Fill(in_job, response);
      if (!addresses.empty()) response.code = LDNS_RCODE_NOERROR;
      return true;
    }
    if (addresses.empty()) {
      // No upstream knows the addresses of containers.
      if (!directory.HidesFrom(client, service) && !directory.IsInRange(Reversed(whole_path))) {
        return false;
      }
      response.code = LDNS_RCODE_NXDOMAIN;
    } else {
      ServiceRecords records;
      for (const std::string& address : addresses) records.push_back({{}, address});
      AddAddresses(std::move(records), response);
    }
    response.authoritative = true;
    if (response.answers.empty() && path) response.authority.push_back(StartOfAuthority());
    return true;
  }

 private:
  // The address that a name below in-addr.arpa stands for.
  static std::string Reversed(const Strings& path) {
    if (path.size() < 2 || path[0] != "arpa" || path[1] != "in-addr") return "";
    return absl::StrJoin(path.begin() + 2, path.end(), ".");
  }

  // The domain's own name is also that of its name server.
  void FillApex(Response& response) const {
    if (type_ == LDNS_RR_TYPE_SOA || type_ == LDNS_RR_TYPE_ANY) {
      return response.answers.push_back(StartOfAuthority());
    }
    const ServiceRecord server = {.path = {}, .host = server_address_};
    if (type_ == LDNS_RR_TYPE_NS) {
      response.answers.push_back(
          MakeRecord(owner_, LDNS_RR_TYPE_NS, server.ttl, {ldns_rdf_clone(&owner_)}));
    }
    if (!IsIpAddress(server.host)) return;
    if (type_ == LDNS_RR_TYPE_NS) response.additional.push_back(AddressRecord(owner_, server));
    if (type_ == AddressType(server)) response.answers.push_back(AddressRecord(owner_, server));
  }

  // `_http._tcp.web` has the SRV records of `web`, and `_tcp.web` and `_tcp` exist without records.
  void FillDerivedName(Strings path, Response& response) const {
    if (path.size() == 1 && IsProtocol(path[0])) return;
    const auto ends_with_protocol = [&path] { return path.size() > 1 && IsProtocol(path.back()); };
    const bool has_scheme = !ends_with_protocol() && path.back().starts_with('_');
    if (has_scheme) path.pop_back();
    ServiceRecords records;
    if (ends_with_protocol()) records = catalog_.Find({path.begin(), path.end() - 1});
    if (records.empty()) response.code = LDNS_RCODE_NXDOMAIN;
    if (has_scheme && (type_ == LDNS_RR_TYPE_SRV || type_ == LDNS_RR_TYPE_ANY)) {
      AddServices(std::move(records), response);
    }
  }

  // Drops repeated addresses, rotates, and gives all records the lowest TTL, as RFC 2181 requires.
  ServiceRecords AnswerSet(ServiceRecords records) const {
    std::set<std::string> seen;
    std::erase_if(records,
                  [&seen](const auto& each) { return !seen.insert(each.Address()).second; });
    if (records.empty()) return records;
    const int64_t ttl = std::ranges::min(records, {}, &ServiceRecord::ttl).ttl;
    const auto first = static_cast<int64_t>(rotation_ % records.size());
    std::rotate(records.begin(), records.begin() + first, records.end());
    records.resize(std::min(records.size(), max_answers_));
    for (ServiceRecord& record : records) record.ttl = ttl;
    return records;
  }

  void AddServices(ServiceRecords records, Response& response) const {
    std::erase_if(records, [](const ServiceRecord& record) { return record.port == 0; });
    ScaleWeights(records);
    const auto number = [](int64_t value) {
      return ldns_native2rdf_int16(LDNS_RDF_TYPE_INT16, static_cast<uint16_t>(value));
    };
    for (const ServiceRecord& record : AnswerSet(std::move(records))) {
      const bool is_address = IsIpAddress(record.host);
      Field target =
          NameField(is_address ? NameOfPath(record.path) + "." + catalog_.domain() : record.host);
      if (is_address) response.additional.push_back(AddressRecord(*target, record));
      response.answers.push_back(MakeRecord(
          owner_, LDNS_RR_TYPE_SRV, record.ttl,
          {number(record.priority), number(record.weight), number(record.port), target.release()}));
    }
  }

  // Replaces the records whose host is a name in the domain by the records of that name.
  ServiceRecords Flattened(ServiceRecords records) const {
    constexpr size_t kMaxAliases = 32;
    ServiceRecords flat;
    std::set<Strings> followed;
    for (size_t i = 0; i < records.size(); ++i) {
      ServiceRecord record = std::move(records[i]);
      const std::optional<Strings> alias =
          IsIpAddress(record.host) ? std::nullopt : InDomain(catalog_, PathOfName(record.host));
      if (!alias) {
        record.port = 0;
        flat.push_back(std::move(record));
      } else if (!alias->empty() && followed.size() < kMaxAliases &&
                 followed.insert(*alias).second) {
        for (ServiceRecord& target : catalog_.Find(*alias)) {
          target.ttl = std::min(target.ttl, record.ttl);
          records.push_back(std::move(target));
        }
      }
    }
    return flat;
  }

  // A CNAME must be alone at its name, so outside names are used only if there is no address.
  void AddAddresses(ServiceRecords records, Response& response) const {
    records = Flattened(std::move(records));
    const bool is_alias = std::ranges::none_of(records, IsIpAddress, &ServiceRecord::host);
    if (!is_alias) {
      // ANY gets one of the name's record sets, as RFC 8482 allows.
      const bool has_ipv4 = std::ranges::contains(records, LDNS_RR_TYPE_A, AddressType);
      const ldns_rr_type any = has_ipv4 ? LDNS_RR_TYPE_A : LDNS_RR_TYPE_AAAA;
      const ldns_rr_type type = type_ == LDNS_RR_TYPE_ANY ? any : type_;
      std::erase_if(records, [type](const ServiceRecord& record) {
        return type == LDNS_RR_TYPE_CNAME || AddressType(record) != type;
      });
    }
    for (const ServiceRecord& record : AnswerSet(std::move(records))) {
      response.answers.push_back(AddressRecord(owner_, record));
      if (is_alias) break;
    }
  }

  Record StartOfAuthority() const {
    const Field domain = NameField(catalog_.domain());
    const auto number = [](uint32_t value) {
      return ldns_native2rdf_int32(LDNS_RDF_TYPE_INT32, value);
    };
    // Serial, refresh, retry and expiry matter only to secondary servers, and there are none.
    return MakeRecord(
        *domain, LDNS_RR_TYPE_SOA, kNegativeTtlSeconds,
        {ldns_rdf_clone(domain.get()), NameField("nobody.invalid").release(), number(1),
         number(3600), number(600), number(86400), number(kNegativeTtlSeconds)});
  }

  const Catalog& catalog_;
  const ldns_rdf& owner_;
  const ldns_rr_type type_;
  const size_t max_answers_;
  const uint64_t rotation_;
  const std::string& server_address_;
  const Catalog::Clock::time_point now_;
};

// Stub resolvers do not follow a CNAME, so the server asks for its target. Empty if there is none.
std::string QueryForAlias(const ldns_pkt& query, const Response& response) {
  const ldns_rr_type type = ldns_rr_get_type(QuestionOf(query));
  if (response.answers.empty() || type == LDNS_RR_TYPE_CNAME ||
      ldns_rr_get_type(response.answers[0].get()) != LDNS_RR_TYPE_CNAME) {
    return "";
  }
  const Packet packet(ldns_pkt_query_new(ldns_rdf_clone(ldns_rr_rdf(response.answers[0].get(), 0)),
                                         type, LDNS_RR_CLASS_IN, LDNS_RD));
  ldns_pkt_set_edns_udp_size(packet.get(), ldns_pkt_edns_udp_size(&query));
  return WireOf(*packet);
}

// Tells the upstream a size that crosses any network, so that it chooses what to leave out.
std::string WithReplyLimit(const std::string& wire) {
  const Packet packet = ParsePacket(wire);
  if (packet == nullptr) return wire;
  const size_t limit = ReplyLimit(*packet, Transport::kUdp);
  if (ldns_pkt_edns_udp_size(packet.get()) <= limit) return wire;
  ldns_pkt_set_edns_udp_size(packet.get(), static_cast<uint16_t>(limit));
  return WireOf(*packet);
}

// Fills `response`, and returns the query for an upstream if one is needed.
std::string Resolve(const Catalog& catalog, const PrivateNames* directory, const Query& query,
                    const ldns_pkt& packet, Response& response) {
  constexpr uint8_t kBadVersion = 1;  // the upper bits of code 16
  const auto fail = [&response](ldns_pkt_rcode code) {
    response.code = code;
    return "";
  };
  const ldns_rr* question = QuestionOf(packet);
  if (ldns_pkt_get_opcode(&packet) != LDNS_PACKET_QUERY) return fail(LDNS_RCODE_NOTIMPL);
  if (question == nullptr) return fail(LDNS_RCODE_FORMERR);
  if (ldns_pkt_edns_version(&packet) != 0) {
    response.extended_code = kBadVersion;
    return "";
  }
  const ldns_rr_type type = ldns_rr_get_type(question);
  if (ldns_rr_get_class(question) != LDNS_RR_CLASS_IN || type == LDNS_RR_TYPE_AXFR ||
      type == LDNS_RR_TYPE_IXFR) {
    return fail(LDNS_RCODE_REFUSED);
  }
  // One more than can fit, so that the reply is marked as truncated.
  const size_t max_answers = ReplyLimit(packet, TransportOf(query)) / kMinRecordBytes + 1;
  const Lookup lookup(catalog, *question, max_answers, query);
  const Strings whole_path = WithServiceLabel(PathOfOwner(*question), PathOfName(catalog.domain()));
  using enum PrivateNames::Client;
  const auto client = directory == nullptr ? kOutside : directory->ClientAt(query.client_address);
  if (client == kIsolated || client == kOpen) {
    // Without this flag, some resolvers take an empty answer for a referral.
    response.recursion_available = true;
    if (lookup.FillFor(*directory, query.client_address, whole_path, response)) return "";
  }
  const bool may_forward = query.may_forward && client != kIsolated;
  const std::optional<Strings> path = Lookup::InDomain(catalog, whole_path);
  if (!path) {
    if (!may_forward || !query.forwards_other_names) return fail(LDNS_RCODE_REFUSED);
    response.code = LDNS_RCODE_SERVFAIL;
    return query.wire;
  }
  if (!catalog.loaded()) return fail(LDNS_RCODE_SERVFAIL);
  lookup.Fill(*path, response);
  return may_forward ? QueryForAlias(packet, response) : "";
}

void CopyRecords(const ldns_rr_list* from, std::vector<Record>& to) {
  for (size_t i = 0; i < ldns_rr_list_rr_count(from); ++i) {
    to.emplace_back(ldns_rr_clone(ldns_rr_list_rr(from, i)));
  }
}

Response FlagsOf(const ldns_pkt& reply) {
  return {.code = ldns_pkt_get_rcode(&reply),
          .extended_code = ldns_pkt_edns_extended_rcode(&reply),
          .authoritative = ldns_pkt_aa(&reply),
          .recursion_available = ldns_pkt_ra(&reply),
          .truncated = ldns_pkt_tc(&reply)};
}

// An upstream may ignore the size that it was told.
std::string Fitted(const Query& query, const std::string& reply) {
  const Packet asked = ParsePacket(query.wire);
  if (reply.size() <= ReplyLimit(*asked, TransportOf(query))) {
    return WithId(reply, ldns_pkt_id(asked.get()));
  }
  const Packet whole = ParsePacket(reply);
  Response response = FlagsOf(*whole);
  CopyRecords(ldns_pkt_answer(whole.get()), response.answers);
  CopyRecords(ldns_pkt_authority(whole.get()), response.authority);
  return EncodeReply(*asked, response, TransportOf(query));
}

}  // namespace

Decision Answer(const Catalog& catalog, const Query& query) {
  // Replying to a reply could start an endless exchange with another server.
  if (query.wire.size() < LDNS_HEADER_SIZE || LDNS_QR_WIRE(BytesOf(query.wire)) != 0) return {};
  // An answer for a container whose record is late could be another project's. It asks again.
  // The agent's probe has no record either, and sends only a header.
  const std::shared_ptr<const PrivateNames> directory = catalog.directory();
  if (query.wire.size() > LDNS_HEADER_SIZE && directory != nullptr &&
      directory->ClientAt(query.client_address) == PrivateNames::Client::kUnknown) {
    return {};
  }
  Packet packet = ParsePacket(query.wire);
  if (packet == nullptr) {
    packet.reset(ldns_pkt_new());  // without a question, which gives FORMERR
    ldns_pkt_set_id(packet.get(), LDNS_ID_WIRE(BytesOf(query.wire)));
  }
  Response response = {.recursion_available = query.may_forward};
  std::string forward = Resolve(catalog, directory.get(), query, *packet, response);
  if (!forward.empty() && !query.over_tcp) forward = WithReplyLimit(forward);
  if (!forward.empty()) forward = WithId(forward, static_cast<uint16_t>(query.random >> 48));
  return {EncodeReply(*packet, response, TransportOf(query)), forward};
}

UpstreamReply JudgeUpstreamReply(const std::string& forwarded, const std::string& reply) {
  const Packet asked = ParsePacket(forwarded);
  const Packet got = ParsePacket(reply);
  if (got == nullptr || !ldns_pkt_qr(got.get()) ||
      ldns_pkt_id(got.get()) != ldns_pkt_id(asked.get())) {
    return UpstreamReply::kUnrelated;
  }
  const ldns_pkt_rcode code = ldns_pkt_get_rcode(got.get());
  if (code == LDNS_RCODE_SERVFAIL || code == LDNS_RCODE_REFUSED || code == LDNS_RCODE_NOTIMPL) {
    return UpstreamReply::kFailure;
  }
  const ldns_rr* question = QuestionOf(*got);
  // A server without EDNS may answer FORMERR without the question; the client then tries without.
  const bool matches = question == nullptr
                           ? code == LDNS_RCODE_FORMERR
                           : ldns_rr_compare_no_rdata(question, QuestionOf(*asked)) == 0;
  return matches ? UpstreamReply::kUsable : UpstreamReply::kUnrelated;
}

std::string WithoutRecords(const Query& query, const std::string& reply) {
  const Packet asked = ParsePacket(query.wire);
  const Packet whole = ParsePacket(reply);
  if (asked == nullptr || whole == nullptr) return "";
  Response response = FlagsOf(*whole);
  response.truncated = true;
  return EncodeReply(*asked, response, TransportOf(query));
}

std::string Relay(const Query& query, const Decision& decision, const std::string& upstream_reply) {
  const Packet own = ParsePacket(decision.reply);
  if (!ldns_pkt_aa(own.get())) return Fitted(query, upstream_reply);
  const Packet target = ParsePacket(upstream_reply);
  Response response = {.code = ldns_pkt_get_rcode(target.get()),
                       .authoritative = true,
                       .recursion_available = true,
                       .truncated = ldns_pkt_tc(target.get()) || ldns_pkt_tc(own.get())};
  CopyRecords(ldns_pkt_answer(own.get()), response.answers);
  CopyRecords(ldns_pkt_answer(target.get()), response.answers);
  if (ldns_pkt_ancount(target.get()) == 0) {
    CopyRecords(ldns_pkt_authority(target.get()), response.authority);
  }
  return EncodeReply(*ParsePacket(query.wire), response, TransportOf(query));
}

}  // namespace stele::dns
