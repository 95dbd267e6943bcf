#include "src/server/front/peer_resolver.h"

#include <gtest/gtest.h>

#include <atomic>
#include <chrono>
#include <memory>
#include <semaphore>
#include <string>
#include <thread>

namespace stele::server {
namespace {

// Answers one lookup for each call of Answer. The port tells the answers apart; 0 is a failure.
struct FakeNameServer {
  void Answer(int with_port) {
    port = with_port;
    answers.release();
  }

  PeerResolver::Result Lookup() {
    ++lookups;
    if (!answers.try_acquire_for(std::chrono::seconds(20)) || port == 0) {
      return absl::NotFoundError("no such name");
    }
    return ParseSocketAddress("127.0.0.1:" + std::to_string(port));
  }

  std::counting_semaphore<> answers{0};
  std::atomic<int> port{0};
  std::atomic<int> lookups{0};
};

class PeerResolverTest : public ::testing::Test {
 protected:
  PeerResolver Make(absl::Duration fallback_after) {
    return PeerResolver([server = server_](std::string_view) { return server->Lookup(); },
                        fallback_after);
  }

  static int PortOf(const PeerResolver::Result& result) {
    return result.ok() ? result->front().port() : 0;
  }

  // Resolves until the answer to the lookup in flight has arrived.
  static bool EventuallyResolvesTo(PeerResolver* resolver, int port) {
    for (int tries = 0; tries < 2000; ++tries) {
      if (PortOf(resolver->Resolve("peer:1")) == port) return true;
      std::this_thread::sleep_for(std::chrono::milliseconds(5));
    }
    return false;
  }

  const std::shared_ptr<FakeNameServer> server_ = std::make_shared<FakeNameServer>();
};

TEST_F(PeerResolverTest, APromptResultWinsOverTheCacheEvenIfItIsAnError) {
  PeerResolver resolver = Make(absl::Minutes(1));
  for (const int port : {1, 2, 0, 3}) {
    server_->Answer(port);
    EXPECT_EQ(PortOf(resolver.Resolve("peer:1")), port);
  }
}

TEST_F(PeerResolverTest, ASlowLookupFallsBackAndItsLateResultIsKept) {
  PeerResolver resolver = Make(absl::Milliseconds(1));
  server_->Answer(1);
  ASSERT_EQ(PortOf(resolver.Resolve("peer:1")), 1);
  for (int i = 0; i < 10; ++i) EXPECT_EQ(PortOf(resolver.Resolve("peer:1")), 1);
  EXPECT_LE(server_->lookups, 2) << "callers share the lookup in flight";
  server_->Answer(2);
  EXPECT_TRUE(EventuallyResolvesTo(&resolver, 2));
  server_->Answer(2);  // ends the last lookup
}

TEST_F(PeerResolverTest, AFailedLookupKeepsTheFallback) {
  PeerResolver resolver = Make(absl::Milliseconds(1));
  server_->Answer(1);
  ASSERT_EQ(PortOf(resolver.Resolve("peer:1")), 1);
  server_->Answer(0);
  // A third lookup starts only after the second has failed.
  while (server_->lookups < 3) (void)resolver.Resolve("peer:1");
  EXPECT_EQ(PortOf(resolver.Resolve("peer:1")), 1);
  server_->Answer(1);  // ends the last lookup
}

}  // namespace
}  // namespace stele::server
