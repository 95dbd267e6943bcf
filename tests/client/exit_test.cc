// gRPC's threads may still be in a TLS handshake while the program exits.
#include <gtest/gtest.h>
#include <openssl/crypto.h>

#include <cstdlib>

#include "src/client/client.h"

namespace stele::client {
namespace {

bool StartsOpenSsl() { return OPENSSL_init_crypto(OPENSSL_INIT_ADD_ALL_DIGESTS, nullptr) == 1; }

[[noreturn]] void UseOpenSslAndExit() {
  // Handlers run in reverse order, so this one runs after any of OpenSSL's.
  const int failure = std::atexit([] { std::_Exit(StartsOpenSsl() ? 0 : 1); });
  if (failure != 0 || !StartsOpenSsl()) std::abort();
  Client::Create({}).IgnoreError();
  std::exit(2);  // NOLINT(concurrency-mt-unsafe): that is what programs do
}

TEST(ExitDeathTest, OpenSslOutlivesMain) {
  EXPECT_EXIT(UseOpenSslAndExit(), ::testing::ExitedWithCode(0), "");
}

}  // namespace
}  // namespace stele::client
