// The server on loopback. The test itself plays the upstreams.
#include "src/command/dns/dns_server.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <poll.h>
#include <sched.h>

#include <atomic>
#include <cstdlib>
#include <ctime>
#include <fstream>
#include <thread>

#include "src/command/dns/dns_socket.h"
#include "src/command/dns/local_networks.h"
#include "src/command/dns/reply_budget.h"
#include "tests/stele/service/dns_messages.h"

namespace stele::dns {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;

constexpr char kLocalAnswer[] = "web.fleet.internal. 2 IN A 10.0.0.1";
constexpr char kUpstreamAnswer[] = "a.example. 60 IN A 192.0.2.1";

SocketAddress At(const std::string& text) { return ParseServerAddress(text).value(); }

// Returns 0 after 10 s.
short AwaitEvents(int fd, short events) {
  pollfd wait = {fd, events, 0};
  poll(&wait, 1, 10'000);
  return wait.revents;
}

// Empty if no message comes.
std::string Receive(MessageChannel& channel) {
  while (true) {
    if (std::optional<std::string> message = channel.TakeMessage()) return *message;
    if (channel.failed() || channel.ended()) return "";
    const short ready = AwaitEvents(channel.fd(), channel.events());
    if (ready == 0) return "";
    channel.OnReady(ready);
  }
}

class MockUpstream {
 public:
  std::string address() const { return listeners_.address.ToString(); }

  std::string TakeDatagram() {
    AwaitEvents(listeners_.udp.get(), POLLIN);
    return ReceiveDatagram(listeners_.udp.get(), path_).value();
  }
  bool HasDatagram() const {
    pollfd wait = {listeners_.udp.get(), POLLIN, 0};
    return poll(&wait, 1, 0) > 0;
  }
  void Reply(const std::string& message) { SendDatagram(listeners_.udp.get(), message, path_); }

  void AnswerOverTcp() const {
    AwaitEvents(listeners_.tcp.get(), POLLIN);
    MessageChannel channel(Descriptor(accept(listeners_.tcp.get(), nullptr, nullptr)), true);
    channel.Send(UpstreamReplyTo(Receive(channel)));
  }

 private:
  Listeners listeners_ = Listen(At("127.0.0.1:0")).value();
  ReturnPath path_;
};

class DnsServerTest : public ::testing::Test {
 protected:
  void Start(const Strings& upstreams, const std::string& listen = "127.0.0.1:0") {
    catalog_.Apply(SnapshotOf({{"web/a", ServiceValue("10.0.0.1", 80)}}));
    server_ = DnsServer::Start(catalog_, {listen, upstreams}).value();
  }

  MessageChannel Send(const std::string& name, bool over_tcp) const {
    MessageChannel channel = MessageChannel::Connect(At(server_->address()), over_tcp);
    channel.Send(QueryFor(name));
    return channel;
  }

  Strings Ask(const std::string& name, bool over_tcp) const {
    MessageChannel channel = Send(name, over_tcp);
    return Describe(Receive(channel));
  }

  Catalog catalog_{"fleet.internal"};
  std::unique_ptr<DnsServer> server_;
  MockUpstream upstream_;
};

TEST_F(DnsServerTest, AnswersOverUdpAndTcp) {
  Start({});
  for (const bool over_tcp : {false, true}) {
    EXPECT_THAT(Ask("web.fleet.internal", over_tcp), ElementsAre("NOERROR", kLocalAnswer));
    EXPECT_THAT(Ask("a.example", over_tcp), ElementsAre("REFUSED"));
  }
}

TEST_F(DnsServerTest, APendingForwardDoesNotHoldUpOtherAnswers) {
  Start({upstream_.address()});
  MessageChannel client = Send("a.example", false);
  const std::string forwarded = upstream_.TakeDatagram();
  client.Send(QueryFor("web.fleet.internal"));
  EXPECT_THAT(Describe(Receive(client)), ElementsAre("NOERROR", kLocalAnswer));
  upstream_.Reply(UpstreamReplyTo(QueryFor("unrelated.example")));
  upstream_.Reply(UpstreamReplyTo(forwarded));
  EXPECT_THAT(Describe(Receive(client)), ElementsAre("NOERROR", kUpstreamAnswer));
}

TEST_F(DnsServerTest, AnswersPipelinedQueriesAfterAHalfClose) {
  Start({upstream_.address()});
  MessageChannel client = Send("a.example", true);
  client.Send(QueryFor("web.fleet.internal"));
  shutdown(client.fd(), SHUT_WR);
  EXPECT_THAT(Describe(Receive(client)), ElementsAre("NOERROR", kLocalAnswer));
  upstream_.AnswerOverTcp();
  EXPECT_THAT(Describe(Receive(client)), ElementsAre("NOERROR", kUpstreamAnswer));
  EXPECT_EQ(Receive(client), "");
  EXPECT_TRUE(client.ended());
}

TEST_F(DnsServerTest, MovesToAnUpstreamThatWorksAndStaysThere) {
  MockUpstream silent;
  MockUpstream failing;
  Start({silent.address(), failing.address(), upstream_.address()});
  for (const bool is_first : {true, false}) {
    MessageChannel client = Send("a.example", false);
    if (is_first) failing.Reply(UpstreamReplyTo(failing.TakeDatagram(), LDNS_RCODE_SERVFAIL));
    if (is_first) silent.TakeDatagram();
    upstream_.Reply(UpstreamReplyTo(upstream_.TakeDatagram()));
    EXPECT_THAT(Describe(Receive(client)), ElementsAre("NOERROR", kUpstreamAnswer));
    EXPECT_FALSE(silent.HasDatagram() || failing.HasDatagram());
  }
}

TEST_F(DnsServerTest, BoundsPendingForwards) {
  Start({upstream_.address()});
  MessageChannel client = Send("a.example", true);
  for (int i = 0; i < 256; ++i) client.Send(QueryFor("a.example"));
  client.Send(QueryFor("web.fleet.internal"));
  EXPECT_THAT(Describe(Receive(client)), ElementsAre("SERVFAIL"));
  EXPECT_THAT(Describe(Receive(client)), ElementsAre("NOERROR", kLocalAnswer));
  EXPECT_THAT(Describe(Receive(client)), ElementsAre("SERVFAIL"));  // the first timeout
}

TEST_F(DnsServerTest, IdleConnectionsMakeRoomAndCostNoCpu) {
  Start({});
  std::vector<MessageChannel> idle;
  for (int i = 0; i < 128; ++i) {
    idle.push_back(MessageChannel::Connect(At(server_->address()), true));
  }
  EXPECT_THAT(Ask("web.fleet.internal", true), ElementsAre("NOERROR", kLocalAnswer));
  const Clock::time_point start = Clock::now();
  EXPECT_EQ(Receive(idle[0]), "");
  EXPECT_LT(Clock::now() - start, std::chrono::seconds(5));
  const std::clock_t before = std::clock();
  std::this_thread::sleep_for(std::chrono::milliseconds(300));
  EXPECT_LT(std::clock() - before, CLOCKS_PER_SEC / 50);
}

TEST_F(DnsServerTest, NeverForwardsToItself) {
  Start({});
  const std::string own = server_->address();
  server_.reset();
  Start({own}, own);
  EXPECT_THAT(Ask("a.example", false), ElementsAre("REFUSED"));
}

TEST_F(DnsServerTest, FollowsChangesOfResolvConf) {
  const std::string path = ::testing::TempDir() + "resolv-" + std::to_string(getpid());
  server_ = DnsServer::Start(catalog_, {.listen = "127.0.0.1:0", .resolv_conf = path}).value();
  EXPECT_THAT(Ask("a.example", false), ElementsAre("REFUSED"));
  MockUpstream first;
  for (MockUpstream* upstream : {&first, &upstream_}) {
    std::ofstream(path) << "nameserver " << upstream->address() << "\n";
    std::this_thread::sleep_for(std::chrono::milliseconds(1100));  // it is read once a second
    MessageChannel client = Send("a.example", false);
    upstream->Reply(UpstreamReplyTo(upstream->TakeDatagram()));
    EXPECT_THAT(Describe(Receive(client)), ElementsAre("NOERROR", kUpstreamAnswer));
  }
  unlink(path.c_str());
}

// How many of 300 queries from `source` get records. The others must not amplify.
int AnswersTo(const std::string& source, const std::string& server, bool over_tcp) {
  Descriptor descriptor(socket(AF_INET, over_tcp ? SOCK_STREAM : SOCK_DGRAM, 0));
  const SocketAddress from = At(source + ":0");
  const SocketAddress to = At(server);
  EXPECT_EQ(bind(descriptor.get(), from.address(), from.length), 0);
  EXPECT_EQ(connect(descriptor.get(), to.address(), to.length), 0);
  MessageChannel client(std::move(descriptor), over_tcp);
  const std::string query = QueryFor("web.fleet.internal");
  int answers = 0;
  for (int i = 0; i < 300; ++i) {
    client.Send(query);
    const std::string reply = Receive(client);
    const Packet packet = ParsePacket(reply);
    if (packet == nullptr) return -1;
    answers += ldns_pkt_ancount(packet.get()) > 0 ? 1 : 0;
    if (ldns_pkt_ancount(packet.get()) > 0) continue;
    EXPECT_TRUE(ldns_pkt_tc(packet.get()));
    EXPECT_LE(reply.size(), query.size());
  }
  return answers;
}

TEST_F(DnsServerTest, ADistantClientThatAsksALotIsSentToTcp) {
  // Only this thread, and the threads and processes that it starts, enter the namespace.
  std::thread([this] {
    // NOLINTNEXTLINE(bugprone-command-processor): a fixed command
    if (unshare(CLONE_NEWNET) != 0 || std::system("ip link set lo up && ip route add local "
                                                  "198.51.100.0/24 dev lo") != 0) {
      GTEST_SKIP() << "cannot set up a network namespace";
    }
    Start({});
    text::StringMap records;
    for (int i = 0; i < 25; ++i) {
      records["web/" + std::to_string(i)] = ServiceValue("10.0.0." + std::to_string(i), 80);
    }
    catalog_.Apply(SnapshotOf(records));
    const int answers = AnswersTo("198.51.100.7", server_->address(), false);
    EXPECT_GT(answers, 10);
    EXPECT_LT(answers, 250);
    EXPECT_EQ(AnswersTo("198.51.100.7", server_->address(), true), 300);
    EXPECT_EQ(AnswersTo("127.0.0.1", server_->address(), false), 300);

    std::atomic<int> reports = 0;
    server_ = DnsServer::Start(catalog_, {.listen = "127.0.0.1:0",
                                          .trusted_networks = {*ParseNetwork("198.51.100.0/25")},
                                          .on_limited = [&](const std::string&) { ++reports; }})
                  .value();
    EXPECT_EQ(AnswersTo("198.51.100.7", server_->address(), false), 300);
    EXPECT_LT(AnswersTo("198.51.100.128", server_->address(), false), 250);
    server_.reset();
    EXPECT_EQ(reports, 1);
  }).join();
}

TEST(ReplyBudgetTest, EachNetworkHasABudgetThatRefills) {
  ReplyBudget budget;
  const auto spend = [&budget](const char* client, size_t bytes, int milliseconds) {
    return budget.Spend(IpOf(*At(client).address()), bytes,
                        ReplyBudget::Time() + std::chrono::milliseconds(milliseconds));
  };
  for (const auto& [client, neighbor, other] :
       {std::tuple("192.0.2.1", "192.0.2.200", "192.0.3.1"),
        std::tuple("2001:db8::1", "2001:db8:0:ff::2", "2001:db8:0:100::1")}) {
    EXPECT_TRUE(spend(client, ReplyBudget::kBytesPerSecond, 0));
    EXPECT_FALSE(spend(neighbor, 100, 0));
    EXPECT_TRUE(spend(other, 100, 0));
    EXPECT_TRUE(spend(neighbor, ReplyBudget::kBytesPerSecond / 2, 500));
    EXPECT_FALSE(spend(client, 100, 500));
  }
}

TEST_F(DnsServerTest, ExplainsUnusableAddresses) {
  const auto error = [this](const DnsOptions& options) {
    return std::string(DnsServer::Start(catalog_, options).status().message());
  };
  EXPECT_THAT(error({upstream_.address()}), HasSubstr("choose a free address"));
  EXPECT_THAT(error({"localhost:0"}), HasSubstr("must be IP"));
  EXPECT_THAT(error({"127.0.0.1:0", {"127.0.0.1:99999"}}), HasSubstr("must be IP"));
}

TEST(DnsSocketTest, AReplyLeavesFromTheAddressThatWasAsked) {
  // The wildcard address, but reachable only through the loopback device.
  const Descriptor server(socket(AF_INET, SOCK_DGRAM, 0));
  if (setsockopt(server.get(), SOL_SOCKET, SO_BINDTODEVICE, "lo", 2) != 0) {
    GTEST_SKIP() << "cannot bind to a device";
  }
  const int on = 1;
  setsockopt(server.get(), IPPROTO_IP, IP_PKTINFO, &on, sizeof(on));
  SocketAddress address = At("0.0.0.0:0");
  ASSERT_EQ(bind(server.get(), address.address(), address.length), 0);
  getsockname(server.get(), address.address(), &address.length);
  // A connected socket drops datagrams from any other address.
  MessageChannel client =
      MessageChannel::Connect(At("127.0.0.9:" + std::to_string(address.port())), false);
  client.Send("query");
  ASSERT_NE(AwaitEvents(server.get(), POLLIN), 0);
  ReturnPath path;
  EXPECT_EQ(ReceiveDatagram(server.get(), path), "query");
  SendDatagram(server.get(), "reply", path);
  EXPECT_EQ(Receive(client), "reply");
}

TEST(DnsNetworksTest, KnowsNeighborsAndItsOwnAddresses) {
  Ip mask;
  mask.fill(0xff);
  mask.back() = 0;
  const std::vector<Interface> interfaces = {{IpOf(*At("192.0.2.1").address()), mask}};
  for (const char* client : {"192.0.2.77", "::ffff:192.0.2.77", "127.0.0.2", "::1"}) {
    EXPECT_TRUE(IsAttached(interfaces, At(client))) << client;
  }
  for (const char* client : {"192.0.3.1", "::192.0.2.1", "2001:db8::1"}) {
    EXPECT_FALSE(IsAttached(interfaces, At(client))) << client;
  }
  EXPECT_TRUE(ArrivesAt(interfaces, At("192.0.2.1"), At("0.0.0.0:53")));
  EXPECT_TRUE(ArrivesAt(interfaces, At("127.0.0.53"), At("[::]:53")));
  EXPECT_TRUE(ArrivesAt(interfaces, At("0.0.0.0"), At("127.0.0.1:53")));
  EXPECT_FALSE(ArrivesAt(interfaces, At("127.0.0.53"), At("192.0.2.1:53")));
  EXPECT_FALSE(ArrivesAt(interfaces, At("192.0.2.2"), At("0.0.0.0:53")));
  EXPECT_FALSE(ArrivesAt(interfaces, At("192.0.2.1:54"), At("0.0.0.0:53")));
}

TEST(DnsNetworksTest, ParsesNetworks) {
  EXPECT_TRUE(IsAttached({*ParseNetwork("fd00::/8")}, At("fd12::1")));
  EXPECT_FALSE(IsAttached({*ParseNetwork("0.0.0.0/0")}, At("fd12::1")));
  for (const char* text : {"10.0.0.0", "10.0.0.0/33", "10.0.0.0/-1", "::/129", "name/8", ""}) {
    EXPECT_FALSE(ParseNetwork(text).has_value()) << text;
  }
}

TEST(DnsNetworksTest, ReadsResolvConf) {
  EXPECT_THAT(UpstreamsIn("# nameserver 192.0.2.9\nsearch a\nnameserver\t192.0.2.1 # one\r\n"
                          "nameserver fe80::1%lo\nnameserver name\nnameserver\nnameserver ::1;x"),
              ElementsAre("192.0.2.1", "fe80::1%lo", "::1"));
}

}  // namespace
}  // namespace stele::dns
