#include "src/base/status/slow_findings.h"

#include <google/protobuf/text_format.h>
#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "src/base/status/verdict.h"

namespace stele::status {
namespace {

// One member for each TimingReport in text format.
Verdict JudgeTimings(const std::vector<std::string>& timings) {
  Survey survey;
  survey.has_quorum = true;
  for (const std::string& text : timings) {
    MemberState& member = survey.members.emplace_back();
    member.id = survey.members.size();
    member.name = absl::StrCat("m", member.id);
    stelepb::ReportResponse& report = member.report.emplace();
    report.set_leader(1);
    EXPECT_TRUE(google::protobuf::TextFormat::ParseFromString(text, report.mutable_timings()));
  }
  return Judge(survey, absl::UnixEpoch());
}

std::string Ping(int to, int ms) {
  return absl::StrCat("round_trips { member_id: ", to, " time_us: ", 1000 * ms, "} ");
}

TEST(SlowFindingsTest, NamesTheMemberAndTheCauseAndStaysHealthy) {
  struct Case {
    std::vector<std::string> timings;
    std::string finding;
  };
  const std::vector<Case> cases = {
      {{"wal_sync_us: 20000 wal_pending_us: 900000", "cpu_wait_percent: 40", Ping(1, 20)}, ""},
      {{"", "wal_sync_us: 300000", ""}, "the disk of m2 is slow: a WAL sync takes 300 ms"},
      {{"wal_sync_us: 1500000 wal_pending_us: 1400000", "", ""},
       "the disk of m1 is slow: a WAL sync takes 1.5 s"},
      {{"wal_sync_us: 1000 wal_pending_us: 4000000", "", ""},
       "the disk of m1 is stalled: a WAL sync has not returned for 4.0 s"},
      {{"", "", "cpu_use_percent: 97"},
       "the CPU of m3 is overloaded: a thread is busy 97% of the time"},
      {{Ping(2, 1) + Ping(3, 80), Ping(3, 90), "cpu_wait_percent: 70"},
       "the CPU of m3 is overloaded: a thread waits for a core 70% of the time"},
      {{Ping(2, 1) + Ping(3, 80), Ping(3, 90), ""},
       "the network of m3 is slow: a round trip takes 80 ms"},
      {{Ping(2, 1) + Ping(3, 80), Ping(3, 1), ""},
       "the network between m1 and m3 is slow: a round trip takes 80 ms"},
      {{Ping(2, 70) + Ping(3, 80), Ping(3, 90), ""},
       "the network between the members is slow: a round trip takes 70 ms"},
      {{"write_delay_us: 100000", "", ""},
       "m1 delays writes by 100 ms so that its watchers can keep up"},
  };
  for (const Case& each : cases) {
    const Verdict verdict = JudgeTimings(each.timings);
    std::string texts;
    for (const Finding& finding : verdict.findings) texts += finding.text;
    EXPECT_EQ(texts, each.finding);
    EXPECT_EQ(verdict.headline, "healthy, can lose 1 member") << each.finding;
  }
}

TEST(SlowFindingsTest, AMemberThatAppliesNothingIsAProblem) {
  EXPECT_EQ(JudgeTimings({"", "apply_stall_us: 7000000", ""}).headline,
            "degraded, can lose 1 member");
}

TEST(SlowFindingsTest, AMemberWithAHungDiskCountsAsLost) {
  EXPECT_EQ(JudgeTimings({"", "wal_pending_us: 30000000", ""}).headline,
            "degraded, cannot lose a member");
}

TEST(SlowFindingsTest, AHungFlushIsAProblem) {
  const Verdict verdict = JudgeTimings({"", "flush_stall_us: 7000000", ""});
  EXPECT_EQ(verdict.headline, "degraded, can lose 1 member");
  EXPECT_EQ(verdict.findings.at(0).kind, "disk-hung");
  EXPECT_EQ(verdict.findings.at(0).subject, "m2");
}

}  // namespace
}  // namespace stele::status
