// The pure parts of TLS: PEM files, cipher suites, changes of files, certificates of one's own.
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <sys/stat.h>

#include <filesystem>
#include <fstream>
#include <iterator>

#include "src/server/tls/cipher_suites.h"
#include "src/server/tls/pem_files.h"
#include "src/server/tls/self_signed.h"
#include "src/server/tls/trust_rules.h"
#include "src/server/tls/watched_files.h"
#include "tests/server/tls/test_authority.h"

namespace stele::server {
namespace {

using ::testing::HasSubstr;

std::string Message(const absl::Status& status) { return std::string(status.message()); }

std::string Contents(const std::string& path) {
  std::ifstream file(path, std::ios::binary);
  return {std::istreambuf_iterator<char>(file), std::istreambuf_iterator<char>()};
}

TEST(PemFiles, SayWhatIsWrong) {
  TestAuthority authority("a");
  const PemPair pair = authority.Issue({.common_name = "n"});
  EXPECT_EQ(ParseCertificates(pair.certificate + authority.certificate())->size(), 2U);
  EXPECT_TRUE(ParseKey(pair.key).ok());
  EXPECT_EQ(ParseRevocationLists(authority.Revoke({pair.certificate}))->size(), 1U);
  EXPECT_EQ(Message(ParseCertificates("").status()), "contains no PEM certificate");
  EXPECT_EQ(Message(ParseCertificates(pair.key).status()), "contains no PEM certificate");
  EXPECT_EQ(Message(ParseKey(pair.certificate).status()), "contains no PEM key");
  EXPECT_EQ(Message(ParseRevocationLists("x").status()), "contains no revocation list");
  std::string cut = pair.certificate;
  cut.resize(cut.size() / 2);
  EXPECT_THAT(Message(ParseCertificates(cut).status()), HasSubstr("certificate"));
  EXPECT_FALSE(ParseCertificates(pair.certificate + cut).ok());
  std::string encrypted =
      "-----BEGIN ENCRYPTED PRIVATE KEY-----\nAAAA\n"
      "-----END ENCRYPTED PRIVATE KEY-----\n";
  EXPECT_THAT(Message(ParseKey(encrypted).status()), HasSubstr("encrypted"));
}

TEST(PemFiles, CommonNames) {
  TestAuthority authority("a");
  const auto name_of = [&](const std::string& name) {
    return CommonNameOf(
        ParseCertificates(authority.Issue({.common_name = name}).certificate)->front().get());
  };
  EXPECT_EQ(name_of("root"), "root");
  EXPECT_EQ(name_of("ä b"), "ä b");
}

TEST(TrustRules, HostNamesStandAmongTheAlternativeNames) {
  TestAuthority authority("a");
  const auto chain = ParseCertificates(
      authority.Issue({.common_name = "h", .alternative_names = "IP:10.0.0.1,DNS:*.example.org"})
          .certificate);
  X509* certificate = chain->front().get();
  EXPECT_TRUE(IsCertificateFor(certificate, "10.0.0.1"));
  EXPECT_FALSE(IsCertificateFor(certificate, "10.0.0.2"));
  EXPECT_TRUE(IsCertificateFor(certificate, "a.example.org"));
  EXPECT_FALSE(IsCertificateFor(certificate, "a.b.example.org"));
  EXPECT_FALSE(IsCertificateFor(certificate, "h"));
}

TEST(CipherSuites, AreChosenByIanasNames) {
  EXPECT_EQ(ChooseCiphers({})->tls12, "ECDHE+AESGCM+AES128:ECDHE+AESGCM:ECDHE+CHACHA20");
  EXPECT_EQ(ChooseCiphers({})->tls13, "");
  const auto chosen =
      ChooseCiphers({"TLS_AES_256_GCM_SHA384", "TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256",
                     "TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305"});
  EXPECT_EQ(chosen->tls12, "ECDHE-RSA-AES128-GCM-SHA256:ECDHE-ECDSA-CHACHA20-POLY1305");
  EXPECT_EQ(chosen->tls13, "TLS_AES_256_GCM_SHA384");
  EXPECT_FALSE(ChooseCiphers({"TLS_NULL"}).ok());
}

TEST(WatchedFiles, SeeEveryChange) {
  TlsDirectory directory;
  WatchedFiles files({directory.Put("a", "1"), directory.Path("b")});
  EXPECT_TRUE(files.Look());
  EXPECT_EQ(*files.contents()[0], "1");
  EXPECT_EQ(Message(files.contents()[1].status()), "No such file or directory");
  EXPECT_FALSE(files.Look());
  directory.Put("b", "2");
  EXPECT_TRUE(files.Look());
  EXPECT_EQ(*files.contents()[1], "2");
  // The same size, the same file, within the same tick of the clock.
  for (int i = 0; i < 100; ++i) {
    std::ofstream(directory.Path("a"), std::ios::binary) << (i % 2 == 0 ? "x" : "y");
    EXPECT_TRUE(files.Look()) << i;
    EXPECT_FALSE(files.Look());
  }
  std::filesystem::remove(directory.Path("a"));
  EXPECT_TRUE(files.Look());
  EXPECT_FALSE(files.Look());
}

TEST(SelfSigned, IsForTheHostsAndKept) {
  TlsDirectory directory;
  const std::string place = directory.Path("fixtures/client");
  const auto files = ProvideSelfSigned(place, {"127.0.0.1", "host-1"}, absl::Hours(24));
  ASSERT_TRUE(files.ok()) << files.status();
  const auto chain = ParseCertificates(Contents(files->certificate));
  ASSERT_TRUE(chain.ok());
  EXPECT_TRUE(IsCertificateFor(chain->front().get(), "127.0.0.1"));
  EXPECT_TRUE(IsCertificateFor(chain->front().get(), "host-1"));
  struct stat facts {};
  ASSERT_EQ(stat(files->key.c_str(), &facts), 0);
  EXPECT_EQ(facts.st_mode & 0777, 0600U);
  const std::string first = Contents(files->certificate);
  ASSERT_TRUE(ProvideSelfSigned(place, {"127.0.0.1"}, absl::Hours(24)).ok());
  EXPECT_EQ(Contents(files->certificate), first);
  // One that has expired is made anew.
  TestAuthority authority("a");
  const PemPair old = authority.Issue({.common_name = "n", .not_after = -absl::Minutes(1)});
  std::ofstream(files->certificate) << old.certificate;
  std::ofstream(files->key) << old.key;
  ASSERT_TRUE(ProvideSelfSigned(place, {"127.0.0.1"}, absl::Hours(24)).ok());
  EXPECT_NE(Contents(files->certificate), old.certificate);
}

TEST(SelfSigned, NamesTheFileThatCannotBe) {
  TlsDirectory directory;
  directory.Put("file", "x");
  const auto files = ProvideSelfSigned(directory.Path("file/below"), {"h"}, absl::Hours(1));
  EXPECT_THAT(Message(files.status()), HasSubstr(directory.Path("file/below") + ": "));
}

}  // namespace
}  // namespace stele::server
