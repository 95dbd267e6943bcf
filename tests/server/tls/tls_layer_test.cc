// A front behind TLS: every policy, files that change, time limits. The same connections as between
// members on the other side.
#include "src/server/tls/tls_layer.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <memory>
#include <string>
#include <vector>

#include "tests/server/front/raw_socket.h"
#include "tests/server/front/test_front.h"
#include "tests/server/tls/test_authority.h"

namespace stele::server {
namespace {

using ::testing::HasSubstr;

class TlsLayerTest : public ::testing::Test {
 protected:
  TlsLayerTest() {
    directory_.Put("ca", authority_.certificate());
    Put("server", authority_.Issue({.common_name = "server"}));
    Put("alice", authority_.Issue({.common_name = "alice", .alternative_names = "DNS:alice.test"}));
    Put("mallory", stranger_.Issue({.common_name = "mallory"}));
  }

  void Put(const std::string& name, const PemPair& pair) const {
    directory_.Put(name + ".crt", pair.certificate);
    directory_.Put(name + ".key", pair.key);
  }

  // A policy that shows `name`; empty: nothing.
  TlsPolicy Showing(const std::string& name) const {
    TlsPolicy policy;
    policy.name = "test port";
    if (!name.empty()) {
      policy.certificate = {"--cert-file", directory_.Path(name + ".crt")};
      policy.key = {"--key-file", directory_.Path(name + ".key")};
    }
    return policy;
  }
  TlsPolicy Trusting(TlsPolicy policy) const {
    policy.authorities = {"--trusted-ca-file", directory_.Path("ca")};
    return policy;
  }

  void Serve(const TlsPolicy& policy, FrontOptions options = {}) {
    auto layer = TlsLayer::Open(policy, TlsRole::kListener);
    ASSERT_TRUE(layer.ok()) << layer.status();
    options.tls = *layer;
    options.tls_listen_addresses = {"127.0.0.1:0"};
    server_ = std::make_unique<TestFront>(std::move(options));
  }
  int tls_port() const { return server_->front.ports()[1]; }

  GrpcClientOptions Dialing(const TlsPolicy& policy) const {
    GrpcClientOptions options = server_->client();
    options.address = "127.0.0.1:" + std::to_string(tls_port());
    options.tls = *TlsLayer::Open(policy, TlsRole::kDialer);
    return options;
  }

  // The name that a handler sees of a client with `policy`, or why there is no answer.
  std::string NameSeenOf(const TlsPolicy& policy) const {
    TestClient client(Dialing(policy));
    if (const absl::Status status = client.Connect(); !status.ok()) {
      return "no: " + std::string(status.message());
    }
    const absl::StatusOr<std::string> name = client.Unary("/test.Echo/CertificateName", "");
    return name.ok() ? "'" + *name + "'" : "no: " + std::string(name.status().message());
  }

  static std::string OpenError(const TlsPolicy& policy) {
    const auto layer = TlsLayer::Open(policy, TlsRole::kListener);
    return layer.ok() ? "" : std::string(layer.status().message());
  }

  TlsDirectory directory_;
  TestAuthority authority_{"authority"};
  TestAuthority stranger_{"stranger"};
  std::unique_ptr<TestFront> server_;
};

TEST_F(TlsLayerTest, AServerShowsItselfAndAsksNobody) {
  Serve(Showing("server"));
  EXPECT_EQ(NameSeenOf(Trusting(Showing(""))), "''");
  // Who was not asked is not known, whatever it has.
  EXPECT_EQ(NameSeenOf(Trusting(Showing("alice"))), "''");
  TestClient plain(server_->client());
  ASSERT_TRUE(plain.Connect().ok());
  EXPECT_EQ(*plain.Unary("/test.Echo/CertificateName", ""), "");
}

TEST_F(TlsLayerTest, AClientIsKnownByItsCertificate) {
  Serve(Trusting(Showing("server")));
  EXPECT_EQ(NameSeenOf(Trusting(Showing("alice"))), "'alice'");
  EXPECT_THAT(NameSeenOf(Trusting(Showing(""))), HasSubstr("certificate required"));
  EXPECT_THAT(NameSeenOf(Trusting(Showing("mallory"))), HasSubstr("unknown ca"));
}

// As while an authority is replaced. The certificates do not say which key signed them.
TEST_F(TlsLayerTest, AuthoritiesMayShareAName) {
  TestAuthority successor{"authority"};
  Put("bob", successor.Issue({.common_name = "bob"}));
  for (const std::string& both : {authority_.certificate() + successor.certificate(),
                                  successor.certificate() + authority_.certificate()}) {
    directory_.Put("ca", both);
    Serve(Trusting(Showing("server")));
    EXPECT_EQ(NameSeenOf(Trusting(Showing("alice"))), "'alice'");
    EXPECT_EQ(NameSeenOf(Trusting(Showing("bob"))), "'bob'");
    EXPECT_THAT(NameSeenOf(Trusting(Showing("mallory"))), HasSubstr("unknown ca"));
  }
}

// An authority that somebody else has signed is as good as one that signed itself.
TEST_F(TlsLayerTest, WhoeverIsTrustedNeedsNoRoot) {
  TlsPolicy policy = Showing("server");
  policy.authorities = {"--trusted-ca-file", directory_.Path("alice.crt")};
  Serve(policy);
  EXPECT_EQ(NameSeenOf(Trusting(Showing("alice"))), "'alice'");
  EXPECT_THAT(NameSeenOf(Trusting(Showing("server"))), HasSubstr("no: "));
  TlsPolicy dialer = Showing("alice");
  dialer.authorities = {"--trusted-ca-file", directory_.Path("server.crt")};
  EXPECT_EQ(NameSeenOf(dialer), "'alice'");
}

TEST_F(TlsLayerTest, ADialerBelievesOnlyWhomItShould) {
  Put("elsewhere", authority_.Issue({.common_name = "x", .alternative_names = "IP:10.9.8.7"}));
  Put("late", authority_.Issue({.common_name = "x", .not_after = -absl::Minutes(5)}));
  const std::pair<const char*, const char*> cases[] = {
      {"mallory", "unable to get local issuer certificate"},
      {"elsewhere", "IP address mismatch"},
      {"late", "certificate has expired"}};
  for (const auto& [shown, cause] : cases) {
    Serve(Showing(shown));
    EXPECT_THAT(NameSeenOf(Trusting(Showing(""))), HasSubstr(cause));
    TlsPolicy trusts_anybody = Showing("");
    trusts_anybody.trusts_anybody = true;
    EXPECT_EQ(NameSeenOf(trusts_anybody), "''") << shown;
  }
}

TEST_F(TlsLayerTest, RulesHoldBeyondTheChain) {
  TlsPolicy by_name = Trusting(Showing("server"));
  by_name.common_names = {"bob", "alice"};
  Serve(by_name);
  EXPECT_EQ(NameSeenOf(Trusting(Showing("alice"))), "'alice'");
  EXPECT_THAT(NameSeenOf(Trusting(Showing("server"))), HasSubstr("no: "));

  TlsPolicy by_host = Trusting(Showing("server"));
  by_host.host_names = {"alice.test"};
  Serve(by_host);
  EXPECT_EQ(NameSeenOf(Trusting(Showing("alice"))), "'alice'");
  EXPECT_THAT(NameSeenOf(Trusting(Showing("server"))), HasSubstr("no: "));

  Put("away", authority_.Issue({.common_name = "away", .alternative_names = "IP:10.1.1.1"}));
  Put("late", authority_.Issue({.common_name = "late", .not_after = -absl::Minutes(5)}));
  Put("odd", authority_.Issue({.common_name = "odd", .purposes = "serverAuth"}));
  TlsPolicy by_address = Trusting(Showing("server"));
  Serve(by_address);
  EXPECT_EQ(NameSeenOf(Trusting(Showing("away"))), "'away'");
  EXPECT_THAT(NameSeenOf(Trusting(Showing("late"))), HasSubstr("certificate expired"));
  EXPECT_THAT(NameSeenOf(Trusting(Showing("odd"))), HasSubstr("no: "));
  by_address.checks_address = true;
  Serve(by_address);
  EXPECT_THAT(NameSeenOf(Trusting(Showing("away"))), HasSubstr("no: "));
  EXPECT_EQ(NameSeenOf(Trusting(Showing("alice"))), "'alice'");  // names a host, too
}

TEST_F(TlsLayerTest, VersionsAndCipherSuites) {
  TlsPolicy newest = Showing("server");
  newest.min_version = TlsVersion::k13;
  Serve(newest);
  TlsPolicy older = Trusting(Showing(""));
  older.max_version = TlsVersion::k12;
  EXPECT_EQ(NameSeenOf(Trusting(Showing(""))), "''");
  EXPECT_THAT(NameSeenOf(older), HasSubstr("protocol version"));

  TlsPolicy narrow = Showing("server");
  narrow.max_version = TlsVersion::k12;
  narrow.cipher_suites = {"TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384"};
  Serve(narrow);
  EXPECT_EQ(NameSeenOf(older), "''");
  older.cipher_suites = {"TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256"};
  EXPECT_THAT(NameSeenOf(older), HasSubstr("handshake failure"));
}

TEST_F(TlsLayerTest, TheNextConnectionSeesAChangedFile) {
  TlsPolicy policy = Trusting(Showing("server"));
  policy.revocations = {"--client-crl-file", directory_.Put("crl", authority_.Revoke({}))};
  Serve(policy);
  const PemPair bob = authority_.Issue({.common_name = "bob"});
  Put("bob", bob);
  EXPECT_EQ(NameSeenOf(Trusting(Showing("bob"))), "'bob'");
  TestClient open(Dialing(Trusting(Showing("bob"))));
  ASSERT_TRUE(open.Connect().ok());

  directory_.Put("crl", authority_.Revoke({bob.certificate}));
  EXPECT_THAT(NameSeenOf(Trusting(Showing("bob"))), HasSubstr("revoked"));
  EXPECT_EQ(NameSeenOf(Trusting(Showing("alice"))), "'alice'");
  // Open connections go on.
  EXPECT_EQ(*open.Unary("/test.Echo/CertificateName", ""), "bob");

  directory_.Put("crl", authority_.Revoke({}));
  EXPECT_EQ(NameSeenOf(Trusting(Showing("bob"))), "'bob'");

  // Another authority for clients; the server's own certificate is the old one's still.
  TlsPolicy dialer = Trusting(Showing("mallory"));
  dialer.authorities.path = directory_.Put("old-ca", authority_.certificate());
  EXPECT_THAT(NameSeenOf(dialer), HasSubstr("unknown ca"));
  directory_.Put("ca", stranger_.certificate());
  EXPECT_EQ(NameSeenOf(dialer), "'mallory'");
}

TEST_F(TlsLayerTest, ABadNewFileKeepsTheFormer) {
  Serve(Showing("server"));
  const TlsPolicy client = Trusting(Showing(""));
  const std::string good = authority_.Issue({.common_name = "next"}).key;
  for (const std::string& bad : {std::string("nonsense"), std::string(), good}) {
    directory_.Put("server.key", bad);
    EXPECT_EQ(NameSeenOf(client), "''");
  }
  // A whole new pair, one file after the other.
  TestAuthority next("next authority");
  const PemPair pair = next.Issue({.common_name = "server"});
  directory_.Put("server.crt", pair.certificate);
  EXPECT_EQ(NameSeenOf(client), "''");
  directory_.Put("server.key", pair.key);
  EXPECT_THAT(NameSeenOf(client), HasSubstr("unable to get local issuer certificate"));
  directory_.Put("ca", next.certificate());
  EXPECT_EQ(NameSeenOf(client), "''");
}

TEST_F(TlsLayerTest, WhatKeepsItFromStartingIsOneLine) {
  EXPECT_EQ(OpenError(Showing("nobody")),
            "--cert-file: " + directory_.Path("nobody.crt") + ": No such file or directory");
  TlsPolicy crossed = Showing("server");
  crossed.key.path = directory_.Path("alice.key");
  EXPECT_EQ(OpenError(crossed), "--key-file: " + directory_.Path("alice.key") +
                                    ": does not match the certificate " +
                                    directory_.Path("server.crt"));
  TlsPolicy no_list = Trusting(Showing("server"));
  no_list.revocations = {"--client-crl-file", directory_.Path("ca")};
  EXPECT_EQ(OpenError(no_list),
            "--client-crl-file: " + directory_.Path("ca") + ": contains no revocation list");
}

TEST_F(TlsLayerTest, SlowAndBrokenClientsAreSentAway) {
  FrontOptions options;
  options.handshake_timeout = absl::Milliseconds(200);
  Serve(Showing("server"), std::move(options));
  RawSocket silent(tls_port());
  RawSocket halting(tls_port());
  halting.Send("\x16\x03\x01");
  RawSocket plain(tls_port());
  plain.Send("GET /health HTTP/1.1\r\nHost: h\r\n\r\n");
  RawSocket cut(tls_port());
  cut.Send(std::string("\x16\x03\x01\x00\x50\x01\x00", 7));
  cut.ShutdownWrite();
  bool timed_out = false;
  EXPECT_THAT(plain.ReadToEnd(&timed_out), HasSubstr("400 Bad Request"));
  EXPECT_FALSE(timed_out);
  EXPECT_TRUE(cut.ClosedByServer());
  EXPECT_TRUE(silent.ClosedByServer());
  EXPECT_TRUE(halting.ClosedByServer());
  EXPECT_EQ(NameSeenOf(Trusting(Showing(""))), "''");
  EXPECT_TRUE(Eventually([&] { return server_->front.connection_count() == 0; }));
}

TEST_F(TlsLayerTest, LargeAnswersAndStreams) {
  Serve(Trusting(Showing("server")));
  TestClient client(Dialing(Trusting(Showing("alice"))));
  ASSERT_TRUE(client.Connect().ok());
  const auto large = client.Unary("/test.Echo/Large", "50000000");
  ASSERT_TRUE(large.ok()) << large.status();
  EXPECT_EQ(large->size(), 50'000'000U);
  EXPECT_EQ(client.Unary("/test.Echo/Unary", std::string(1'000'000, 'x'))->size(), 1'000'000U);
  auto call = client.Open("/test.Echo/ServerStream");
  ASSERT_NE(call, nullptr);
  call->Write("1000 1000");
  call->HalfClose();
  std::vector<std::string> messages;
  EXPECT_TRUE(call->End(&messages).ok());
  EXPECT_EQ(messages.size(), 1000U);
}

}  // namespace
}  // namespace stele::server
