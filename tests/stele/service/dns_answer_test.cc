#include "src/command/dns/dns_answer.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <malloc.h>

#include <array>
#include <random>
#include <vector>

#include "absl/strings/str_cat.h"
#include "tests/stele/service/dns_messages.h"

namespace stele::dns {
namespace {

using ::testing::ElementsAre;

constexpr char kSoa[] =
    "fleet.internal. 1 IN SOA fleet.internal. nobody.invalid. 1 3600 600 86400 1";

class DnsAnswerTest : public ::testing::Test {
 protected:
  DnsAnswerTest() {
    catalog_.Apply(SnapshotOf({{"web/a", ServiceValue("10.0.0.1", 80)},
                               {"web/b", ServiceValue("10.0.0.1", 81)},
                               {"web/eu/c", R"({"host":"10.0.0.2","ttl":60})"},
                               {"web/d", R"({"host":"fd00::1","port":82,"priority":1,"weight":5})"},
                               {"db/a", ServiceValue("db.example", 5432)},
                               {"www", ServiceValue("eu.web.fleet.internal", 0)},
                               {"loop", ServiceValue("loop.fleet.internal", 0)}}));
  }

  Strings Ask(const std::string& name, ldns_rr_type type = LDNS_RR_TYPE_A,
              uint64_t random = 0) const {
    return Describe(Answer(catalog_, {.wire = QueryFor(name, type), .random = random}).reply);
  }

  void Register(int count) {
    text::StringMap records;
    for (int i = 0; i < count; ++i) {
      records[absl::StrCat("big/i", i)] =
          ServiceValue(absl::StrCat("10.1.", i / 256, ".", i % 256), 1);
    }
    catalog_.Apply(SnapshotOf(records));
  }

  Packet AskBig(ldns_rr_type type, uint16_t edns_size, bool over_tcp, size_t limit) const {
    const std::string wire =
        Answer(catalog_, {QueryFor("big.fleet.internal", type, edns_size), over_tcp}).reply;
    EXPECT_LE(wire.size(), limit);
    return ParsePacket(wire);
  }

  Catalog catalog_{"fleet.internal"};
};

TEST_F(DnsAnswerTest, GivesEachAddressOnceAndRotates) {
  const char* first = "WeB.Fleet.internal. 2 IN A 10.0.0.1";
  const char* second = "WeB.Fleet.internal. 2 IN A 10.0.0.2";
  EXPECT_THAT(Ask("WeB.Fleet.internal"), ElementsAre("NOERROR", first, second));
  EXPECT_THAT(Ask("WeB.Fleet.internal", LDNS_RR_TYPE_A, 1), ElementsAre("NOERROR", second, first));
  EXPECT_THAT(Ask("web.fleet.internal", LDNS_RR_TYPE_AAAA),
              ElementsAre("NOERROR", "web.fleet.internal. 2 IN AAAA fd00::1"));
  EXPECT_THAT(Ask("c.eu.web.fleet.internal"),
              ElementsAre("NOERROR", "c.eu.web.fleet.internal. 60 IN A 10.0.0.2"));
}

TEST_F(DnsAnswerTest, TheTargetOfAnSrvAnswerResolvesUntilThatAnswerExpires) {
  const Catalog::Clock::time_point now = Catalog::Clock::now();
  const auto ask_after = [&](int milliseconds, const std::string& name) {
    return Describe(Answer(catalog_, {.wire = QueryFor(name),
                                      .now = now + std::chrono::milliseconds(milliseconds)})
                        .reply);
  };
  catalog_.Apply({.entries = {{ServiceKey(kDefaultDomain, "web", "a"), std::nullopt}}}, now);
  catalog_.Apply(SnapshotOf({}), now);
  for (const std::string name : {"a.web.fleet.internal.", "b.web.fleet.internal."}) {
    EXPECT_THAT(ask_after(1999, name), ElementsAre("NOERROR", name + " 0 IN A 10.0.0.1"));
    EXPECT_THAT(ask_after(2000, name), ElementsAre("NXDOMAIN", kSoa));
  }
  EXPECT_THAT(ask_after(0, "web.fleet.internal"), ElementsAre("NXDOMAIN", kSoa));
}

TEST_F(DnsAnswerTest, GivesServicesWithTheirAddresses) {
  for (const std::string name :
       {"web.fleet.internal.", "_http._tcp.web.fleet.internal.", "_web._tcp.fleet.internal."}) {
    EXPECT_THAT(Ask(name, LDNS_RR_TYPE_SRV),
                ElementsAre("NOERROR", name + " 2 IN SRV 10 25600 80 a.web.fleet.internal.",
                            name + " 2 IN SRV 10 25600 81 b.web.fleet.internal.",
                            name + " 2 IN SRV 1 1280 82 d.web.fleet.internal.",
                            "a.web.fleet.internal. 2 IN A 10.0.0.1",
                            "b.web.fleet.internal. 2 IN A 10.0.0.1",
                            "d.web.fleet.internal. 2 IN AAAA fd00::1"));
  }
  EXPECT_THAT(Ask("db.fleet.internal", LDNS_RR_TYPE_SRV),
              ElementsAre("NOERROR", "db.fleet.internal. 2 IN SRV 10 25600 5432 db.example."));
}

TEST_F(DnsAnswerTest, TellsAMissingTypeFromAMissingName) {
  for (const std::string name : {"", "a.web.", "_tcp.", "_tcp.web.", "_http._tcp.web.", "loop."}) {
    EXPECT_THAT(Ask(name + "fleet.internal", LDNS_RR_TYPE_AAAA), ElementsAre("NOERROR", kSoa))
        << name;
  }
  for (const std::string name :
       {"we", "x.web", "_http._tcp.none", "_none._tcp", "_._tcp", "_x", "a\\.web"}) {
    EXPECT_THAT(Ask(name + ".fleet.internal"), ElementsAre("NXDOMAIN", kSoa)) << name;
  }
}

TEST_F(DnsAnswerTest, TheDomainHasANameServerWithAnAddress) {
  const auto ask = [this](ldns_rr_type type) {
    const Query query = {.wire = QueryFor("fleet.internal", type), .server_address = "10.0.0.7"};
    return Describe(Answer(catalog_, query).reply);
  };
  const char* address = "fleet.internal. 2 IN A 10.0.0.7";
  EXPECT_THAT(ask(LDNS_RR_TYPE_NS),
              ElementsAre("NOERROR", "fleet.internal. 2 IN NS fleet.internal.", address));
  EXPECT_THAT(ask(LDNS_RR_TYPE_A), ElementsAre("NOERROR", address));
  EXPECT_THAT(ask(LDNS_RR_TYPE_AAAA), ElementsAre("NOERROR", kSoa));
}

TEST_F(DnsAnswerTest, AnyFindsRecordsAtEveryNameThatHasSome) {
  EXPECT_THAT(Ask("d.web.fleet.internal", LDNS_RR_TYPE_ANY),
              ElementsAre("NOERROR", "d.web.fleet.internal. 2 IN AAAA fd00::1"));
  EXPECT_EQ(Ask("web.fleet.internal", LDNS_RR_TYPE_ANY), Ask("web.fleet.internal"));
  EXPECT_EQ(Ask("_http._tcp.web.fleet.internal", LDNS_RR_TYPE_ANY),
            Ask("_http._tcp.web.fleet.internal", LDNS_RR_TYPE_SRV));
}

// The differences that docs/internals/fleet.md lists.
TEST_F(DnsAnswerTest, DoesNotShareTheSpecialCasesOfCoreDns) {
  catalog_.Apply(
      SnapshotOf({{"any/a", ServiceValue("10.0.0.1", 80)},
                  {"db", R"({"host":"10.0.0.2","group":"one"})"},
                  {"db/a", R"({"host":"10.0.0.3","port":5,"group":"two","targetstrip":1})"}}));
  EXPECT_THAT(Ask("any.fleet.internal"),
              ElementsAre("NOERROR", "any.fleet.internal. 2 IN A 10.0.0.1"));
  EXPECT_THAT(Ask("db.fleet.internal"), ElementsAre("NOERROR", "db.fleet.internal. 2 IN A 10.0.0.2",
                                                    "db.fleet.internal. 2 IN A 10.0.0.3"));
  EXPECT_EQ(Ask("db.fleet.internal", LDNS_RR_TYPE_SRV).at(1),
            "db.fleet.internal. 2 IN SRV 10 25600 5 a.db.fleet.internal.");
}

TEST_F(DnsAnswerTest, AForwardedReplyIsHeldToTheSameSize) {
  for (const auto& [offered, limit] : {std::pair<uint16_t, size_t>{4096, 1232}, {0, 512}}) {
    const Query query = {QueryFor("a.example", LDNS_RR_TYPE_A, offered), false, true};
    const Decision decision = Answer(catalog_, query);
    const Packet forwarded = ParsePacket(decision.forward);
    EXPECT_LE(ldns_pkt_edns_udp_size(forwarded.get()), limit);
    Response large;
    for (int i = 0; i < 200; ++i) {
      const std::string address = absl::StrCat("192.0.2.", i);
      large.answers.push_back(MakeRecord(*NameField("a.example"), LDNS_RR_TYPE_A, 60,
                                         {ldns_rdf_new_frm_str(LDNS_RDF_TYPE_A, address.c_str())}));
    }
    const std::string reply =
        Relay(query, decision, EncodeReply(*forwarded, large, Transport::kTcp));
    EXPECT_LE(reply.size(), limit);
    EXPECT_TRUE(ldns_pkt_tc(ParsePacket(reply).get()));
    EXPECT_EQ(Describe(reply).at(1), "a.example. 60 IN A 192.0.2.0");
  }
}

TEST_F(DnsAnswerTest, FailsBeforeTheFirstSnapshot) {
  const Catalog empty("fleet.internal");
  EXPECT_THAT(Describe(Answer(empty, {QueryFor("web.fleet.internal")}).reply),
              ElementsAre("SERVFAIL"));
  EXPECT_NE(Answer(empty, {.wire = QueryFor("a.example"), .may_forward = true}).forward, "");
}

TEST_F(DnsAnswerTest, ForwardsOtherNamesOnlyIfAllowed) {
  const Decision refused = Answer(catalog_, {QueryFor("notfleet.internal")});
  EXPECT_THAT(Describe(refused.reply), ElementsAre("REFUSED"));
  EXPECT_EQ(refused.forward, "");

  const Query query = {QueryFor("a.example"), false, true, UINT64_MAX};
  const Decision decision = Answer(catalog_, query);
  EXPECT_THAT(Describe(decision.reply), ElementsAre("SERVFAIL"));
  const std::string reply = UpstreamReplyTo(decision.forward);
  EXPECT_EQ(JudgeUpstreamReply(decision.forward, reply), UpstreamReply::kUsable);
  EXPECT_THAT(Describe(Relay(query, decision, reply)),
              ElementsAre("NOERROR", "a.example. 60 IN A 192.0.2.1"));
  EXPECT_EQ(JudgeUpstreamReply(decision.forward, UpstreamReplyTo(query.wire)),
            UpstreamReply::kUnrelated);
  EXPECT_EQ(JudgeUpstreamReply(query.wire, UpstreamReplyTo(QueryFor("b.example"))),
            UpstreamReply::kUnrelated);
}

TEST_F(DnsAnswerTest, ResolvesHostNames) {
  EXPECT_THAT(Ask("www.fleet.internal"),
              ElementsAre("NOERROR", "www.fleet.internal. 2 IN A 10.0.0.2"));
  const char* alias = "db.fleet.internal. 2 IN CNAME db.example.";
  EXPECT_THAT(Ask("db.fleet.internal"), ElementsAre("NOERROR", alias));
  const Query query = {.wire = QueryFor("db.fleet.internal"), .may_forward = true};
  const Decision decision = Answer(catalog_, query);
  EXPECT_THAT(Describe(Relay(query, decision, UpstreamReplyTo(decision.forward))),
              ElementsAre("NOERROR", alias, "db.example. 60 IN A 192.0.2.1"));
}

TEST_F(DnsAnswerTest, FitsTheSizeThatTheClientAccepts) {
  Register(60);
  const Packet plain = AskBig(LDNS_RR_TYPE_A, 0, false, 512);
  EXPECT_TRUE(ldns_pkt_tc(plain.get()));
  EXPECT_FALSE(ldns_pkt_edns(plain.get()));
  EXPECT_EQ(ldns_pkt_ancount(plain.get()), 29);
  const Packet extended = AskBig(LDNS_RR_TYPE_A, 4096, false, 1232);
  EXPECT_FALSE(ldns_pkt_tc(extended.get()));
  EXPECT_TRUE(ldns_pkt_edns(extended.get()));
  EXPECT_EQ(ldns_pkt_ancount(extended.get()), 60);

  Register(10);
  const Packet services = AskBig(LDNS_RR_TYPE_SRV, 0, false, 512);
  EXPECT_FALSE(ldns_pkt_tc(services.get()));
  EXPECT_EQ(ldns_pkt_ancount(services.get()), 10);

  for (const int count : {1200, 3000}) {
    Register(count);
    const Packet stream = AskBig(LDNS_RR_TYPE_SRV, 0, true, 65535);
    EXPECT_EQ(ldns_pkt_tc(stream.get()), count == 3000);
    EXPECT_GE(ldns_pkt_ancount(stream.get()), 1200);
  }
}

TEST_F(DnsAnswerTest, ALocalClientGetsTheSizeThatItOffers) {
  Register(100);
  for (const bool is_local : {false, true}) {
    const Query query = {.wire = QueryFor("big.fleet.internal", LDNS_RR_TYPE_SRV, 8192),
                         .is_local = is_local};
    const Packet reply = ParsePacket(Answer(catalog_, query).reply);
    EXPECT_EQ(ldns_pkt_ancount(reply.get()) == 100, is_local);
    EXPECT_EQ(ldns_pkt_tc(reply.get()), !is_local);
  }
}

TEST_F(DnsAnswerTest, LargeWeightsKeepTheirRatio) {
  catalog_.Apply(SnapshotOf({{"db/a", R"({"host":"a.example","port":1,"weight":1000})"},
                             {"db/b", R"({"host":"b.example","port":1,"weight":10})"}}));
  EXPECT_THAT(Ask("db.fleet.internal", LDNS_RR_TYPE_SRV),
              ElementsAre("NOERROR", "db.fleet.internal. 2 IN SRV 10 65000 1 a.example.",
                          "db.fleet.internal. 2 IN SRV 10 650 1 b.example."));
}

// A query with an additional record of each of these types. Each has `data`.
std::string WithAdditional(const std::vector<ldns_rr_type>& types, const std::string& data) {
  std::string wire = QueryFor("web.fleet.internal");
  ldns_write_uint16(&wire[LDNS_ARCOUNT_OFF], static_cast<uint16_t>(types.size()));
  for (const ldns_rr_type type : types) {
    std::string head(11, '\0');  // the root, the type, the class, the TTL and the length
    ldns_write_uint16(&head[1], static_cast<uint16_t>(type));
    ldns_write_uint16(&head[9], static_cast<uint16_t>(data.size()));
    wire += head + data;
  }
  return wire;
}

TEST_F(DnsAnswerTest, ASecondOptionOrSignatureIsMalformed) {
  const auto code = [this](const std::vector<ldns_rr_type>& types) {
    return Describe(Answer(catalog_, {WithAdditional(types, "")}).reply).at(0);
  };
  EXPECT_EQ(code({LDNS_RR_TYPE_OPT, LDNS_RR_TYPE_TSIG}), "NOERROR");
  EXPECT_EQ(code({LDNS_RR_TYPE_TSIG, LDNS_RR_TYPE_TSIG}), "FORMERR");
  EXPECT_EQ(code({LDNS_RR_TYPE_OPT, LDNS_RR_TYPE_TXT, LDNS_RR_TYPE_OPT}), "FORMERR");
}

TEST_F(DnsAnswerTest, NoQueryLeavesMemoryBehind) {
  std::mt19937_64 random(1);
  const auto ask = [&](int count) {
    for (int run = 0; run < count; ++run) {
      std::vector<ldns_rr_type> types(random() % 4);
      for (ldns_rr_type& type : types) {
        type = std::array{LDNS_RR_TYPE_OPT, LDNS_RR_TYPE_TSIG,
                          static_cast<ldns_rr_type>(random() % 260)}[random() % 3];
      }
      std::string data(random() % 24, '\0');
      for (char& byte : data) byte = static_cast<char>(random() % 3);
      std::string wire = WithAdditional(types, data);
      if (run % 2 == 0) wire[random() % wire.size()] = static_cast<char>(random());
      Answer(catalog_, {.wire = wire, .may_forward = true});
    }
    return mallinfo2().uordblks;
  };
  const size_t before = ask(5000);
  EXPECT_LT(ask(50'000), before + 16'384);
}

TEST_F(DnsAnswerTest, RejectsWhatIsNoOrdinaryQuery) {
  const std::string wire = QueryFor("web.fleet.internal", LDNS_RR_TYPE_A, 1232);
  EXPECT_EQ(Answer(catalog_, {wire.substr(0, 11)}).reply, "");
  EXPECT_EQ(Answer(catalog_, {UpstreamReplyTo(wire)}).reply, "");
  EXPECT_THAT(Describe(Answer(catalog_, {wire.substr(0, 15)}).reply), ElementsAre("FORMERR"));
  EXPECT_THAT(Ask("fleet.internal", LDNS_RR_TYPE_AXFR), ElementsAre("REFUSED"));
  const Packet packet = ParsePacket(wire);
  ldns_pkt_set_edns_version(packet.get(), 1);
  EXPECT_EQ(
      ldns_pkt_edns_extended_rcode(ParsePacket(Answer(catalog_, {WireOf(*packet)}).reply).get()),
      1);
  ldns_pkt_set_opcode(packet.get(), LDNS_PACKET_UPDATE);
  EXPECT_THAT(Describe(Answer(catalog_, {WireOf(*packet)}).reply), ElementsAre("NOTIMPL"));
}

TEST_F(DnsAnswerTest, ADamagedQueryGetsAValidReplyOrNone) {
  std::mt19937_64 random(1);
  for (int run = 0; run < 5000; ++run) {
    Query query = {QueryFor(run % 2 == 0 ? "db.fleet.internal" : "web.fleet.internal",
                            run % 3 == 0 ? LDNS_RR_TYPE_SRV : LDNS_RR_TYPE_A, 1232),
                   false, true, random()};
    for (int i = 0; i < 2; ++i) {
      const size_t at = random() % query.wire.size();
      query.wire[at] = static_cast<char>(random());
    }
    const Decision decision = Answer(catalog_, query);
    if (decision.reply.empty()) continue;
    ASSERT_NE(ParsePacket(decision.reply), nullptr) << run;
    if (decision.forward.empty()) continue;
    EXPECT_NE(ParsePacket(Relay(query, decision, UpstreamReplyTo(decision.forward))), nullptr);
  }
}

TEST_F(DnsAnswerTest, AServerMayForwardOnlyTheTargetsOfAliases) {
  const auto decide = [this](const std::string& name) {
    return Answer(catalog_,
                  {.wire = QueryFor(name), .may_forward = true, .forwards_other_names = false});
  };
  EXPECT_NE(decide("db.fleet.internal").forward, "");
  EXPECT_EQ(decide("db.example").forward, "");
  EXPECT_THAT(Describe(decide("db.example").reply), ElementsAre("REFUSED"));
}

}  // namespace
}  // namespace stele::dns
