// Calls through the front with our own client: what handlers and clients may rely on.
#include "src/server/front/front.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <net/if.h>
#include <sched.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <unistd.h>

#include <fstream>
#include <memory>
#include <string>
#include <thread>
#include <vector>

#include "absl/strings/match.h"
#include "absl/strings/str_format.h"
#include "tests/server/front/raw_socket.h"
#include "tests/server/front/test_front.h"

namespace stele::server {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;

class FrontTest : public ::testing::TestWithParam<int> {
 protected:
  FrontTest() {
    FrontOptions options;
    options.loops = GetParam();
    server_ = std::make_unique<TestFront>(options);
    client_ = std::make_unique<TestClient>(server_->client());
    EXPECT_TRUE(client_->Connect().ok());
  }

  TestService& service() { return server_->service; }
  TestClient& client() { return *client_; }

  std::unique_ptr<TestFront> server_;
  std::unique_ptr<TestClient> client_;
};

INSTANTIATE_TEST_SUITE_P(Loops, FrontTest, ::testing::Values(1, 4));

TEST_P(FrontTest, UnaryCallsAnswerFromEitherThread) {
  EXPECT_EQ(*client().Unary("/test.Echo/Unary", "hello"), "hello");
  EXPECT_EQ(*client().Unary("/test.Echo/Unary", ""), "");
  EXPECT_EQ(*client().Unary("/test.Echo/Later", "later"), "later");
}

TEST_P(FrontTest, ErrorsKeepCodeAndText) {
  EXPECT_EQ(client().Unary("/test.Echo/Fail", "9 etcdserver: 100% \xc3\xa9\n").status(),
            absl::FailedPreconditionError("etcdserver: 100% \xc3\xa9\n"));
  EXPECT_EQ(client().Unary("/test.Echo/Nothing", "").status(),
            absl::UnimplementedError("unknown method Nothing for service test.Echo"));
  EXPECT_EQ(client().Unary("/test.Other/Unary", "").status(),
            absl::UnimplementedError("unknown service test.Other"));
  EXPECT_EQ(client().Unary("/nonsense", "").status().code(), absl::StatusCode::kUnimplemented);
}

// Else what lies between forgets a watch that has nothing to tell.
TEST_P(FrontTest, TheKernelAsksWhetherSilentClientsAreThere) {
  const RawSocket silent(server_->port());
  constexpr absl::string_view kKeepaliveTimer = " 02:";
  const std::string local_port = absl::StrFormat(":%04X ", server_->port());
  EXPECT_TRUE(Eventually([&] {
    std::ifstream sockets("/proc/net/tcp");  // sl local_address rem_address st queues tr:when ...
    int probed = 0;
    for (std::string line; std::getline(sockets, line);) {
      const absl::string_view local = absl::string_view(line).substr(0, 21);
      if (absl::StrContains(local, local_port) && absl::StrContains(line, kKeepaliveTimer)) {
        ++probed;
      }
    }
    return probed == 2;  // client_ and silent
  }));
}

TEST_P(FrontTest, MetadataReachesTheHandler) {
  EXPECT_EQ(*client().Unary("/test.Echo/Metadata", "token", {{"token", "abc.1"}}), "abc.1");
  EXPECT_EQ(*client().Unary("/test.Echo/Metadata", "token"), "absent");
  const std::string binary("\0\xff\x7f", 3);
  EXPECT_EQ(*client().Unary("/test.Echo/Metadata", "key-bin", {{"key-bin", binary}}), binary);
}

TEST_P(FrontTest, LargeMessagesPassBothWays) {
  const std::string request(2 * 1024 * 1024, 'r');
  EXPECT_EQ(*client().Unary("/test.Echo/Unary", request), request);
  const absl::StatusOr<std::string> answer = client().Unary("/test.Echo/Large", "104857600");
  ASSERT_TRUE(answer.ok()) << answer.status();
  ASSERT_EQ(answer->size(), 104857600U);
  for (std::size_t i = 0; i < answer->size(); i += 4093) {
    ASSERT_EQ((*answer)[i], static_cast<char>('a' + i % 23)) << i;
  }
}

// Nobody could take it, and its size does not fit into its prefix.
TEST_P(FrontTest, TooLargeAnAnswerIsAnError) {
  EXPECT_EQ(client().Unary("/test.Echo/Repeat", "3 1000")->size(), 3000U);
  EXPECT_EQ(client().Unary("/test.Echo/Repeat", "5000 1000000").status().code(),
            absl::StatusCode::kResourceExhausted);
  EXPECT_EQ(client().Unary("/test.Echo/Repeat", "3 1000")->size(), 3000U);
}

TEST_P(FrontTest, TooLargeARequestIsRefused) {
  EXPECT_EQ(
      client().Unary("/test.Echo/Unary", std::string(3'000'000, 'x')).status(),
      absl::ResourceExhaustedError("grpc: received message larger than max (3000000 vs. 2097152)"));
  EXPECT_EQ(*client().Unary("/test.Echo/Unary", "after"), "after");
}

TEST_P(FrontTest, BidirectionalStreamEchoesInOrder) {
  const auto call = client().Open("/test.Echo/Bidi");
  for (int i = 0; i < 1000; ++i) ASSERT_TRUE(call->Write("message " + std::to_string(i)));
  for (int i = 0; i < 1000; ++i) ASSERT_EQ(*call->Next(), "message " + std::to_string(i));
  call->HalfClose();
  EXPECT_TRUE(call->End().ok());
  EXPECT_TRUE(Eventually([&] { return service().handlers_alive() == 0; }));
  EXPECT_EQ(service().cancelled(), 0);
}

TEST_P(FrontTest, ClientStreamingUpload) {
  const auto call = client().Open("/test.Echo/Count");
  for (int i = 0; i < 100; ++i) ASSERT_TRUE(call->Write(std::string(100'000, 'u')));
  call->HalfClose();
  EXPECT_EQ(*call->Next(), "100 10000000");
  EXPECT_TRUE(call->End().ok());
}

TEST_P(FrontTest, ServerStreamAndTrailersAfterIt) {
  const auto call = client().Open("/test.Echo/ServerStream");
  ASSERT_TRUE(call->Write("3 5"));
  call->HalfClose();
  std::vector<std::string> messages;
  EXPECT_TRUE(call->End(&messages).ok());
  EXPECT_THAT(messages, ElementsAre("abcde", "abcde", "abcde"));
}

// Some clients take a frame for a message, as etcd never puts two into one.
TEST_P(FrontTest, EveryMessageBeginsAFrame) {
  const auto frames_of = [this](std::string_view request, const std::string& fields = "") {
    RawSocket socket(server_->port());
    socket.Send(
        Http2Preface() + Frame(kSettings, 0, 0, {}) +
        Frame(kHeaders, kEndHeaders, 1, GrpcHeaderBlock("/test.Echo/Push") + fields) +
        Frame(kData, kEndStream, 1,
              std::string(4, '\0') + static_cast<char>(request.size()) + std::string(request)));
    std::string received;
    std::vector<std::size_t> sizes;
    EXPECT_TRUE(Eventually([&] {
      received += socket.ReadAtLeast(1);
      sizes.clear();
      bool ended = false;
      for (const RawFrame& frame : ParseFrames(received)) {
        if (frame.type == kData) sizes.push_back(frame.payload.size());
        ended |= frame.type == kHeaders && (frame.flags & kEndStream) != 0;
      }
      return ended;
    }));
    return sizes;
  };
  EXPECT_EQ(frames_of("4 100"), std::vector<std::size_t>(4, 105));
  EXPECT_EQ(frames_of("4 100", Literal("user-agent", "etcdctl grpc-go/1.60")),
            std::vector<std::size_t>{420})
      << "knows better";
  EXPECT_EQ(frames_of("2 3000"), std::vector<std::size_t>(2, 3005)) << "shared, not copied";
  EXPECT_EQ(frames_of("2 20000"), (std::vector<std::size_t>{16384, 3621, 16384, 3621}));
}

TEST_P(FrontTest, CancelReachesTheHandler) {
  const auto stream = client().Open("/test.Echo/Bidi");
  ASSERT_TRUE(stream->Write("x"));
  EXPECT_EQ(*stream->Next(), "x");
  const auto held = client().Open("/test.Echo/Hold");
  ASSERT_TRUE(held->Write(""));
  held->HalfClose();
  EXPECT_TRUE(Eventually([&] { return service().held() == 1; }));
  stream->Cancel();
  held->Cancel();
  EXPECT_TRUE(Eventually([&] { return service().cancelled() == 1; }));
  EXPECT_TRUE(Eventually([&] { return service().handlers_alive() == 0; }));
  EXPECT_TRUE(Eventually([&] { return service().held() == 0; }));
  service().ReleaseHeld();  // answers to nobody are harmless
  EXPECT_EQ(*client().Unary("/test.Echo/Unary", "on"), "on");
}

TEST_P(FrontTest, ALostConnectionCancelsItsCalls) {
  std::vector<std::unique_ptr<TestCall>> calls;
  for (int i = 0; i < 50; ++i) {
    calls.push_back(client().Open("/test.Echo/Bidi"));
    ASSERT_TRUE(calls.back()->Write("x"));
    ASSERT_EQ(*calls.back()->Next(), "x");
  }
  calls.clear();
  client_.reset();
  EXPECT_TRUE(Eventually([&] { return service().handlers_alive() == 0; }));
  EXPECT_EQ(service().cancelled(), 50);
  EXPECT_TRUE(Eventually([&] { return server_->front.connection_count() == 0; }));
}

TEST_P(FrontTest, DeadlinePassesOnTheClient) {
  EXPECT_EQ(client().Unary("/test.Echo/Hold", "", {}, absl::Milliseconds(50)).status(),
            absl::DeadlineExceededError("context deadline exceeded"));
  EXPECT_TRUE(Eventually([&] { return service().held() == 0; }));
}

TEST_P(FrontTest, DeadlinePassesOnTheServer) {
  // The client keeps no time of its own here: the header is all the server gets.
  const auto call = client().Open("/test.Echo/Bidi", {{"grpc-timeout", "50m"}});
  EXPECT_EQ(call->End(), absl::DeadlineExceededError("context deadline exceeded"));
  EXPECT_EQ(service().cancelled(), 1);
}

TEST_P(FrontTest, BadHeadersOfACall) {
  EXPECT_EQ(client().Unary("/test.Echo/Unary", "", {{"grpc-timeout", "5x"}}).status(),
            absl::InternalError("malformed grpc-timeout: \"5x\""));
  EXPECT_EQ(client().Unary("/test.Echo/Unary", "", {{"grpc-encoding", "snappy"}}).status().code(),
            absl::StatusCode::kUnimplemented);
  EXPECT_EQ(*client().Unary("/test.Echo/Unary", "x", {{"grpc-encoding", "identity"}}), "x");
  EXPECT_EQ(client()
                .Unary("/test.Echo/Unary", "", {{"x-large", std::string(40'000, 'h')}})
                .status()
                .code(),
            absl::StatusCode::kResourceExhausted);
}

TEST_P(FrontTest, UnaryNeedsExactlyOneMessage) {
  const auto none = client().Open("/test.Echo/Unary");
  none->HalfClose();
  EXPECT_EQ(none->End().code(), absl::StatusCode::kInternal);
  const auto two = client().Open("/test.Echo/Unary");
  ASSERT_TRUE(two->Write("1"));
  ASSERT_TRUE(two->Write("2"));
  two->HalfClose();
  EXPECT_EQ(two->End().code(), absl::StatusCode::kInternal);
}

TEST_P(FrontTest, ManyStreamsAtOnce) {
  std::vector<std::unique_ptr<TestCall>> calls;
  for (int i = 0; i < 900; ++i) {
    calls.push_back(client().Open("/test.Echo/Hold"));
    ASSERT_TRUE(calls.back()->Write(""));
    calls.back()->HalfClose();
  }
  EXPECT_TRUE(Eventually([&] { return service().held() == 900; }));
  service().ReleaseHeld();
  for (const auto& call : calls) EXPECT_EQ(*call->Next(), "released");
}

TEST_P(FrontTest, ASlowReaderHoldsNothingButItsQueue) {
  GrpcClientOptions options = server_->client();
  options.stream_window_bytes = 64 * 1024;
  TestClient slow(options);
  ASSERT_TRUE(slow.Connect().ok());
  const auto push = slow.Open("/test.Echo/Push");
  ASSERT_TRUE(push->Write("20000 1000"));
  std::vector<std::string> messages;
  push->HalfClose();
  EXPECT_TRUE(push->End(&messages).ok());
  EXPECT_EQ(messages.size(), 20000U);
  EXPECT_LE(service().queued_bytes_max(), 256U * 1024 + 2 * 1005);
}

TEST_P(FrontTest, GracefulStopFinishesUnaryCallsAndEndsStreams) {
  const auto held = client().Open("/test.Echo/Hold");
  ASSERT_TRUE(held->Write(""));
  held->HalfClose();
  const auto stream = client().Open("/test.Echo/Bidi");
  ASSERT_TRUE(stream->Write("x"));
  EXPECT_EQ(*stream->Next(), "x");
  EXPECT_TRUE(Eventually([&] { return service().held() == 1; }));

  std::thread stopping([this] { server_->front.GracefulStop(kTestPatience); });
  EXPECT_EQ(stream->End(), absl::UnavailableError("etcdserver: server stopped"));
  service().ReleaseHeld();
  EXPECT_EQ(*held->Next(), "released");
  EXPECT_TRUE(held->End().ok());
  stopping.join();
  EXPECT_EQ(client().AwaitLoss().code(), absl::StatusCode::kUnavailable);
  EXPECT_EQ(client().Connect().code(), absl::StatusCode::kUnavailable);
}

TEST_P(FrontTest, GracefulStopCutsOffWhatTakesTooLong) {
  const auto held = client().Open("/test.Echo/Hold");
  ASSERT_TRUE(held->Write(""));
  held->HalfClose();
  EXPECT_TRUE(Eventually([&] { return service().held() == 1; }));
  server_->front.GracefulStop(absl::Milliseconds(50));
  EXPECT_EQ(held->End().code(), absl::StatusCode::kUnavailable);
  service().ReleaseHeld();  // the loop is gone; nothing happens
}

TEST_P(FrontTest, AnswersAfterTheFrontIsGoneAreHarmless) {
  const auto held = client().Open("/test.Echo/Hold");
  ASSERT_TRUE(held->Write(""));
  held->HalfClose();
  EXPECT_TRUE(Eventually([&] { return service().held() == 1; }));
  server_->front.Stop();
  EXPECT_EQ(service().held(), 0U);
  service().ReleaseHeld();
  EXPECT_THAT(std::string(held->End().message()), HasSubstr("lost"));
}

TEST(FrontListenTest, RefusesBadAddresses) {
  TestService service;
  for (const char* address : {"127.0.0.1", "127.0.0.1:x", "127.0.0.1:70000", "::1:80",
                              "no.such.host.invalid:1", "unix:"}) {
    FrontOptions options;
    options.listen_addresses = {address};
    Front front(options);
    EXPECT_FALSE(front.Start(&service, &service).ok()) << address;
  }
}

TEST(FrontListenTest, ATakenPortIsAnError) {
  TestFront first;
  FrontOptions options;
  options.listen_addresses = {first.address()};
  Front second(options);
  const absl::Status status = second.Start(&first.service, &first.service);
  EXPECT_THAT(std::string(status.message()), HasSubstr(first.address()));
}

TEST(FrontListenTest, ServesIpv6AndUnixSockets) {
  TestService service;
  const std::string path = ::testing::TempDir() + "/front_test_" + std::to_string(::getpid());
  FrontOptions options;
  options.listen_addresses = {"[::1]:0", "unix:" + path};
  Front front(options);
  ASSERT_TRUE(front.Start(&service, &service).ok());
  for (const std::string& address : {"[::1]:" + std::to_string(front.ports()[0]), "unix:" + path}) {
    GrpcClientOptions client_options;
    client_options.address = address;
    TestClient client(client_options);
    ASSERT_TRUE(client.Connect().ok()) << address;
    EXPECT_EQ(*client.Unary("/test.Echo/Unary", "over"), "over");
  }
  front.Stop();
  EXPECT_NE(::access(path.c_str(), F_OK), 0) << "the socket file is removed at the stop";
}

// A network of its own for this thread and those that it starts, with nothing but a loopback.
bool EnterEmptyNetwork() {
  if (::unshare(CLONE_NEWNET) != 0) return false;
  const int fd = ::socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
  ifreq loopback{};
  loopback.ifr_name[0] = 'l';
  loopback.ifr_name[1] = 'o';
  loopback.ifr_flags = IFF_UP;
  const bool is_up = ::ioctl(fd, SIOCSIFFLAGS, &loopback) == 0;
  ::close(fd);
  return is_up;
}

// As etcd, however all interfaces are written.
TEST(FrontListenTest, EveryInterfaceMeansAddressesOfBothKinds) {
  bool has_network = false;
  std::thread([&] {
    has_network = EnterEmptyNetwork();
    if (!has_network) return;
    for (const std::string everywhere : {"0.0.0.0:0", "[::]:0", ":0"}) {
      TestService service;
      FrontOptions options;
      options.listen_addresses = {everywhere};
      Front front(options);
      ASSERT_TRUE(front.Start(&service, &service).ok()) << everywhere;
      for (const std::string host : {"127.0.0.1:", "[::1]:"}) {
        GrpcClientOptions client_options;
        client_options.address = host + std::to_string(front.ports()[0]);
        TestClient client(client_options);
        EXPECT_TRUE(client.Connect().ok()) << everywhere << " " << client_options.address;
      }
      front.Stop();
    }
  }).join();
  if (!has_network) GTEST_SKIP() << "needs the right to make a network";
}

TEST(FrontListenTest, PausesAtTheConnectionLimitAndGoesOn) {
  FrontOptions options;
  options.max_connections = 1;
  TestFront server(options);
  auto first = std::make_unique<TestClient>(server.client());
  ASSERT_TRUE(first->Connect().ok());
  GrpcClientOptions impatient = server.client();
  impatient.connect_timeout = absl::Milliseconds(200);
  TestClient second(impatient);
  EXPECT_EQ(second.Connect().code(), absl::StatusCode::kDeadlineExceeded);
  first.reset();
  EXPECT_TRUE(Eventually([&] { return second.Connect().ok(); }));
  EXPECT_EQ(*second.Unary("/test.Echo/Unary", "x"), "x");
}

TEST(GrpcClientTest, ReportsWhyItCannotConnect) {
  GrpcClientOptions options;
  {
    TestFront gone;
    options.address = gone.address();
  }
  TestClient refused(options);
  EXPECT_THAT(std::string(refused.Connect().message()), HasSubstr("refused"));
  options.address = "no.such.host.invalid:1";
  TestClient unknown(options);
  EXPECT_EQ(unknown.Connect().code(), absl::StatusCode::kUnavailable);
}

TEST(GrpcClientTest, TriesAllAddressesOfAName) {
  TestFront server;
  GrpcClientOptions options = server.client();
  std::vector<SocketAddress> addresses;
  {
    TestFront gone;
    addresses.push_back(ParseSocketAddress(gone.address())->front());
  }
  options.resolve = [&](std::string_view) { return addresses; };
  TestClient nowhere(options);
  EXPECT_THAT(std::string(nowhere.Connect().message()), HasSubstr("refused"));
  addresses.push_back(ParseSocketAddress("[::1]:1")->front());
  addresses.push_back(ParseSocketAddress(server.address())->front());
  TestClient client(options);
  ASSERT_TRUE(client.Connect().ok());
  EXPECT_EQ(*client.Unary("/test.Echo/Unary", "x"), "x");
}

TEST(GrpcClientTest, HearsOfALostConnectionAtOnceAndCanConnectAgain) {
  TestFront server;
  TestClient client(server.client());
  ASSERT_TRUE(client.Connect().ok());
  const auto call = client.Open("/test.Echo/Bidi");
  server.front.Stop();
  EXPECT_EQ(call->End().code(), absl::StatusCode::kUnavailable);
  EXPECT_EQ(client.AwaitLoss().code(), absl::StatusCode::kUnavailable);
  EXPECT_EQ(client.Open("/test.Echo/Bidi"), nullptr);
  FrontOptions options;
  options.listen_addresses = {server.address()};
  Front again(options);
  ASSERT_TRUE(again.Start(&server.service, &server.service).ok());
  EXPECT_TRUE(client.Connect().ok());
  EXPECT_EQ(*client.Unary("/test.Echo/Unary", "back"), "back");
}

// HTTP/2 numbers streams and never takes a number twice.
// Servers count pings, and this one says nothing else.
TEST(GrpcClientTest, RoundTripsAreMeasuredBesideKeepalive) {
  FrontOptions server_options;
  server_options.keepalive_min_client_interval = absl::Milliseconds(100);
  TestFront server(server_options);
  GrpcClientOptions options = server.client();
  options.keepalive_interval = options.round_trip_interval = absl::Milliseconds(200);
  TestClient client(options);
  ASSERT_TRUE(client.Connect().ok());
  const std::unique_ptr<TestCall> call = client.Open("/test.Echo/Bidi");
  EXPECT_TRUE(Eventually([&] { return client.round_trips() >= 20; }));
  EXPECT_TRUE(call->Write("still here"));
  EXPECT_EQ(*call->Next(), "still here");
}

TEST(GrpcClientTest, BeginsAnewWhenAllStreamsAreUsedUp) {
  TestFront server;
  GrpcClientOptions options = server.client();
  options.max_calls = 3;
  TestClient client(options);
  for (int connection = 0; connection < 2; ++connection) {
    ASSERT_TRUE(client.Connect().ok());
    const auto stays = client.Open("/test.Echo/Bidi");
    for (int i = 0; i < 2; ++i) EXPECT_EQ(*client.Unary("/test.Echo/Unary", "x"), "x");
    EXPECT_EQ(client.Open("/test.Echo/Unary"), nullptr);
    EXPECT_EQ(client.AwaitLoss().code(), absl::StatusCode::kUnavailable);
    EXPECT_EQ(stays->End().code(), absl::StatusCode::kUnavailable);
  }
}

TEST(GrpcClientTest, WriteRefusesMoreThanItsBound) {
  TestFront server;
  GrpcClientOptions options = server.client();
  options.max_queued_bytes = 1000;
  TestClient client(options);
  ASSERT_TRUE(client.Connect().ok());
  const auto call = client.Open("/test.Echo/Count");
  EXPECT_FALSE(call->Write(std::string(1000, 'x')));  // the prefix counts too
  EXPECT_TRUE(call->Write(std::string(995, 'x')));
  EXPECT_TRUE(Eventually([&] { return call->queued_bytes() == 0; }));
  EXPECT_TRUE(call->Write(std::string(995, 'x')));
  call->HalfClose();
  EXPECT_EQ(*call->Next(), "2 1990");
  EXPECT_TRUE(call->End().ok());
}

}  // namespace
}  // namespace stele::server
