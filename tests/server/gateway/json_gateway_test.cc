#include "src/server/gateway/json_gateway.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "src/raft/check.h"
#include "src/server/front/front.h"
#include "tests/server/front/raw_socket.h"
#include "tests/server/front/test_front.h"
#include "tests/server/gateway/gateway_service.h"

namespace stele::server {
namespace {

using ::testing::ElementsAre;
using ::testing::EndsWith;
using ::testing::HasSubstr;
using ::testing::Not;
using ::testing::StartsWith;

std::string Post(const std::string& path, const std::string& body, const std::string& fields = "") {
  return absl::StrCat("POST ", path, " HTTP/1.1\r\nHost: a\r\n", fields,
                      "Content-Length: ", body.size(), "\r\n\r\n", body);
}

constexpr char kClose[] = "Connection: close\r\n";

class JsonGatewayTest : public ::testing::Test {
 protected:
  JsonGatewayTest() : background_("background"), front_(Options()) {
    background_.Start();
    STELE_CHECK(front_.Start(&service_, &service_).ok());
  }
  ~JsonGatewayTest() override {
    front_.Stop();
    background_.Stop();
  }

  FrontOptions Options() {
    JsonGateway::Options options;
    options.max_message_bytes = kMaxMessageBytes;
    options.in_background = [this](auto task) { background_.Post(std::move(task)); };
    FrontOptions front;
    front.listen_addresses = {"127.0.0.1:0"};
    front.service = std::make_shared<JsonGateway>(std::move(options), &service_);
    front.receive_stall_timeout = absl::Milliseconds(300);
    front.header_timeout = absl::Seconds(5);
    return front;
  }

  int port() const { return front_.ports().front(); }
  // Everything the server says until it closes.
  std::string Exchange(std::string_view bytes) {
    RawSocket socket(port());
    EXPECT_TRUE(socket.Send(bytes));
    bool timed_out = false;
    std::string answer = socket.ReadToEnd(&timed_out);
    EXPECT_FALSE(timed_out);
    return answer;
  }
  // Reads until `text` has come.
  static std::string ReadUntil(RawSocket* socket, const std::string& text) {
    std::string read;
    while (read.find(text) == std::string::npos) {
      const std::string more = socket->ReadAtLeast(1);
      EXPECT_NE(more, "") << read;
      if (more.empty()) break;
      read += more;
    }
    return read;
  }

  static constexpr std::size_t kMaxMessageBytes = 1'000'000;

  GatewayService service_;
  EventLoop background_;
  Front front_;
};

TEST_F(JsonGatewayTest, UnaryCallsAreAnswered) {
  const std::string body = R"({"key":"YQ==","value":"Yg=="})";
  const std::string answer = Exchange(Post("/v3/kv/put", body, kClose));
  EXPECT_THAT(answer, StartsWith("HTTP/1.1 200 OK\r\nContent-Type: application/json\r\n"));
  EXPECT_THAT(answer, EndsWith("\r\n\r\n"
                               R"({"prev_kv":{"value":"Yg=="}})"));
  for (const char* path : {"/v3beta/kv/put", "/v3alpha/kv/put", "/v3/kv/put?query"}) {
    EXPECT_THAT(Exchange(Post(path, body, kClose)), HasSubstr(" 200 OK\r\n"));
  }
}

TEST_F(JsonGatewayTest, RequestsOnOneConnectionAreAnsweredInOrder) {
  const std::string later =
      absl::StrCat(R"({"key":")", absl::Base64Escape("later"), R"(","value":"YQ=="})");
  const std::string answer =
      Exchange(Post("/v3/kv/put", later) + Post("/v3/nothing", "{}") +
               Post("/v3/kv/put", R"({"value":"Yg=="})") + "GET /path HTTP/1.1\r\nHost: a\r\n\r\n" +
               Post("/v3/kv/put", later, kClose));
  std::size_t position = 0;
  for (const char* next :
       {R"("value":"YQ==")", "Not Found", R"("value":"Yg==")", "/path", R"("value":"YQ==")"}) {
    position = answer.find(next, position + 1);
    EXPECT_NE(position, std::string::npos) << next;
  }
}

TEST_F(JsonGatewayTest, BodiesMayComeInChunks) {
  const std::string head =
      "POST /v3/kv/put HTTP/1.1\r\nHost: a\r\nConnection: close\r\nTransfer-Encoding: "
      "chunked\r\n\r\n";
  EXPECT_THAT(Exchange(head + "9\r\n{\"value\":\r\n7\r\n\"Yg==\"}\r\n0\r\n\r\n"),
              EndsWith(R"({"prev_kv":{"value":"Yg=="}})"));
  EXPECT_THAT(Exchange(head + "0\r\n\r\n"), EndsWith(R"({"prev_kv":{}})"));
  const std::string broken = Exchange(head + "9\r\n{\"value\":XX");
  EXPECT_THAT(broken, StartsWith("HTTP/1.1 400 "));
  EXPECT_THAT(broken, HasSubstr("malformed chunk"));
}

TEST_F(JsonGatewayTest, AClientThatAsksFirstIsToldToSend) {
  RawSocket socket(port());
  EXPECT_TRUE(
      socket.Send("POST /v3/kv/put HTTP/1.1\r\nHost: a\r\nExpect: 100-continue\r\n"
                  "Connection: close\r\nContent-Length: 2\r\n\r\n"));
  EXPECT_EQ(socket.ReadAtLeast(25), "HTTP/1.1 100 Continue\r\n\r\n");
  EXPECT_TRUE(socket.Send("{}"));
  bool timed_out = false;
  EXPECT_THAT(socket.ReadToEnd(&timed_out), StartsWith("HTTP/1.1 200 "));
}

TEST_F(JsonGatewayTest, ErrorsAreJson) {
  const std::string bad = absl::StrCat(R"({"key":")", absl::Base64Escape("bad"), R"("})");
  EXPECT_THAT(Exchange(Post("/v3/kv/put", bad, kClose)),
              EndsWith("{\"error\":\"bad \xef\xbf\xbd key\",\"code\":5,"
                       "\"message\":\"bad \xef\xbf\xbd key\",\"details\":[]}"));
  EXPECT_THAT(Exchange(Post("/v3/kv/put", "{", kClose)), StartsWith("HTTP/1.1 400 "));
  EXPECT_THAT(Exchange(Post("/v3/auth/enable", "", kClose)), StartsWith("HTTP/1.1 501 "));
  EXPECT_THAT(Exchange(Post("/v3/kv/put", "{}", "Connection: close\r\nGrpc-Timeout: x\r\n")),
              HasSubstr("invalid grpc-timeout: x"));
  EXPECT_THAT(Exchange("GET /v3/kv/put HTTP/1.1\r\nHost: a\r\nConnection: close\r\n\r\n"),
              HasSubstr("\r\nAllow: POST\r\n"));
}

TEST_F(JsonGatewayTest, LargeMessagesGoThroughTheBackground) {
  const std::string answer = Exchange(Post("/v3/kv/range", R"({"limit":3000000})", kClose));
  EXPECT_THAT(answer.substr(0, 15), StartsWith("HTTP/1.1 200 OK"));
  EXPECT_GT(answer.size(), 4'000'000U);
  const std::string value = absl::Base64Escape(std::string(900'000, 'x'));
  EXPECT_THAT(Exchange(Post("/v3/kv/put", absl::StrCat(R"({"value":")", value, R"("})"), kClose)),
              HasSubstr(value));
}

TEST_F(JsonGatewayTest, SizesHaveLimits) {
  const std::string value = absl::Base64Escape(std::string(kMaxMessageBytes, 'x'));
  const std::string message =
      Exchange(Post("/v3/kv/put", absl::StrCat(R"({"value":")", value, R"("})"), kClose));
  EXPECT_THAT(message, StartsWith("HTTP/1.1 429 "));
  EXPECT_THAT(message, HasSubstr("received message larger than max (1000004 vs. 1000000)"));
  const std::string body = Exchange(Post("/v3/kv/put", std::string(5 * kMaxMessageBytes, ' ')));
  EXPECT_THAT(body, StartsWith("HTTP/1.1 429 "));
  EXPECT_THAT(body, HasSubstr("\r\nConnection: close\r\n"));
  EXPECT_THAT(Exchange(Post("/v3/watch", R"({"x":")" + std::string(5 * kMaxMessageBytes, 'x'))),
              StartsWith("HTTP/1.1 429 "));
}

TEST_F(JsonGatewayTest, StreamsAreOneObjectAChunk) {
  const std::string answer =
      Exchange(Post("/v3/lease/keepalive", R"({"ID":1} {"ID":"2"})", kClose));
  EXPECT_THAT(answer, HasSubstr("\r\nTransfer-Encoding: chunked\r\n"));
  EXPECT_THAT(answer, EndsWith("\r\n\r\n16\r\n{\"result\":{\"ID\":\"1\"}}\n\r\n"
                               "16\r\n{\"result\":{\"ID\":\"2\"}}\n\r\n0\r\n\r\n"));
  const std::string old =
      Exchange("POST /v3/lease/keepalive HTTP/1.0\r\nContent-Length: 8\r\n\r\n{\"ID\":1}");
  EXPECT_THAT(old, EndsWith("\r\n\r\n{\"result\":{\"ID\":\"1\"}}\n"));
  EXPECT_THAT(Exchange(Post("/v3/lease/keepalive", "", kClose)), StartsWith("HTTP/1.1 200 "));
  EXPECT_TRUE(Eventually([this] { return service_.handlers_alive() == 0; }));
  EXPECT_EQ(service_.cancelled(), 0);
}

TEST_F(JsonGatewayTest, AStreamReadsWhileItAnswers) {
  RawSocket socket(port());
  EXPECT_TRUE(
      socket.Send("POST /v3/lease/keepalive HTTP/1.1\r\nHost: a\r\n"
                  "Transfer-Encoding: chunked\r\n\r\n8\r\n{\"ID\":1}\r\n"));
  ReadUntil(&socket, R"({"result":{"ID":"1"}})");
  EXPECT_TRUE(socket.Send("5\r\n{\"ID\"\r\n"));
  EXPECT_TRUE(socket.Send("3\r\n:2}\r\n"));
  ReadUntil(&socket, R"({"result":{"ID":"2"}})");
  EXPECT_TRUE(socket.Send("0\r\n\r\n" + Post("/v3/kv/put", "{}", kClose)));
  ReadUntil(&socket, "0\r\n\r\nHTTP/1.1 200 OK");
}

TEST_F(JsonGatewayTest, AWatchGoesOnAfterItsRequest) {
  RawSocket socket(port());
  EXPECT_TRUE(socket.Send(Post("/v3/watch", "{}{}")));
  EXPECT_THAT(ReadUntil(&socket, R"({"result":{"watch_id":"2"}})"), Not(HasSubstr("error")));
  EXPECT_EQ(service_.handlers_alive(), 1);
  socket.ShutdownWrite();
  EXPECT_TRUE(Eventually([this] { return service_.cancelled() == 1; }));
  EXPECT_TRUE(Eventually([this] { return service_.handlers_alive() == 0; }));
}

TEST_F(JsonGatewayTest, StreamsThatFail) {
  EXPECT_THAT(Exchange(Post("/v3/watch", "{}", "Authorization: no\r\nConnection: close\r\n")),
              StartsWith("HTTP/1.1 403 "));
  EXPECT_THAT(Exchange(Post("/v3/watch", "[]", kClose)), StartsWith("HTTP/1.1 400 "));
  EXPECT_THAT(Exchange(Post("/v3/watch", "{", kClose)), StartsWith("HTTP/1.1 400 "));
  const std::string later = Exchange(Post("/v3/watch", "{} {\"create_request\":7}", kClose));
  EXPECT_THAT(later, StartsWith("HTTP/1.1 200 "));
  EXPECT_THAT(later, HasSubstr(R"({"error":{"grpc_code":3,"http_code":400,"message":")"));
  EXPECT_THAT(later, EndsWith("\r\n0\r\n\r\n"));
  const std::string late =
      Exchange(Post("/v3/watch", "{}", "Grpc-Timeout: 100m\r\nConnection: close\r\n"));
  EXPECT_THAT(late, HasSubstr(R"({"error":{"grpc_code":4,"http_code":504,)"
                              R"("message":"context deadline exceeded",)"));
}

TEST_F(JsonGatewayTest, AClientThatGoesAwayIsNoticed) {
  {
    RawSocket socket(port());
    EXPECT_TRUE(socket.Send(Post("/v3/lock/lock", "{}")));
    EXPECT_TRUE(Eventually([this] { return service_.handlers_alive() == 1; }));
  }
  EXPECT_TRUE(Eventually([this] { return service_.cancelled() == 1; }));
  EXPECT_EQ(service_.handlers_alive(), 0);
}

TEST_F(JsonGatewayTest, ABodyThatStopsArrivingIsGivenUp) {
  RawSocket socket(port());
  EXPECT_TRUE(socket.Send("POST /v3/kv/put HTTP/1.1\r\nHost: a\r\nContent-Length: 9\r\n\r\n{"));
  bool timed_out = false;
  EXPECT_THAT(socket.ReadToEnd(&timed_out), StartsWith("HTTP/1.1 504 "));
  EXPECT_FALSE(timed_out);
}

TEST_F(JsonGatewayTest, ASlowReaderHoldsTheSenderBack) {
  RawSocket socket(port());
  EXPECT_TRUE(socket.Send(Post("/v3/maintenance/snapshot", "", kClose)));
  EXPECT_TRUE(Eventually([this] { return service_.queued_bytes_max() >= 256U * 1024; }));
  bool timed_out = false;
  const std::string answer = socket.ReadToEnd(&timed_out);
  EXPECT_FALSE(timed_out);
  EXPECT_GT(answer.size(), 300U * 64 * 1024 / 3 * 4);
  EXPECT_THAT(answer.substr(answer.size() - 300), HasSubstr("that was all"));
  EXPECT_LE(service_.queued_bytes_max(), 330U * 1024);
}

std::string Upgrade(const std::string& path) {
  return "GET " + path +
         " HTTP/1.1\r\nHost: a\r\nConnection: keep-alive, Upgrade\r\nUpgrade: WebSocket\r\n"
         "Sec-WebSocket-Version: 13\r\nSec-WebSocket-Key: AAAAAAAAAAAAAAAAAAAAAA==\r\n\r\n";
}

// A short, final frame with a mask of zeros. The type 1 is text, 8 closes, and 9 is a ping.
std::string ClientFrame(int type, const std::string& text) {
  return std::string{
             static_cast<char>(128 + type), static_cast<char>(128 + text.size()), 0, 0, 0, 0} +
         text;
}

TEST_F(JsonGatewayTest, AWebSocketTimesOutOnlyWhileItOwesItsRequest) {
  RawSocket watch(port());
  RawSocket lock(port());
  EXPECT_TRUE(watch.Send(Upgrade("/v3/watch")));
  EXPECT_TRUE(lock.Send(Upgrade("/v3/lock/lock") + ClientFrame(1, "{}")));
  EXPECT_TRUE(Eventually([this] { return service_.handlers_alive() == 2; }));
  EXPECT_THAT(Exchange(Upgrade("/v3/kv/put")), HasSubstr("timed out waiting for the request"));
  EXPECT_EQ(service_.cancelled(), 0);
  EXPECT_TRUE(lock.Send(ClientFrame(8, "")));
  watch.ShutdownWrite();
  EXPECT_TRUE(lock.ClosedByServer());
  EXPECT_TRUE(Eventually([this] { return service_.cancelled() == 2; }));
}

TEST_F(JsonGatewayTest, ASlowWebSocketHoldsTheSenderBack) {
  RawSocket socket(port());
  EXPECT_TRUE(socket.Send(Upgrade("/v3/maintenance/snapshot") + ClientFrame(1, "")));
  EXPECT_TRUE(Eventually([this] { return service_.queued_bytes_max() >= 256U * 1024; }));
  EXPECT_TRUE(socket.Send(ClientFrame(9, "ping")));
  bool timed_out = false;
  const std::string answer = socket.ReadToEnd(&timed_out);
  ASSERT_GT(answer.size(), 300U * 64 * 1024 / 3 * 4);
  EXPECT_THAT(answer.substr(answer.size() - 300), HasSubstr("that was all"));
  EXPECT_LE(service_.queued_bytes_max(), 330U * 1024);
}

// Otherwise a flood passes as light, and gets the memory that is kept for the largest read.
TEST(JsonGatewayMemoryTest, AResponseCountsForItsHostWhileItWaitsForConversion) {
  const std::string path = "/v3/kv/range";
  const std::string body = R"({"limit":3000000})";
  const std::string http2_head = Literal(":method", "POST") + Literal(":scheme", "http") +
                                 Literal(":path", path) + Literal(":authority", "a");
  for (const std::string& request : {Post(path, body), Upgrade(path) + ClientFrame(1, body),
                                     Http2Preface() + Frame(kHeaders, kEndHeaders, 1, http2_head) +
                                         Frame(kData, kEndStream, 1, body)}) {
    SCOPED_TRACE(request.substr(0, 4));
    GatewayService service;
    const auto memory = std::make_shared<AnswerMemory>(1'000'000);
    JsonGateway::Options gateway;
    gateway.max_message_bytes = body.size();
    gateway.in_background = [](auto /*task*/) {};
    gateway.memory = memory;
    FrontOptions options = TestFront::Listening({});
    options.service = std::make_shared<JsonGateway>(std::move(gateway), &service);
    options.memory = memory;
    Front front(std::move(options));
    ASSERT_TRUE(front.Start(&service, &service).ok());

    RawSocket socket(front.ports().front());
    ASSERT_TRUE(socket.Send(request));
    std::optional<std::vector<std::uint64_t>> heavy;
    ASSERT_TRUE(Eventually([&] { return (heavy = memory->TakeHeavyHosts()).has_value(); }));
    EXPECT_THAT(*heavy, ElementsAre(HostHash("127.0.0.1:1")));
  }
}

TEST_F(JsonGatewayTest, AMalformedFrameClosesTheWebSocket) {
  for (const std::string& frame :
       {std::string("\x81\x02{}"), ClientFrame(0, "{}"), ClientFrame(3, "{}"),
        ClientFrame(1, "{\"\xff\":1}"), std::string("\x89\xff")}) {
    EXPECT_THAT(Exchange(Upgrade("/v3/watch") + frame), HasSubstr("\r\n\r\n\x88"));
  }
  EXPECT_TRUE(Eventually([this] { return service_.handlers_alive() == 0; }));
}

TEST_F(JsonGatewayTest, FieldsBecomeMetadata) {
  EXPECT_THAT(Exchange(Post("/v3/kv/put", "{}", "Grpc-Metadata-X: seen\r\nConnection: close\r\n")),
              HasSubstr(absl::Base64Escape("seen")));
  const std::string fields("authorization\0t\0cookie\0c\0grpc-metadata-token\0u\0x\0y\0", 51);
  EXPECT_EQ(GatewayMetadata(fields), std::string("authorization\0t\0token\0u\0", 24));
}

TEST_F(JsonGatewayTest, ShutdownEndsStreamsAndFinishesCalls) {
  RawSocket socket(port());
  EXPECT_TRUE(socket.Send(Post("/v3/watch", "{}")));
  ReadUntil(&socket, "watch_id");
  front_.GracefulStop(absl::Seconds(10));
  bool timed_out = false;
  EXPECT_THAT(socket.ReadToEnd(&timed_out), HasSubstr("etcdserver: server stopped"));
  EXPECT_EQ(service_.cancelled(), 1);
}

}  // namespace
}  // namespace stele::server
