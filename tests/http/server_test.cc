#include "src/base/http/server.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <httplib.h>
#include <poll.h>
#include <zlib.h>

#include <array>
#include <list>

#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"

namespace stele::http {
namespace {

using testing::AllOf;
using testing::EndsWith;
using testing::HasSubstr;
using testing::Not;
using testing::StartsWith;

constexpr std::size_t kBodyLimit = 1000;
constexpr std::size_t kLarge = std::size_t{32} << 20U;  // more than the socket buffers hold

class RawClient {
 public:
  RawClient(const Server& server, const std::string& request)
      : socket_(socket(AF_INET, SOCK_STREAM, 0)) {
    const timeval patience = {.tv_sec = 20, .tv_usec = 0};
    setsockopt(socket_, SOL_SOCKET, SO_RCVTIMEO, &patience, sizeof(patience));
    EXPECT_EQ(connect(socket_, server.address().address(), server.address().length), 0);
    Send(request);
  }
  RawClient(const RawClient&) = delete;
  RawClient& operator=(const RawClient&) = delete;
  RawClient(RawClient&&) = delete;
  RawClient& operator=(RawClient&&) = delete;
  ~RawClient() { close(socket_); }

  bool Send(const std::string& text) const {
    return send(socket_, text.data(), text.size(), MSG_NOSIGNAL) >= 0;
  }

  bool HasInputWithin(int milliseconds) const {
    pollfd wanted = {.fd = socket_, .events = POLLIN, .revents = 0};
    return poll(&wanted, 1, milliseconds) > 0;
  }

  std::string ReadAll() const {
    std::string text;
    std::array<char, 65536> piece = {};
    for (ssize_t count = 0; (count = recv(socket_, piece.data(), piece.size(), 0)) > 0;) {
      text.append(piece.data(), static_cast<std::size_t>(count));
    }
    return text;
  }

 private:
  const int socket_;
};

bool AnswerHead(const httplib::Request& request, httplib::Response& response) {
  if (request.path == "/echo") return false;
  if (request.path == "/stream") {
    response.set_chunked_content_provider("a/b", [](std::size_t, httplib::DataSink& sink) {
      const bool written = sink.write(std::string(kLarge, 'x').data(), kLarge);
      sink.done();
      return written;
    });
  } else {
    response.set_content(request.path == "/large" ? std::string(kLarge, 'x') : request.remote_addr,
                         "application/json");
  }
  return true;
}

void EchoBody(const httplib::Request& /*request*/, const absl::StatusOr<std::string>& body,
              httplib::Response& response) {
  if (!body.ok()) response.status = absl::IsResourceExhausted(body.status()) ? 413 : 400;
  response.set_content(body.value_or(""), "a/b");
}

std::unique_ptr<Server> StartServer(Limits limits = {.body_bytes = kBodyLimit}) {
  return Server::Start(
             {.listen = "127.0.0.1:0", .handlers = {AnswerHead, EchoBody}, .limits = limits})
      .value();
}

std::string Ask(const std::string& request) { return RawClient(*StartServer(), request).ReadAll(); }

std::string PostOf(const std::string& body, const std::string& headers = "") {
  return absl::StrCat("POST /echo HTTP/1.1\r\n", headers, "Content-Length: ", body.size(),
                      "\r\n\r\n", body);
}

std::string ChunkedPostOf(const std::string& body) {
  std::string request = "POST /echo HTTP/1.1\r\nTransfer-Encoding: chunked\r\n\r\n";
  for (const char byte : body) absl::StrAppend(&request, "1\r\n", std::string(1, byte), "\r\n");
  return request + "0\r\n\r\n";
}

std::string DeflatedPostOf(const std::string& body) {
  std::string packed(body.size() + 100, '\0');
  uLongf size = packed.size();
  EXPECT_EQ(compress(reinterpret_cast<Bytef*>(packed.data()), &size,
                     reinterpret_cast<const Bytef*>(body.data()), body.size()),
            Z_OK);
  return PostOf(packed.substr(0, size), "Content-Encoding: deflate\r\n");
}

TEST(HttpServerTest, TheBodyLimitHoldsInEveryEncoding) {
  const std::string fits(kBodyLimit, 'a');
  for (const std::string& request : {PostOf(fits), ChunkedPostOf(fits), DeflatedPostOf(fits)}) {
    EXPECT_THAT(Ask(request), AllOf(StartsWith("HTTP/1.1 200"), EndsWith("\n" + fits)));
  }
  const std::string more = fits + "a";
  for (const std::string& request : {PostOf(more), ChunkedPostOf(more), DeflatedPostOf(more)}) {
    EXPECT_THAT(Ask(request), StartsWith("HTTP/1.1 413"));
  }
}

TEST(HttpServerTest, AnEndlessChunkSizeIsRefused) {
#ifdef CPPHTTPLIB_MAX_LINE_LENGTH  // the library's own limit comes first
  constexpr char kRefusal[] = "HTTP/1.1 400";
#else
  constexpr char kRefusal[] = "HTTP/1.1 413";
#endif
  EXPECT_THAT(
      Ask("POST /echo HTTP/1.1\r\nTransfer-Encoding: chunked\r\n\r\n" + std::string(100'000, '0')),
      StartsWith(kRefusal));
}

TEST(HttpServerTest, AClientThatSendsAllOfALargeBodyFirstGetsTheRefusal) {
  EXPECT_THAT(Ask(PostOf(std::string(kLarge, 'a'))), StartsWith("HTTP/1.1 413"));
}

TEST(HttpServerTest, OnlyPlainPostsHaveABody) {
  EXPECT_THAT(Ask("POST /echo HTTP/1.1\r\n\r\n"), StartsWith("HTTP/1.1 200"));
  EXPECT_THAT(Ask("PUT /echo HTTP/1.1\r\nContent-Length: 9\r\n\r\n"), StartsWith("HTTP/1.1 405"));
  for (const char* header :
       {"Content-Encoding: br\r\n", "Content-Type: multipart/form-data; boundary=a\r\n"}) {
    EXPECT_THAT(Ask(PostOf("a", header)), StartsWith("HTTP/1.1 400"));
  }
}

TEST(HttpServerTest, TheHeadIsLimited) {
  std::string headers;
  for (int i = 0; i < 30; ++i) headers += "a: " + std::string(995, 'b') + "\r\n";
  EXPECT_THAT(Ask("GET / HTTP/1.1\r\n" + headers + "\r\n"), StartsWith("HTTP/1.1 200"));
  EXPECT_THAT(Ask("GET / HTTP/1.1\r\n" + headers + headers), StartsWith("HTTP/1.1 431"));
  EXPECT_THAT(Ask("GET /" + std::string(40'000, 'a')), StartsWith("HTTP/1.1 431"));
}

TEST(HttpServerTest, RangesAndCompressionAreIgnored) {
  EXPECT_THAT(Ask("GET / HTTP/1.1\r\nrANGE: bytes=0-,0-\r\nAccept-Encoding: br\r\n\r\n"),
              AllOf(StartsWith("HTTP/1.1 200"), EndsWith("\r\n\r\n127.0.0.1")));
}

TEST(HttpServerTest, SendingSlowlyDoesNotExtendTheDeadline) {
  const auto server =
      StartServer({.body_bytes = kBodyLimit, .request_time = absl::Milliseconds(200)});
  for (const char* start :
       {"GET / HTTP/1.1\r\na: ", "POST /echo HTTP/1.1\r\nContent-Length: 1000\r\n\r\n"}) {
    const RawClient client(*server, start);
    int sent = 0;
    while (sent < 500 && client.Send("a") && !client.HasInputWithin(20)) ++sent;
    EXPECT_LT(sent, 500);
    EXPECT_THAT(client.ReadAll(), Not(HasSubstr("200 OK")));
  }
}

TEST(HttpServerTest, StalledClientsMakeRoomForOthers) {
  for (const char* request : {"GET / HT", "GET /large HTTP/1.1\r\n\r\n"}) {
    const auto server = StartServer(
        {.connections = 2, .request_time = absl::Hours(1), .response_time = absl::Hours(1)});
    std::list<RawClient> stalled;
    for (int i = 0; i < 3; ++i) stalled.emplace_back(*server, request);
    EXPECT_THAT(RawClient(*server, "GET / HTTP/1.1\r\n\r\n").ReadAll(), StartsWith("HTTP/1.1 200"));
  }
}

TEST(HttpServerTest, ABurstOfClientsWaitsItsTurn) {
  const auto server = StartServer({.connections = 2});
  std::list<RawClient> clients;
  for (int i = 0; i < 50; ++i) clients.emplace_back(*server, "GET / HTTP/1.1\r\n\r\n");
  for (; !clients.empty(); clients.pop_front()) {
    EXPECT_THAT(clients.front().ReadAll(), StartsWith("HTTP/1.1 200"));
  }
}

TEST(HttpServerTest, OnlyAStreamWaitsForAReaderThatPauses) {
  const auto server = StartServer({.response_time = absl::Milliseconds(50)});
  const RawClient plain(*server, "GET /large HTTP/1.1\r\n\r\n");
  const RawClient stream(*server, "GET /stream HTTP/1.1\r\n\r\n");
  ASSERT_TRUE(plain.HasInputWithin(20'000) && stream.HasInputWithin(20'000));
  absl::SleepFor(absl::Milliseconds(500));
  EXPECT_LT(plain.ReadAll().size(), kLarge);
  EXPECT_TRUE(stream.ReadAll().ends_with("x\r\n0\r\n\r\n"));
}

TEST(HttpServerTest, StoppingDoesNotWaitForClients) {
  auto server = StartServer({.request_time = absl::Hours(1)});
  const RawClient silent(*server, "");
  const RawClient stream(*server, "GET /stream HTTP/1.1\r\n\r\n");
  ASSERT_TRUE(stream.HasInputWithin(20'000));
  server.reset();
  EXPECT_EQ(silent.ReadAll(), "");
}

TEST(HttpServerTest, APortIsNotShared) {
  const auto server = StartServer();
  const auto second =
      Server::Start({.listen = server->address().ToString(), .handlers = {AnswerHead}});
  EXPECT_TRUE(absl::IsUnavailable(second.status()));
}

}  // namespace
}  // namespace stele::http
