#include <gtest/gtest.h>
#include <linux/filter.h>
#include <linux/seccomp.h>
#include <sys/prctl.h>
#include <sys/syscall.h>

#include <array>
#include <cerrno>
#include <filesystem>
#include <string>
#include <thread>

#include "absl/strings/escaping.h"
#include "absl/strings/match.h"
#include "src/base/pki/address.h"
#include "src/base/pki/authorities.h"
#include "src/base/pki/certificate.h"
#include "src/base/pki/private_file.h"
#include "src/base/pki/setting_names.h"
#include "src/features/pki/join_service.h"
#include "src/features/pki/rotation.h"

namespace stele::pki {
namespace {

TEST(AddressTest, DerivesTheUrls) {
  EXPECT_EQ(ParseAddress("10.0.0.1")->PeerUrl(), "https://10.0.0.1:2380");
  EXPECT_EQ(ParseAddress("fd00::1")->JoinUrl(), "https://[fd00::1]:2382");
  EXPECT_EQ(ParseAddress("https://[fd00::1]:100")->Text(), "[fd00::1]:100");
  for (const char* bad : {"", "0.0.0.0", "a,DNS:b", "a:65535", "a:0", "a b", "unix://a"}) {
    EXPECT_FALSE(ParseAddress(bad).ok()) << bad;
  }
}

TEST(AddressTest, FindsThePodsOrdinalInTheFirstLabel) {
  EXPECT_EQ(WithPodOrdinal("http://a-1-12.b-3.svc:2380", 0), "http://a-1-0.b-3.svc:2380");
  EXPECT_EQ(PodOrdinalOf("http://a-7:2380"), 7U);
  for (const char* other : {"http://10.0.0.1:2380", "http://a-.b-3:1", "http://a7:1", "a-1"}) {
    EXPECT_EQ(PodOrdinalOf(other), std::nullopt) << other;
  }
}

TEST(CertificateTest, IsDueByAgeOrWhenTheClockWasSetBack) {
  const absl::Time now = absl::FromUnixSeconds(1'800'000'000);
  const Signer signer = *NewSigner("ca", now, absl::Hours(100));
  const std::string request = *MakeSigningRequest(*NewKey());
  const std::string certificate = *Sign(signer, {"alice", request}, now, absl::Hours(10));
  const CertificateFacts facts = *Describe(certificate);
  EXPECT_EQ(facts.key_id, *KeyIdOfRequest(request));
  EXPECT_FALSE(IsDue(facts, now + absl::Hours(4), 0.5));
  EXPECT_TRUE(IsDue(facts, now + absl::Hours(5), 0.5));
  EXPECT_TRUE(IsDue(facts, now - absl::Hours(2), 0.5));
  EXPECT_TRUE(IsSignedBy(certificate, signer.certificate));
  EXPECT_FALSE(IsSignedBy(certificate, NewSigner("ca", now, absl::Hours(1))->certificate));
}

TEST(CertificateTest, ASigningRequestVouchesOnlyForTheKeyThatItNames) {
  const std::string key = *NewKey();
  const std::string next = *NewKey();
  const std::string request = *MakeSigningRequest(key, IdOfKey(next));
  EXPECT_TRUE(NamesSuccessor(request, *MakeSigningRequest(next)));
  EXPECT_FALSE(NamesSuccessor(request, *MakeSigningRequest(*NewKey())));
  EXPECT_FALSE(NamesSuccessor(*MakeSigningRequest(key), *MakeSigningRequest(next)));
}

TEST(RegistryTest, AnIdCountsOnlyInTheCallersCertificateFromATrustedCa) {
  const absl::Time now = absl::FromUnixSeconds(1'800'000'000);
  const Signer own = *NewSigner("ca", now, absl::Hours(1));
  const Signer other = *NewSigner("ca", now, absl::Hours(1));
  const std::string key = *NewKey();
  const Subject subject = {.name = "alice", .signing_request = *MakeSigningRequest(key), .id = "a"};
  const std::string certificate = *Sign(own, subject, now, absl::Hours(1));
  Registry registry;
  registry.authorities.mutable_current()->set_client_certificate(own.certificate);
  registry.clients["pki/clients/a"].set_key_id("newest");
  const auto find = [&registry](const std::string& key_id, const std::string& shown) {
    const auto id = FindClient(registry, key_id, shown);
    return id.value_or(absl::StatusCodeToString(id.status().code()));
  };
  EXPECT_EQ(find(IdOfKey(key), certificate), "a");
  EXPECT_EQ(find("newest", ""), "a");
  EXPECT_EQ(find("a", ""), "NOT_FOUND");
  EXPECT_EQ(find("stranger", certificate), "NOT_FOUND");
  EXPECT_EQ(find(IdOfKey(key), *Sign(other, subject, now, absl::Hours(1))), "NOT_FOUND");
  registry.Add("pki/revoked/id/a", "", 1);
  EXPECT_EQ(find(IdOfKey(key), certificate), "PERMISSION_DENIED");
  EXPECT_EQ(find("newest", ""), "PERMISSION_DENIED");
}

TEST(RegistryTest, OnlyAnAgentRenewsAfterItsCertificateHasExpired) {
  const absl::Time now = absl::FromUnixSeconds(1'800'000'000);
  const absl::Duration hour = absl::Hours(1);
  const Signer own = *NewSigner("ca", now, 100 * hour);
  const std::string key = *NewKey();
  const std::string id = IdOfKey(key);
  const std::string certificate = *Sign(own, {"any", *MakeSigningRequest(key)}, now, hour);
  struct Case {
    const char* name;
    std::string user;
    std::string shown;
    absl::Duration recorded;  // the newest expiry that was reported
    absl::Duration age;
    bool renews;
  };
  const Case cases[] = {
      {"valid", "alice", certificate, hour, hour / 2, true},
      {"expired", "alice", certificate, hour, 2 * hour, false},
      {"expired, and not shown", "alice", "", hour, 2 * hour, false},
      {"an expired copy of a renewed one", "alice", certificate, 3 * hour, 2 * hour, false},
      {"valid, and not reported yet", "alice", certificate, -hour, hour / 2, true},
      {"an agent", AgentUser("host", id), certificate, hour, 99 * hour, true},
      {"an agent without its certificate", AgentUser("host", id), "", hour, 99 * hour, true},
      {"a user with a similar name", "agent-smith", certificate, hour, 2 * hour, false},
  };
  for (const Case& each : cases) {
    Registry registry;
    registry.authorities.mutable_current()->set_client_certificate(own.certificate);
    stelepb::ClientRecord& record = registry.clients[kClientsPrefix + id];
    record.set_user(each.user);
    record.set_expires_ms(absl::ToUnixMillis(now + each.recorded));
    EXPECT_EQ(FindClient(registry, id, each.shown, now + each.age).ok(), each.renews) << each.name;
  }
}

TEST(InviteTest, OnlyTheKeyThatUsedATokenMayRepeatItAndOnlyUnderTheSameCa) {
  stelepb::Authorities authorities;
  stelepb::Invite invite;
  invite.set_authority_id(IdOf(authorities.current()));
  invite.set_used_by("key");
  const auto admits = [&](const char* key) {
    return server::CheckInvite(invite, authorities, false, key, absl::FromUnixSeconds(1)).ok();
  };
  EXPECT_TRUE(admits("key"));
  EXPECT_FALSE(admits("other"));
  authorities.mutable_current()->set_client_certificate("next");
  EXPECT_FALSE(admits("key"));
}

TEST(RotationTest, MovesOnOnlyWhenNobodyWouldBeShutOut) {
  using enum server::RotationMove;
  using Step = stelepb::Authorities;
  struct Case {
    const char* name;
    Step::Step step;
    bool has_keys;
    std::uint64_t confirmations;
    absl::Duration age;  // of the CA, and of a client's certificate that lasts a day
    server::RotationMove move;
  };
  const absl::Duration hour = absl::Hours(1);
  const std::vector<Case> cases = {
      {"a young CA", Step::STABLE, true, 3, hour, kWait},
      {"an old CA", Step::STABLE, true, 3, kAuthorityLifetime * 0.95, kMakeNextAuthority},
      {"requested", Step::REQUESTED, true, 0, hour, kMakeNextAuthority},
      {"a member is behind", Step::TRUST, true, 2, hour, kWait},
      {"all trust the new CA", Step::TRUST, true, 3, hour, kNextStep},
      {"unused keys are lost", Step::TRUST, false, 2, hour, kMakeNextAuthority},
      {"keys in use are missing", Step::CLIENTS, false, 3, 25 * hour, kWait},
      {"a client has not renewed", Step::CLIENTS, true, 3, hour, kWait},
      {"its certificate has expired", Step::CLIENTS, true, 3, 25 * hour, kNextStep},
      {"a member has its old certificate", Step::MEMBERS, true, 2, hour, kWait},
  };
  const absl::Time start = absl::FromUnixSeconds(1'800'000'000);
  Registry registry;
  stelepb::AuthorityKeys keys;
  ASSERT_TRUE(NewAuthority(start, registry.authorities.mutable_current(), &keys).ok());
  registry.version = 2;
  registry.clients["alice"].set_expires_ms(absl::ToUnixMillis(start + 24 * hour));
  for (const Case& each : cases) {
    registry.authorities.set_step(each.step);
    std::vector<stelepb::MemberRecord> members;
    for (std::uint64_t id = 1; id <= 3; ++id) {
      members.emplace_back().set_id(id);
      registry.confirmations[MemberSetting(kConfirmationsPrefix, id)] =
          id <= each.confirmations ? 2 : 1;
    }
    EXPECT_EQ(server::PlanRotation(registry, members, each.has_keys, start + each.age), each.move)
        << each.name;
  }
}

TEST(EnrolmentTest, ReadsFormat1AndRefusesANewerOne) {
  std::string bytes = absl::HexStringToBytes(
      "080112026d311a01682a0c0a060a01501201432014280732280a203662323363306435"
      "6633356431623131663962363833663062306136313733351201701a01633a0175420176");
  const std::string directory = ::testing::TempDir() + "/stele-pki-" + RandomHex();
  ASSERT_TRUE(WritePrivateFile(directory + "/state", bytes).ok());
  const stelepb::Enrolment state = server::ReadEnrolment(directory).value();
  EXPECT_EQ(state.name() + state.address() + state.peer_urls(0) + state.client_urls(0), "m1huv");
  EXPECT_EQ(PeerBundle(state.authorities()) + ClientBundle(state.authorities()), "PC");
  EXPECT_EQ(state.keys(0).peer_key() + state.keys(0).client_key(), "pc");
  EXPECT_EQ(state.authorities().lifetime_s(), 20);
  EXPECT_EQ(state.authorities().cluster_id(), 7U);
  bytes[1] = 2;
  ASSERT_TRUE(WritePrivateFile(directory + "/state", bytes).ok());
  EXPECT_TRUE(absl::StrContains(server::ReadEnrolment(directory).status().message(), "newer"));
  std::filesystem::remove_all(directory);
}

// As `SystemCallFilter=~@privileged` does in a systemd unit, but only for the calling thread.
bool ForbidFchown() {
  std::array<sock_filter, 4> rules = {{{BPF_LD | BPF_W | BPF_ABS, 0, 0, 0},
                                       {BPF_JMP | BPF_JEQ | BPF_K, 0, 1, SYS_fchown},
                                       {BPF_RET | BPF_K, 0, 0, SECCOMP_RET_ERRNO | EPERM},
                                       {BPF_RET | BPF_K, 0, 0, SECCOMP_RET_ALLOW}}};
  const sock_fprog program = {rules.size(), rules.data()};
  return prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) == 0 &&
         prctl(PR_SET_SECCOMP, SECCOMP_MODE_FILTER, &program) == 0;
}

TEST(PrivateFileTest, IsRenewedByAServiceThatMayNotChangeOwners) {
  const std::string directory = ::testing::TempDir() + "/stele-pki-" + RandomHex();
  std::thread([path = directory + "/peer.key"] {
    ASSERT_TRUE(ForbidFchown());
    EXPECT_EQ(WritePrivateFile(path, "old"), absl::OkStatus());
    EXPECT_EQ(WritePrivateFile(path, "new"), absl::OkStatus());
    EXPECT_EQ(ReadPrivateFile(path).value_or(""), "new");
  }).join();
  std::filesystem::remove_all(directory);
}

}  // namespace
}  // namespace stele::pki
