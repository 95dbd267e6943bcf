#include "src/stele/service/instance_state.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "absl/strings/str_cat.h"
#include "src/client/service_json.h"
#include "src/stele/service/service_text.h"
#include "src/stele/service/timeline.h"

namespace stele::service {
namespace {

using client::ServiceHealth;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;

constexpr char kRecord[] = "/skydns/internal/fleet/web/a";
constexpr char kReport[] = "/stele/health/skydns/internal/fleet/web/a";
constexpr char kDrain[] = "/stele/health/skydns/internal/fleet/web/a@drain";
constexpr int64_t kLease = 7;

client::ServiceInstance Instance() {
  return {.service = "web", .host = "10.0.0.7", .port = 80, .tags = {"canary"}};
}

Entry Record(int64_t lease = kLease) {
  return {kRecord, client::RecordJson(Instance()), 1, 1, lease};
}

Entry Report(ServiceHealth health, const std::string& reason = "", bool is_drained = false) {
  return {kReport,
          client::ReportJson(Instance(), {health, reason, absl::UnixEpoch(), "web-1", is_drained}),
          1, 1, kLease};
}

Entry DrainOf(const Drain& drain) { return {kDrain, EncodeDrain(drain)}; }

class InstanceStateTest : public ::testing::Test {
 protected:
  void Given(const std::vector<Entry>& entries) {
    keys_ = {std::string(kDefaultDomain)};
    for (const Entry& entry : entries) keys_.Set(entry);
  }

  void Ended(const Entry& entry, End::Cause cause, int64_t revision = 9) {
    keys_.NoteEnd(entry.key,
                  {cause, {absl::UnixEpoch(), "ann"}, revision, entry.value.value_or("")});
  }

  // The state and the reason, and a `!` if the service is down.
  std::string Judged() {
    const std::vector<InstanceStatus> instances = JudgeInstances(keys_, problems_);
    if (instances.empty()) return "none";
    return absl::StrCat(Summarize(instances).at("web").is_down ? "!" : "",
                        NameOf(instances[0].state), ": ", instances[0].reason);
  }

  bool FollowsDrains() { return JudgeInstances(keys_, problems_).at(0).follows_drains; }

  ServiceKeys keys_;
  Strings problems_;
};

TEST_F(InstanceStateTest, AnInstanceIsReadyExactlyIfItHasARecord) {
  Given({Record(), Report(ServiceHealth::kReady, "its check passes")});
  EXPECT_EQ(Judged(), "ready: its check passes");
  Given({Record(), Report(ServiceHealth::kFailing, "of a successor")});
  EXPECT_EQ(Judged(), "ready: it is registered");
  Given({Record(), DrainOf({})});
  EXPECT_EQ(Judged(), "ready: it was drained, but its record has been written again");
  Given({Report(ServiceHealth::kReady)});
  EXPECT_EQ(Judged(), "!starting: it is healthy, and about to write its record");
}

TEST_F(InstanceStateTest, AReportSaysWhyThereIsNoRecord) {
  Given({Report(ServiceHealth::kStarting)});
  EXPECT_EQ(Judged(), "!starting: it has not been ready yet");
  Given({Report(ServiceHealth::kFailing, "no\x1b[2J\n\"disk\"")});
  EXPECT_EQ(Judged(), R"(!failing: no\x1b[2J\x0a"disk")");
  Given({Report(ServiceHealth::kFailing, "\xff")});
  EXPECT_EQ(Judged(), R"(!failing: \xff)");
  Given({Report(ServiceHealth::kStopping)});
  EXPECT_EQ(Judged(), "stopped: its program is stopping");
}

TEST_F(InstanceStateTest, TheReportOfRelease060IsRead) {
  Given({{kReport, R"({"health":"unhealthy","host":"10.0.0.7","port":80,"reason":"no"})"}});
  EXPECT_EQ(Judged(), "!failing: no");
  EXPECT_FALSE(FollowsDrains());
}

TEST_F(InstanceStateTest, OnlyAnEndThatNobodyWantedMakesAServiceDown) {
  using enum End::Cause;
  Given({});
  Ended(Record(), kDeleted, 3);
  EXPECT_EQ(Judged(), "stopped: it was deleted by ann");
  Ended(Report(ServiceHealth::kStopping), kRevoked, 4);
  EXPECT_EQ(Judged(), "stopped: its program was stopped");
  Ended(Report(ServiceHealth::kStopping, "exit status 3"), kRevoked, 5);
  EXPECT_EQ(Judged(), "!stopped: exit status 3");
  Ended(Record(), kExpired, 6);
  EXPECT_THAT(Judged(), HasSubstr("!expired: its lease has expired"));
  Ended(Record(), kRevoked, 2);
  EXPECT_THAT(Judged(), HasSubstr("!expired"));
}

TEST_F(InstanceStateTest, ADeadServiceStaysDownWithoutItsHistory) {
  const Entry expected = {absl::StrCat(kReport, "@expected"),
                          Report(ServiceHealth::kStarting).value};
  Given({expected});
  EXPECT_THAT(Judged(), HasSubstr("!expired: its program does not run; if it is retired, run"));
  EXPECT_TRUE(FollowsDrains());
  Given({});
  Ended(Record(), End::Cause::kExpired, 3);
  Ended(expected, End::Cause::kDeleted, 4);
  EXPECT_EQ(Judged(), "stopped: it was deleted by ann");
  Given({expected, Record()});
  EXPECT_EQ(JudgeInstances(keys_, problems_).size(), 1U);
  EXPECT_THAT(problems_, IsEmpty());
}

TEST_F(InstanceStateTest, ADrainShowsItsNoteAndWhatElseIsWrong) {
  Given({Report(ServiceHealth::kReady), DrainOf({.note = "leak"})});
  EXPECT_EQ(Judged(), "!drained: it was drained: leak");
  Given({Report(ServiceHealth::kFailing, "no disk"), {kDrain, "by hand"}});
  EXPECT_EQ(Judged(), "!drained: it was drained: by hand; no disk");
  Given({DrainOf({})});
  EXPECT_EQ(Judged(), "drained: it was drained; its program does not run");
  Given({Report(ServiceHealth::kReady, "", true), {"/stele/health/hosts/web-1", "kernel"}});
  EXPECT_EQ(Judged(), "!drained: the host web-1 was drained: kernel");
}

TEST_F(InstanceStateTest, TheOwnerOfARecordIsKnownByItsLease) {
  Given({Record(), Report(ServiceHealth::kReady)});
  EXPECT_TRUE(FollowsDrains());
  Given({Record(kLease + 1), Report(ServiceHealth::kReady)});
  EXPECT_FALSE(FollowsDrains());
  Given({Record(0)});
  EXPECT_FALSE(FollowsDrains());
}

TEST_F(InstanceStateTest, MalformedKeysAreReportedAndHarmNoOthers) {
  Given({{kRecord, "{"},
         {kReport, "[]"},
         {"/skydns/internal/fleet/", "{}"},
         {"/stele/health/skydns/internal/fleet/@drain", ""},
         {"/skydns/internal/fleet/db/a", ServiceValue("10.0.0.9", 1)}});
  const std::vector<InstanceStatus> instances = JudgeInstances(keys_, problems_);
  ASSERT_EQ(instances.size(), 1U);
  EXPECT_EQ(instances[0].record.service(), "db");
  EXPECT_EQ(problems_.size(), 3U);
}

TEST_F(InstanceStateTest, AnEmptySelectionIsExplained) {
  Given({Report(ServiceHealth::kFailing)});
  const std::vector<InstanceStatus> all = JudgeInstances(keys_, problems_);
  EXPECT_EQ(Select(all, {"web", "canary"}).size(), 1U);
  EXPECT_THAT(Select(all, {"web"}, {"canary", "eu"}), IsEmpty());
  EXPECT_THAT(WhyNoneIsReady(all, {"web"}, {}), HasSubstr("(1 failing)"));
  EXPECT_THAT(WhyNoneIsReady(all, {"wbe"}, {}), HasSubstr("did you mean web?"));
  EXPECT_THAT(WhyNoneIsReady(all, {"web"}, {"canry"}), HasSubstr("did you mean canary?"));
  EXPECT_THAT(WhyNoneIsReady(all, {"web", "canry"}, {}), HasSubstr("did you mean canary?"));
}

TEST_F(InstanceStateTest, TheTimelineHasEachChangeOfStateOnce) {
  RecentChanges recent;
  std::map<std::string, Entry> stored;
  int64_t revision = 0;
  const auto commit = [&](const std::vector<Entry>& writes, const std::string& user = "") {
    ++revision;
    for (const Entry& write : writes) {
      stelepb::Change& change = *recent.changes.emplace(recent.changes.begin());
      change.set_type(write.value ? stelepb::Change::UPDATE : stelepb::Change::DELETE);
      change.set_time_ms(revision);
      change.set_user(user);
      change.set_cause(stelepb::Change::LEASE_EXPIRED);
      change.mutable_kv()->set_key(write.key);
      change.mutable_kv()->set_mod_revision(revision);
      if (const auto& before = stored[write.key].value) {
        change.mutable_prev_kv()->set_value(*before);
        change.mutable_prev_kv()->set_lease(kLease);
      }
      stored[write.key] = write;
    }
  };
  commit({Report(ServiceHealth::kStarting)});
  commit({Record(), Report(ServiceHealth::kReady)});
  commit({DrainOf({}), {kRecord, std::nullopt}}, "ann");
  commit({Report(ServiceHealth::kReady, "", true)});
  commit({{kDrain, std::nullopt}}, "bob");
  commit({Record(), Report(ServiceHealth::kReady)});
  commit({{kRecord, std::nullopt}, {kReport, std::nullopt}});
  Given({});
  const auto steps = [&] {
    Strings words;
    for (const StateChange& change : TimelineOf(keys_, recent)) {
      words.push_back(NameOf(change.status.state) + change.stamp.user);
    }
    return words;
  };
  EXPECT_THAT(steps(),
              ElementsAre("expired", "ready", "startingbob", "drainedann", "ready", "starting"));
  recent.complete_from = 6;
  EXPECT_THAT(steps(), ElementsAre("expired", "ready"));
}

}  // namespace
}  // namespace stele::service
