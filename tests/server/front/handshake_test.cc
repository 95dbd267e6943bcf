// What the front does about the handshakes of its transport, with one that the test directs.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <array>
#include <atomic>
#include <deque>
#include <memory>
#include <string>
#include <utility>

#include "tests/server/front/raw_socket.h"
#include "tests/server/front/test_front.h"

namespace stele::server {
namespace {

using ::testing::StartsWith;

// The client's steps, a byte each.
constexpr char kHello[] = "h";
constexpr char kCostlyHello[] = "c";  // keeps the thread until the test allows it to end
constexpr char kFinished[] = "f";
constexpr char kRequest[] = "GET /health HTTP/1.1\r\nHost: a\r\n\r\n";

struct Steps {
  std::atomic<int> hellos = 0;
  std::atomic<int> costly_begun = 0;
  std::atomic<int> costly_allowed = 0;
};

// Reads ahead, as OpenSSL does.
class DirectedStream final : public ByteStream {
 public:
  DirectedStream(std::unique_ptr<ByteStream> lower, Steps* steps)
      : lower_(std::move(lower)), steps_(steps) {}

  Outcome Handshake() override {
    std::array<char, 1000> buffer{};
    while (handshaking_) {
      const Transfer transfer = lower_->Read(buffer);
      if (transfer.outcome != Outcome::kDone) return transfer.outcome;
      if (buffer[0] == *kHello) ++steps_->hellos;
      if (buffer[0] == *kCostlyHello) {
        const int number = ++steps_->costly_begun;
        EXPECT_TRUE(Eventually([&] { return steps_->costly_allowed >= number; }));
      }
      handshaking_ = buffer[0] != *kFinished;
      ahead_.assign(buffer.data() + 1, transfer.bytes - 1);
    }
    return Outcome::kDone;
  }
  Transfer Read(std::span<char> buffer) override {
    if (ahead_.empty()) return lower_->Read(buffer);
    return {Outcome::kDone, std::exchange(ahead_, "").copy(buffer.data(), buffer.size())};
  }
  Transfer Write(std::span<const iovec> pieces) override { return lower_->Write(pieces); }
  void ShutdownWrite() override { lower_->ShutdownWrite(); }
  int fd() const override { return lower_->fd(); }
  bool short_read_means_empty() const override { return false; }
  bool handshaking() const override { return handshaking_; }
  bool secure() const override { return true; }

 private:
  const std::unique_ptr<ByteStream> lower_;
  Steps* const steps_;
  bool handshaking_ = true;
  std::string ahead_;
};

struct DirectedLayer final : StreamLayer {
  std::unique_ptr<ByteStream> Wrap(std::unique_ptr<ByteStream> lower,
                                   const std::string& /*other*/) override {
    return std::make_unique<DirectedStream>(std::move(lower), &steps);
  }
  Steps steps;
};

class HandshakeTest : public ::testing::Test {
 protected:
  static constexpr int kConnections = 40;

  ~HandshakeTest() override { steps_.costly_allowed = kConnections; }

  FrontOptions Options() const {
    FrontOptions options;
    options.tls = layer_;
    options.tls_listen_addresses = {"127.0.0.1:0"};
    options.max_connections = kConnections;
    options.client_memory_patience = absl::ZeroDuration();
    options.handshake_timeout = 2 * kTestPatience;
    return options;
  }

  RawSocket* Connect(const std::string& first_bytes) {
    RawSocket* const socket = &sockets_.emplace_back(server_.front.ports().back());
    EXPECT_TRUE(socket->Send(first_bytes));
    return socket;
  }
  bool HasConnections(std::size_t count) const {
    return Eventually([&] { return server_.front.connection_count() == count; });
  }
  static void ExpectAnswer(RawSocket* socket) {
    EXPECT_THAT(socket->ReadAtLeast(12), StartsWith("HTTP/1.1 200"));
  }

  const std::string finished_and_request_ = std::string(kFinished) + kRequest;
  const std::shared_ptr<DirectedLayer> layer_ = std::make_shared<DirectedLayer>();
  Steps& steps_ = layer_->steps;
  TestFront server_{Options()};
  std::deque<RawSocket> sockets_;
};

TEST_F(HandshakeTest, WhatCameWithTheLastStepIsServedAndTheConnectionCountedOnce) {
  ExpectAnswer(Connect(finished_and_request_));
  EXPECT_EQ(server_.front.connection_count(), 1U);
  sockets_.clear();
  EXPECT_TRUE(HasConnections(0));
}

TEST_F(HandshakeTest, ClientsAreServedWhileOneIsComputed) {
  RawSocket* const client = Connect(finished_and_request_);
  ExpectAnswer(client);
  Connect(kCostlyHello);
  ASSERT_TRUE(Eventually([&] { return steps_.costly_begun == 1; }));
  EXPECT_TRUE(client->Send(kRequest));
  ExpectAnswer(client);
}

// Else, when thousands come at once, the time of all is up before any has had its second turn.
TEST_F(HandshakeTest, WhoeverHasBegunEndsBeforeACrowdOfNewcomers) {
  RawSocket* const client = Connect(kHello);
  ASSERT_TRUE(Eventually([&] { return steps_.hellos == 1; }));
  for (int i = 0; i < 30; ++i) Connect(kCostlyHello);
  ASSERT_TRUE(HasConnections(31));
  for (int number = 1; number <= 15; ++number) {
    ASSERT_TRUE(Eventually([&] { return steps_.costly_begun == number; }));
    if (number == 5) {
      EXPECT_TRUE(client->Send(finished_and_request_));
    }
    ++steps_.costly_allowed;
  }
  ExpectAnswer(client);
}

TEST_F(HandshakeTest, UnfinishedOnesMakeRoomBeforeClientsDo) {
  RawSocket* const client = Connect(finished_and_request_);
  ExpectAnswer(client);
  // A connection that its loop has yet to see is spared as new, so the port fills only afterwards.
  for (int i = 0; i < kConnections - 2; ++i) Connect(kHello);
  ASSERT_TRUE(Eventually([&] { return steps_.hellos == kConnections - 2; }));
  for (int i = 0; i < 4; ++i) Connect(kHello);
  ExpectAnswer(Connect(finished_and_request_));
  EXPECT_TRUE(client->Send(kRequest));
  ExpectAnswer(client);
}

TEST_F(HandshakeTest, UnfinishedOnesDoNotHoldUpTheEnd) {
  RawSocket* const stalled = Connect(kHello);
  ASSERT_TRUE(Eventually([&] { return steps_.hellos == 1; }));
  const absl::Time began = absl::Now();
  server_.front.GracefulStop(kTestPatience);
  EXPECT_LT(absl::Now() - began, kTestPatience);
  EXPECT_TRUE(stalled->ClosedByServer());
}

}  // namespace
}  // namespace stele::server
