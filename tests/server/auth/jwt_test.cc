#include "src/server/auth/jwt.h"

#include <gtest/gtest.h>
#include <openssl/evp.h>
#include <openssl/pem.h>

#include <memory>
#include <string>
#include <vector>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "src/storage/auth/auth_errors.h"
#include "tests/server/auth/auth_world.h"

namespace stele::server {
namespace {

struct Pems {
  std::string public_pem;
  std::string private_pem;
};

std::string Read(BIO* bio) {
  char* data = nullptr;
  const long size = BIO_get_mem_data(bio, &data);
  std::string text(data, static_cast<std::size_t>(size));
  BIO_free_all(bio);
  return text;
}

Pems MakePems(EVP_PKEY* key) {
  BIO* public_bio = BIO_new(BIO_s_mem());
  BIO* private_bio = BIO_new(BIO_s_mem());
  EXPECT_EQ(PEM_write_bio_PUBKEY(public_bio, key), 1);
  EXPECT_EQ(PEM_write_bio_PrivateKey(private_bio, key, nullptr, nullptr, 0, nullptr, nullptr), 1);
  EVP_PKEY_free(key);
  return {Read(public_bio), Read(private_bio)};
}

// A key that fits the algorithm.
Pems PemsFor(const std::string& algorithm) {
  if (algorithm.starts_with("HS")) return {"", "a secret of some length"};
  if (algorithm == "ES256") return MakePems(EVP_EC_gen("P-256"));
  if (algorithm == "ES384") return MakePems(EVP_EC_gen("P-384"));
  if (algorithm == "ES512") return MakePems(EVP_EC_gen("P-521"));
  if (algorithm == "EdDSA") return MakePems(EVP_PKEY_Q_keygen(nullptr, nullptr, "ED25519"));
  static const Pems rsa = MakePems(EVP_RSA_gen(2048));
  return rsa;
}

class JwtTest : public ::testing::TestWithParam<std::string> {
 protected:
  static std::unique_ptr<Jwt> Make(const std::string& algorithm, const Pems& pems,
                                   const absl::Time* now) {
    auto key = JwtKey::Make(algorithm, pems.public_pem, pems.private_pem);
    EXPECT_TRUE(key.ok()) << key.status();
    return std::make_unique<Jwt>(algorithm, *std::move(key), absl::Minutes(5),
                                 [now] { return *now; });
  }
};

TEST_P(JwtTest, WhatIsSignedIsVerifiedUntilItEnds) {
  absl::Time now = absl::FromUnixSeconds(1'700'000'000);
  const Pems pems = PemsFor(GetParam());
  const std::unique_ptr<Jwt> jwt = Make(GetParam(), pems, &now);
  const absl::StatusOr<std::string> token = jwt->Sign({"anna", 7});
  ASSERT_TRUE(token.ok()) << token.status();
  std::optional<TokenClaims> claims = jwt->Verify(*token);
  ASSERT_TRUE(claims.has_value());
  EXPECT_EQ(claims->user, "anna");
  EXPECT_EQ(claims->auth_revision, 7U);
  // Another member, which has only the public half.
  if (!pems.public_pem.empty()) {
    const std::unique_ptr<Jwt> verifier = Make(GetParam(), {pems.public_pem, ""}, &now);
    EXPECT_TRUE(verifier->Verify(*token).has_value());
    EXPECT_FALSE(verifier->Sign({"anna", 7}).ok());
  }
  now += absl::Seconds(299);
  EXPECT_TRUE(jwt->Verify(*token).has_value());
  now += absl::Seconds(2);
  EXPECT_FALSE(jwt->Verify(*token).has_value());
  EXPECT_FALSE(Make(GetParam(), pems, &now)->Verify(*token).has_value());
}

TEST_P(JwtTest, NoBitOfATokenCanBeChanged) {
  absl::Time now = absl::FromUnixSeconds(1'700'000'000);
  const std::unique_ptr<Jwt> jwt = Make(GetParam(), PemsFor(GetParam()), &now);
  const std::string token = *jwt->Sign({"anna", 7});
  for (std::size_t at = 0; at < token.size(); at += 1 + token.size() / 60) {
    std::string other = token;
    other[at] = other[at] == 'A' ? 'Z' : 'A';
    if (other == token) continue;
    const std::optional<TokenClaims> claims = jwt->Verify(other);
    // The last letter of a part may hold bits that mean nothing; then it is the same token.
    EXPECT_FALSE(claims && (claims->user != "anna" || claims->auth_revision != 7)) << other;
  }
  EXPECT_FALSE(jwt->Verify(token.substr(0, token.rfind('.') + 1)).has_value());
}

INSTANTIATE_TEST_SUITE_P(Algorithms, JwtTest,
                         testing::Values("HS256", "HS384", "HS512", "RS256", "RS384", "RS512",
                                         "PS256", "PS384", "PS512", "ES256", "ES384", "ES512",
                                         "EdDSA"),
                         [](const auto& tested) { return tested.param; });

std::string Encoded(const std::string& text) { return absl::WebSafeBase64Escape(text); }

TEST(Jwt, TheTokenDoesNotChooseTheAlgorithm) {
  const absl::Time now = absl::FromUnixSeconds(1'700'000'000);
  const Pems pems = PemsFor("RS256");
  auto key = JwtKey::Make("RS256", pems.public_pem, pems.private_pem);
  const Jwt jwt("RS256", *std::move(key), absl::Minutes(5), [now] { return now; });
  const std::string body = Encoded(R"({"username":"root","revision":1,"exp":1900000000})");
  EXPECT_FALSE(jwt.Verify(Encoded(R"({"alg":"none"})") + "." + body + ".").has_value());
  // Signed with the public key as if it were a secret.
  const std::string text = Encoded(R"({"alg":"HS256","typ":"JWT"})") + "." + body;
  auto confused = JwtKey::Make("HS256", "", pems.public_pem);
  EXPECT_FALSE(jwt.Verify(text + "." + Encoded(*(*confused)->Sign(text))).has_value());
}

// Claims that are missing or of a wrong type end in a refusal, not in a crash.
TEST(Jwt, OddClaimsAreRefused) {
  const absl::Time now = absl::FromUnixSeconds(1'700'000'000);
  auto key = JwtKey::Make("HS256", "", "secret");
  const JwtKey& signer = **key;
  const std::string header = Encoded(R"({"alg":"HS256"})");
  const auto token = [&](const std::string& body) {
    const std::string text = header + "." + Encoded(body);
    return text + "." + Encoded(*signer.Sign(text));
  };
  std::vector<std::string> refused;
  for (const char* body :
       {"", "[]", "null", "7", "{}", R"({"username":"u"})", R"({"username":"u","revision":1})",
        R"({"username":"u","exp":1900000000})", R"({"revision":1,"exp":1900000000})",
        R"({"username":7,"revision":1,"exp":1900000000})",
        R"({"username":"","revision":1,"exp":1900000000})",
        R"({"username":"u","revision":"1","exp":1900000000})",
        R"({"username":"u","revision":-1,"exp":1900000000})",
        R"({"username":"u","revision":1,"exp":"never"})",
        R"({"username":"u","revision":1,"exp":1e300})",
        R"({"username":"u","revision":1,"exp":1600000000})"}) {
    refused.push_back(token(body));
  }
  refused.insert(refused.end(),
                 {"", ".", "..", "...", "a.b", "a.b.c", header + "..", std::string(1 << 20, 'x')});
  const std::string good = token(R"({"username":"u","revision":1,"exp":1900000000.5})");
  const Jwt jwt("HS256", *std::move(key), absl::Minutes(5), [now] { return now; });
  for (const std::string& each : refused)
    EXPECT_FALSE(jwt.Verify(each).has_value()) << each.substr(0, 200);
  EXPECT_TRUE(jwt.Verify(good).has_value());
}

TEST(Jwt, ATokenIsRefusedBeforeItsNbf) {
  absl::Time now = absl::FromUnixSeconds(1'700'000'000);
  const Jwt jwt("HS256", *JwtKey::Make("HS256", "", "secret"), absl::Minutes(5),
                [&now] { return now; });
  const auto accepts = [&jwt](const std::string& nbf) {
    const std::string text =
        Encoded(R"({"alg":"HS256"})") + "." +
        Encoded(R"({"username":"u","revision":1,"exp":1900000000,"nbf":)" + nbf + "}");
    const std::string signature = *(*JwtKey::Make("HS256", "", "secret"))->Sign(text);
    return jwt.Verify(text + "." + Encoded(signature)).has_value();
  };
  for (const char* nbf : {"1700000000", "1699999999.5", "0", "-1"}) {
    EXPECT_TRUE(accepts(nbf)) << nbf;
  }
  for (const char* nbf : {"1700000001", "1700000000.5", "18446744073709551615", "1e300", "null",
                          "true", R"("1")", "[1]"}) {
    EXPECT_FALSE(accepts(nbf)) << nbf;
  }
  now += absl::Seconds(1);
  EXPECT_TRUE(accepts("1700000001"));
  now -= absl::Seconds(1);
  EXPECT_FALSE(accepts("1700000001")) << "the cache of verified tokens must check it, too";
}

TEST(Jwt, KeysMustFitTheAlgorithm) {
  const Pems ec = PemsFor("ES256");
  const Pems rsa = PemsFor("RS256");
  EXPECT_FALSE(JwtKey::Make("ES384", ec.public_pem, ec.private_pem).ok());
  EXPECT_FALSE(JwtKey::Make("RS256", ec.public_pem, "").ok());
  EXPECT_FALSE(JwtKey::Make("ES256", rsa.public_pem, "").ok());
  EXPECT_FALSE(JwtKey::Make("RS256", "no pem", "").ok());
  EXPECT_FALSE(JwtKey::Make("RS256", "", "").ok());
  EXPECT_FALSE(JwtKey::Make("HS256", "", "").ok());
  EXPECT_FALSE(JwtKey::Make("none", rsa.public_pem, "").ok());
}

TEST(AuthToken, IsReadAsEtcdReadsIt) {
  EXPECT_FALSE(ParseAuthToken("simple")->has_value());
  const auto jwt = ParseAuthToken("jwt,pub-key=a.pub,priv-key=a.key,sign-method=RS256,ttl=10m");
  ASSERT_TRUE(jwt.ok()) << jwt.status();
  EXPECT_EQ((*jwt)->algorithm, "RS256");
  EXPECT_EQ((*jwt)->public_key_file, "a.pub");
  EXPECT_EQ((*jwt)->private_key_file, "a.key");
  EXPECT_EQ((*jwt)->ttl, absl::Minutes(10));
  for (const char* wrong : {"", "other", "jwt", "jwt,sign-method", "jwt,sign-method=a=b",
                            "jwt,sign-method=RS256,sign-method=RS256", "jwt,sign-method=RS256,x=y",
                            "jwt,sign-method=RS256,ttl=soon", "jwt,sign-method=RS256,ttl=-1s"}) {
    EXPECT_FALSE(ParseAuthToken(wrong).ok()) << wrong;
  }
}

TEST(JwtAtTheGate, AnOldTokenSaysSoAndANewOneServes) {
  const Jwt jwt("HS256", *JwtKey::Make("HS256", "", "secret"), absl::Minutes(5));
  AuthWorld world({}, &jwt);
  world.AddRole("a");
  world.Grant("a", authpb::Permission::READWRITE, "a");
  world.AddUser("anna", "secret", {"a"});
  world.Enable();
  const std::string token = world.TokenFor("anna", "secret");
  ASSERT_TRUE(jwt.Verify(token).has_value()) << token;
  EXPECT_EQ(world.tokens.size(), 0U);
  etcdserverpb::PutRequest put;
  put.set_key("a");
  EXPECT_TRUE(world.StatusOf("/etcdserverpb.KV/Put", put, token).ok());
  stelepb::Command add;
  add.mutable_caller()->set_server(true);
  add.mutable_auth()->mutable_role_add()->set_name("new");
  ASSERT_TRUE(world.Apply(add).status.ok());
  EXPECT_EQ(world.StatusOf("/etcdserverpb.KV/Put", put, token), storage::AuthOldRevisionError());
  EXPECT_TRUE(world.StatusOf("/etcdserverpb.KV/Put", put, world.TokenFor("anna", "secret")).ok());
  EXPECT_EQ(world.StatusOf("/etcdserverpb.KV/Put", put, "abcdefghijklmnop.5"),
            storage::InvalidAuthTokenError());
}

}  // namespace
}  // namespace stele::server
