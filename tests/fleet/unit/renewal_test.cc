// Several agents' schedules on one store, in virtual time.
#include "src/fleet/tls/renewal.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <random>
#include <vector>

#include "src/fleet/tls/lego.h"

namespace stele::fleet::tls {
namespace {

using ::testing::ElementsAre;
using ::testing::IsEmpty;

constexpr char kAcmeUrl[] = "https://ca.example/dir";

class OrderingFleet {
 public:
  struct Agent {
    std::string name;
    absl::Duration clock_error;
    Schedule schedule{name};
  };

  explicit OrderingFleet(const Strings& domains) {
    Put(kTlsSettingsKey, Encode(TlsSettings{kAcmeUrl, "a@example.com", "", "key"}));
    for (const std::string& domain : domains) jobs["web"].domains.push_back({domain, 80});
  }

  void Put(const std::string& key, std::optional<std::string> value) {
    ASSERT_TRUE(records.Apply({key, std::move(value), ++revision_}).ok());
  }

  // `outcome` is `issued`, `failed` or `killed`.
  void Step(Agent& agent, const std::function<std::string(const std::string&)>& outcome) {
    const absl::Time own = Now() + agent.clock_error;
    const Schedule::Work work = agent.schedule.Next(records, jobs, own, uptime);
    for (const std::string& key : work.removals) Put(key, std::nullopt);
    for (const std::string& domain : work.domains) {
      attempts[domain].push_back(uptime);
      Order order = Claimed(records, domain, agent.name, own);
      order.thumbprint = std::string(43, 'a');
      const std::string result = outcome(domain);
      if (result == "failed") order = Failed(records, domain, order, "no such host", own);
      Put(kOrdersPrefix + domain, result == "issued" ? std::nullopt : std::optional(Encode(order)));
      if (result != "issued") continue;
      Put(kCertificatesPrefix + domain,
          Encode(Certificate{"chain", {"", "key"}, kAcmeUrl, Now(), Now() + lifetime}));
    }
  }

  absl::Time Now() const { return absl::FromUnixSeconds(1'800'000'000) + uptime; }

  TlsRecords records;
  NetworkJobs jobs;
  absl::Duration uptime;
  absl::Duration lifetime = absl::Hours(90 * 24);
  std::map<std::string, std::vector<absl::Duration>> attempts;

 private:
  int64_t revision_ = 0;
};

TEST(Renewal, WrongClocksAndRestartsDoNotUseUpTheLimitOfFailures) {
  for (unsigned seed = 1; seed <= 20; ++seed) {
    std::mt19937 random(seed);
    OrderingFleet fleet({"bad.example", "good.example"});
    std::vector<OrderingFleet::Agent> agents(3);
    const auto start = [&](size_t i, absl::Duration error) {
      std::destroy_at(&agents[i]);
      std::construct_at(&agents[i], OrderingFleet::Agent{std::to_string(i), error});
    };
    start(0, absl::ZeroDuration());
    start(1, absl::Hours(5));
    start(2, -absl::Hours(5));
    for (; fleet.uptime < absl::Hours(12); fleet.uptime += absl::Seconds(10)) {
      if (random() % 100 == 0) start(2, -absl::Hours(5));
      fleet.Step(agents[random() % 3], [&](const std::string& domain) {
        return domain == "good.example" ? "issued" : random() % 4 == 0 ? "killed" : "failed";
      });
    }
    EXPECT_EQ(fleet.attempts["good.example"].size(), 1U);
    const std::vector<absl::Duration>& failures = fleet.attempts["bad.example"];
    ASSERT_GT(failures.size(), 10U);
    for (size_t i = 5; i < failures.size(); ++i) {
      EXPECT_GT(failures[i] - failures[i - 5], absl::Hours(1)) << "seed " << seed;
    }
  }
}

TEST(Renewal, AShortCertificateIsRenewedInTimeAlthoughEveryFirstAttemptDies) {
  OrderingFleet fleet({"a.example"});
  fleet.lifetime = absl::Minutes(2);
  std::vector<OrderingFleet::Agent> agents = {{"h1", {}}, {"h2", {}}};
  for (; fleet.uptime < absl::Hours(1); fleet.uptime += absl::Seconds(1)) {
    for (OrderingFleet::Agent& agent : agents) {
      fleet.Step(agent, [&](const std::string& domain) {
        return fleet.attempts[domain].size() % 2 == 0 ? "killed" : "issued";
      });
    }
    ASSERT_GT(fleet.records.certificates.at("a.example").not_after,
              fleet.Now() + absl::Seconds(25));
  }
}

TEST(Renewal, OnlyWhatTheFleetCanOrderIsOrderedOrRemoved) {
  OrderingFleet fleet({"*.example", "a.own.example", "new.example"});
  fleet.jobs["web"].domains.push_back({"passed.example", 80, 443});
  fleet.jobs["web"].domains.push_back({"plain.example", 80, 0, false});
  fleet.Put(std::string(kCertificatesPrefix) + "*.own.example", Encode(Certificate()));
  fleet.Put(std::string(kCertificatesPrefix) + "gone.example",
            Encode(Certificate{.acme = kAcmeUrl}));
  const Schedule::Work work = Schedule("h1").Next(fleet.records, fleet.jobs, fleet.Now(), {});
  EXPECT_THAT(work.domains, ElementsAre("new.example"));
  EXPECT_THAT(work.removals, ElementsAre(std::string(kCertificatesPrefix) + "gone.example"));
  fleet.Put(kTlsSettingsKey, std::nullopt);
  EXPECT_THAT(Schedule("h1").Next(fleet.records, fleet.jobs, fleet.Now(), {}).domains, IsEmpty());
}

TEST(Renewal, AnotherCaOrSecretKeyIssuesAllAgain) {
  OrderingFleet fleet({"a.example"});
  OrderingFleet::Agent agent = {"h1", {}};
  for (const TlsSettings& settings : {TlsSettings{"https://other.example", "a@b", "", "key"},
                                      TlsSettings{kAcmeUrl, "a@b", "", "other"}}) {
    fleet.Step(agent, [](const std::string&) { return "issued"; });
    fleet.Put(kTlsSettingsKey, Encode(settings));
    EXPECT_TRUE(NeedsOrder(fleet.records, "a.example", fleet.Now()));
  }
}

TEST(Renewal, TheCauseIsTheLastMessageOfTheLog) {
  EXPECT_EQ(
      LegoProblem("2026/01/02 03:04:05 [INFO] trying\n2026/01/02 03:04:06 Could not obtain:\n"
                  "\t[a] acme: error: 400 :: urn:ietf:params:acme:error:dns :: no such host\n"),
      "the CA says dns :: no such host");
  EXPECT_EQ(LegoProblem("2026/01/02 03:04:06 Could not create client: refused"),
            "Could not create client: refused");
  EXPECT_EQ(LegoProblem(
                R"({"level":"INFO","msg":"trying"})"
                "\n"
                R"({"msg":"Error","error":"failed:\nurn:ietf:params:acme:error:dns :: no host"})"),
            "the CA says dns :: no host");
}

}  // namespace
}  // namespace stele::fleet::tls
