// TLS over a transport that gives way byte by byte, breaks off, or says something else.
#include "src/server/tls/tls_stream.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <sys/socket.h>

#include <array>
#include <string>

#include "src/server/front/output_buffer.h"
#include "src/server/front/socket_stream.h"
#include "src/server/tls/tls_layer.h"
#include "tests/server/tls/byte_pipe.h"
#include "tests/server/tls/test_authority.h"

namespace stele::server {
namespace {

using ::testing::HasSubstr;

class TlsStreamTest : public ::testing::Test {
 protected:
  TlsStreamTest() {
    const PemPair own = authority_.Issue({.common_name = "server"});
    TlsPolicy listener{.name = "test port",
                       .certificate = {"--cert-file", directory_.Put("c", own.certificate)},
                       .key = {"--key-file", directory_.Put("k", own.key)}};
    listener_context_ = ContextOf(listener, TlsRole::kListener, own);
    TlsPolicy dialer{.name = "test link",
                     .authorities = {"--ca", directory_.Put("ca", authority_.certificate())}};
    dialer_context_ =
        *MakeTlsContext(dialer, TlsRole::kDialer, {.authorities = authority_.certificate()});
  }

  static std::shared_ptr<const TlsContext> ContextOf(const TlsPolicy& policy, TlsRole role,
                                                     const PemPair& own) {
    return *MakeTlsContext(policy, role, {.certificate = own.certificate, .key = own.key});
  }

  void Connect(std::size_t bytes_a_call, std::size_t capacity) {
    *to_server_ = {.bytes_a_call = bytes_a_call, .capacity = capacity};
    *to_client_ = {.bytes_a_call = bytes_a_call, .capacity = capacity};
    server_ = TlsStream::Make(TlsRole::kListener, listener_context_,
                              std::make_unique<BytePipe>(to_server_, to_client_), "1.2.3.4:5",
                              [this](std::string_view cause) { server_failure_ += cause; });
    client_ =
        TlsStream::Make(TlsRole::kDialer, dialer_context_,
                        std::make_unique<BytePipe>(to_client_, to_server_), "127.0.0.1:1", nullptr);
  }

  static std::string ReadSome(ByteStream* stream, ByteStream::Outcome* outcome) {
    std::array<char, 5000> buffer;
    const ByteStream::Transfer transfer = stream->Read(buffer);
    *outcome = transfer.outcome;
    return {buffer.data(), transfer.bytes};
  }

  // Moves everything in `output` from one side to the other; what arrived.
  static std::string Move(OutputBuffer* output, ByteStream* from, ByteStream* to) {
    std::string arrived;
    ByteStream::Outcome outcome = ByteStream::Outcome::kDone;
    for (int idle = 0; idle < 3;) {
      const std::size_t before = output->size();
      if (!output->empty()) {
        const ByteStream::Outcome written = output->WriteTo(from);
        EXPECT_NE(written, ByteStream::Outcome::kError);
      }
      const std::string piece = ReadSome(to, &outcome);
      arrived += piece;
      ReadSome(from, &outcome);  // what the handshake says back
      idle = piece.empty() && output->size() == before && output->empty() ? idle + 1 : 0;
    }
    return arrived;
  }

  TlsDirectory directory_;
  TestAuthority authority_{"test authority"};
  std::shared_ptr<const TlsContext> listener_context_;
  std::shared_ptr<const TlsContext> dialer_context_;
  std::shared_ptr<PipeFlow> to_server_ = std::make_shared<PipeFlow>();
  std::shared_ptr<PipeFlow> to_client_ = std::make_shared<PipeFlow>();
  std::unique_ptr<TlsStream> server_;
  std::unique_ptr<TlsStream> client_;
  std::string server_failure_;
};

TEST_F(TlsStreamTest, CarriesBytesThroughEveryBottleneck) {
  const std::pair<std::size_t, std::size_t> bottlenecks[] = {
      {1, 4096}, {1, 1}, {7, 100}, {1000, 1500}, {64 * 1024, 17'000}, {1 << 20U, 1 << 20U}};
  for (const auto& [bytes_a_call, capacity] : bottlenecks) {
    Connect(bytes_a_call, capacity);
    const std::size_t scale = capacity == 1 ? 100 : 1;
    OutputBuffer output;
    std::string expected;
    const auto add = [&](std::size_t size, char letter) {
      auto bytes =
          std::make_shared<const std::string>(std::max<std::size_t>(1, size / scale), letter);
      output.AppendShared(*bytes, bytes);
      expected += *bytes;
    };
    for (const std::size_t size : {1U, 3000U, 70'000U, 5U, 16'384U, 16'385U, 2U, 2U}) {
      add(size, static_cast<char>('a' + size % 26));
    }
    EXPECT_EQ(Move(&output, client_.get(), server_.get()), expected) << bytes_a_call;
    EXPECT_EQ(client_->application_protocol(), "h2");
    EXPECT_EQ(server_->application_protocol(), "h2");
    expected.clear();
    add(40'000, 'z');
    EXPECT_EQ(Move(&output, server_.get(), client_.get()), expected) << bytes_a_call;
    EXPECT_EQ(server_failure_, "");
  }
}

TEST_F(TlsStreamTest, WritesGrowWhileTheyWait) {
  Connect(64 * 1024, 200);  // less than a record
  OutputBuffer output;
  std::string expected;
  ByteStream::Outcome outcome = ByteStream::Outcome::kDone;
  for (int i = 0; client_->handshaking() || server_->handshaking(); ++i) {
    ASSERT_LT(i, 1000);
    ReadSome(client_.get(), &outcome);
    ReadSome(server_.get(), &outcome);
  }
  std::string arrived;
  for (int i = 0; i < 300; ++i) {
    const std::string more(static_cast<std::size_t>(1 + i * 7 % 500),
                           static_cast<char>('a' + i % 26));
    output.Append(more);
    expected += more;
    EXPECT_NE(output.WriteTo(client_.get()), ByteStream::Outcome::kError);
    arrived += ReadSome(server_.get(), &outcome);
  }
  arrived += Move(&output, client_.get(), server_.get());
  EXPECT_EQ(arrived, expected);
}

TEST_F(TlsStreamTest, TheEndIsSaidAndHeard) {
  Connect(64 * 1024, 64 * 1024);
  OutputBuffer output;
  output.Append("bye");
  EXPECT_EQ(Move(&output, client_.get(), server_.get()), "bye");
  client_->ShutdownWrite();
  ByteStream::Outcome outcome = ByteStream::Outcome::kDone;
  ReadSome(server_.get(), &outcome);
  EXPECT_EQ(outcome, ByteStream::Outcome::kEnd);
  // The other direction goes on.
  output.Append("and you");
  EXPECT_EQ(Move(&output, server_.get(), client_.get()), "and you");
}

TEST_F(TlsStreamTest, AnEndWithoutGoodbyeIsAnEndToo) {
  Connect(64 * 1024, 64 * 1024);
  OutputBuffer output;
  output.Append("x");
  Move(&output, client_.get(), server_.get());
  to_server_->ended = true;
  ByteStream::Outcome outcome = ByteStream::Outcome::kDone;
  ReadSome(server_.get(), &outcome);
  EXPECT_EQ(outcome, ByteStream::Outcome::kEnd);
}

TEST_F(TlsStreamTest, WhatIsNoTlsIsRefusedWithItsCause) {
  const std::pair<const char*, const char*> cases[] = {
      {"GET / HTTP/1.1\r\nHost: h\r\n\r\n", "a plain HTTP request on a TLS port"},
      {"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n", "wrong version number"},
      {"\x16\x03\x01\xff\xff nonsense", "length too long"},
      {"SSH-2.0-OpenSSH_9.2\r\n", "wrong version number"}};
  for (const auto& [bytes, cause] : cases) {
    server_failure_.clear();
    Connect(3, 64 * 1024);
    to_server_->bytes = std::string(bytes) + std::string(100, 'x');
    ByteStream::Outcome outcome = ByteStream::Outcome::kDone;
    EXPECT_EQ(ReadSome(server_.get(), &outcome), "");
    EXPECT_EQ(outcome, ByteStream::Outcome::kRefused) << bytes;
    EXPECT_THAT(server_failure_, HasSubstr(cause));
    EXPECT_EQ(server_failure_, server_->failure());
    EXPECT_FALSE(server_->handshaking());
    // Nothing of what follows is ever taken for data.
    to_server_->bytes = std::string(20, 'y');
    EXPECT_EQ(ReadSome(server_.get(), &outcome), "");
  }
}

TEST_F(TlsStreamTest, PlainHttpIsToldWhatIsMissing) {
  Connect(64 * 1024, 64 * 1024);
  to_server_->bytes = "GET /health HTTP/1.1\r\n\r\n";
  ByteStream::Outcome outcome = ByteStream::Outcome::kDone;
  ReadSome(server_.get(), &outcome);
  EXPECT_THAT(to_client_->bytes, HasSubstr("400 Bad Request"));
  EXPECT_THAT(to_client_->bytes, HasSubstr("https://"));
}

TEST_F(TlsStreamTest, ACutHandshakeIsToldOnceAndAProbeNotAtAll) {
  Connect(64 * 1024, 64 * 1024);
  ByteStream::Outcome outcome = ByteStream::Outcome::kDone;
  ReadSome(client_.get(), &outcome);  // says hello
  to_server_->bytes.resize(to_server_->bytes.size() / 2);
  ReadSome(server_.get(), &outcome);
  EXPECT_EQ(outcome, ByteStream::Outcome::kWouldBlock);
  EXPECT_TRUE(server_->handshaking());
  to_server_->ended = true;
  ReadSome(server_.get(), &outcome);
  EXPECT_EQ(outcome, ByteStream::Outcome::kEnd);
  ReadSome(server_.get(), &outcome);
  EXPECT_EQ(server_failure_, "connection closed during the handshake");

  server_failure_.clear();
  Connect(64 * 1024, 64 * 1024);
  to_server_->ended = true;
  ReadSome(server_.get(), &outcome);
  EXPECT_EQ(outcome, ByteStream::Outcome::kEnd);
  EXPECT_EQ(server_failure_, "");

  Connect(64 * 1024, 64 * 1024);
  server_->GiveUp("too slow");
  EXPECT_EQ(server_failure_, "too slow");
}

TEST_F(TlsStreamTest, KeysAreAgreedOnTheCurvesOfEtcdAndNothingCostlier) {
  for (const std::string group : {"X25519", "P-256", "P-384", "P-521", "ffdhe8192"}) {
    ASSERT_EQ(SSL_CTX_set1_groups_list(dialer_context_->ssl.get(), group.c_str()), 1);
    Connect(64 * 1024, 64 * 1024);
    for (int flight = 0; flight < 2; ++flight) {
      client_->Handshake();
      server_->Handshake();
    }
    EXPECT_EQ(server_->Handshake() == ByteStream::Outcome::kDone, group != "ffdhe8192") << group;
  }
}

TEST_F(TlsStreamTest, DamagedRecordsEndTheConnection) {
  Connect(64 * 1024, 64 * 1024);
  OutputBuffer output;
  output.Append("fine");
  Move(&output, client_.get(), server_.get());
  output.Append("damaged");
  output.WriteTo(client_.get());
  to_server_->bytes.back() ^= 1;
  ByteStream::Outcome outcome = ByteStream::Outcome::kDone;
  EXPECT_EQ(ReadSome(server_.get(), &outcome), "");
  EXPECT_EQ(outcome, ByteStream::Outcome::kRefused);
  EXPECT_THAT(std::string(server_->failure()), HasSubstr("bad record mac"));
}

TEST_F(TlsStreamTest, AnAbandonedHandshakeGetsNoResponse) {
  std::array<int, 2> ends{};
  ASSERT_EQ(socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, ends.data()), 0);
  client_ = TlsStream::Make(TlsRole::kDialer, dialer_context_,
                            std::make_unique<SocketStream>(ends[0]), "127.0.0.1:1", nullptr);
  server_ = TlsStream::Make(TlsRole::kListener, listener_context_,
                            std::make_unique<SocketStream>(ends[1]), "1.2.3.4:5", nullptr);
  ASSERT_EQ(client_->Handshake(), ByteStream::Outcome::kWouldBlock);
  client_->ShutdownWrite();
  EXPECT_EQ(server_->Handshake(), ByteStream::Outcome::kEnd);
  char byte = 0;
  EXPECT_EQ(recv(ends[0], &byte, 1, 0), -1);
}

}  // namespace
}  // namespace stele::server
