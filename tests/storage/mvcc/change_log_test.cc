// History and RevisionAt, against a list of every change that was ever made.
#include <gtest/gtest.h>

#include <algorithm>
#include <memory>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "proto/stele.pb.h"
#include "src/storage/mvcc/key_interval.h"
#include "src/storage/mvcc/meta_keys.h"
#include "src/storage/mvcc/state_machine.h"
#include "tests/storage/mvcc/random_commands.h"
#include "tests/storage/mvcc/test_engines.h"

namespace stele::storage {
namespace {

using Found = stelepb::RevisionAtResponse;

constexpr std::int64_t kMinuteMs = 60'000;
constexpr std::int64_t kStartMs = 1'800'000'000'000;

class ChangeLogTest : public ::testing::TestWithParam<EngineKind> {
 protected:
  ChangeLogTest() { Open(); }

  void Open() {
    StateMachineOptions options;
    options.compaction_batch = 5;
    store_ = StateMachine::Open(&engine_->engine(), options).value();
  }

  ApplyOutput Apply(const stelepb::Command& command) {
    log_.push_back({{raft::Index{log_.size() + 1}, raft::Term{2}},
                    raft::EntryType::kNormal,
                    command.SerializeAsString()});
    ApplyOutput output;
    EXPECT_TRUE(store_->Apply({log_.back()}, &output).ok());
    return output;
  }

  void Put(const std::string& key, std::int64_t time_ms) {
    stelepb::Command command;
    command.mutable_put()->set_key(key);
    command.set_time_ms(time_ms);
    Apply(command);
  }

  void Compact(std::int64_t revision) {
    stelepb::Command command;
    command.mutable_compact()->set_revision(revision);
    Apply(command);
  }

  void CrashAndReplay(std::uint64_t seed) {
    store_.reset();
    engine_->CrashAnywhere(seed);
    Open();
    for (std::size_t i = store_->applied_index().value; i < log_.size(); ++i) {
      ApplyOutput output;
      ASSERT_TRUE(store_->Apply({log_[i]}, &output).ok());
    }
  }

  // All pages.
  std::vector<std::string> History(stelepb::HistoryRequest request) const {
    std::vector<std::string> changes;
    do {
      stelepb::HistoryResponse page;
      EXPECT_EQ(store_->View()->ReadChangeLog(request, &page), absl::OkStatus());
      for (const stelepb::Change& change : page.changes()) {
        changes.push_back(change.ShortDebugString());
      }
      request.set_page(page.next_page());
    } while (!request.page().empty());
    return changes;
  }

  Found At(std::int64_t time_ms) const {
    Found found;
    EXPECT_EQ(store_->View()->RevisionAt(time_ms, &found), absl::OkStatus());
    return found;
  }

  int StoreFormat() const {
    return engine_->engine().Snapshot()->Get(Family::kMeta, kStateKey).value()->front();
  }

  const std::unique_ptr<TestEngine> engine_ = MakeTestEngine(GetParam());
  std::unique_ptr<StateMachine> store_;
  std::vector<raft::Entry> log_;
};

// Keeps every change, and answers by looking at all of them.
class AllChanges {
 public:
  void Record(const stelepb::Command& command, const ApplyOutput& output) {
    if (output.events.empty()) return;
    if (command.time_ms() != 0) newest_ms_ = std::max(newest_ms_, command.time_ms());
    for (const Event& event : output.events.front().events) {
      stelepb::Change change;
      const stelepb::Change* const previous = LastOf(event.kv->key(), INT64_MAX);
      const bool existed = previous != nullptr && previous->type() != stelepb::Change::DELETE;
      if (existed) *change.mutable_prev_kv() = previous->kv();
      change.set_type(event.type == mvccpb::Event::DELETE ? stelepb::Change::DELETE
                      : existed                           ? stelepb::Change::UPDATE
                                                          : stelepb::Change::CREATE);
      *change.mutable_kv() = *event.kv;
      change.set_value_size(std::ssize(event.kv->value()));
      if (command.time_ms() != 0) Stamp(command, &change);
      changes_.push_back(change);
    }
  }

  std::vector<std::string> History(const stelepb::HistoryRequest& request,
                                   std::int64_t compacted) const {
    std::vector<std::string> listed;
    for (std::size_t left = changes_.size(); left > 0; --left) {
      const auto* each = &changes_[left - 1];
      const std::int64_t revision = each->kv().mod_revision();
      const bool survives = revision >= compacted || (each->type() != stelepb::Change::DELETE &&
                                                      LastOf(each->kv().key(), compacted) == each);
      if (!survives ||
          !KeyInterval(request.key(), request.range_end()).Contains(each->kv().key()) ||
          (request.max_revision() != 0 && revision > request.max_revision())) {
        continue;
      }
      if (revision < request.min_revision()) break;
      if (each->time_ms() != 0 && each->time_ms() < request.since_ms()) break;
      stelepb::Change change = *each;
      if (!request.with_values() || revision <= compacted) change.clear_prev_kv();
      if (!request.with_values()) change.mutable_kv()->clear_value();
      listed.push_back(change.ShortDebugString());
    }
    return listed;
  }

  // The revision at a time that is not before the first recorded one.
  std::int64_t At(std::int64_t time_ms) const {
    std::int64_t revision = 0;
    for (const stelepb::Change& change : changes_) {
      if (change.time_ms() != 0 && change.time_ms() <= time_ms) {
        revision = change.kv().mod_revision();
      }
    }
    return revision;
  }

 private:
  void Stamp(const stelepb::Command& command, stelepb::Change* change) const {
    change->set_time_ms(newest_ms_);
    change->set_user(command.caller().user());
    if (!command.has_lease_revoke()) return;
    change->set_cause(command.lease_revoke().expired_in_term() == 0
                          ? stelepb::Change::LEASE_REVOKED
                          : stelepb::Change::LEASE_EXPIRED);
  }

  const stelepb::Change* LastOf(const std::string& key, std::int64_t revision) const {
    const auto last = std::find_if(changes_.rbegin(), changes_.rend(), [&](const auto& change) {
      return change.kv().key() == key && change.kv().mod_revision() <= revision;
    });
    return last == changes_.rend() ? nullptr : &*last;
  }

  std::vector<stelepb::Change> changes_;
  std::int64_t newest_ms_ = 0;
};

TEST_P(ChangeLogTest, AMessageIsStoredAFewTimesAndListedWithEveryChange) {
  const auto commit = [this](int count, std::uint32_t rule) {
    stelepb::Command command;
    etcdserverpb::TxnRequest* const txn = command.mutable_txn();
    for (int i = 0; i < count; ++i) {
      txn->add_success()->mutable_request_put()->set_key(absl::StrCat("k", i));
    }
    command.set_time_ms(kStartMs);
    command.set_message("why");
    command.set_apply_rule(rule);
    Apply(command);
    return (**engine_->engine().Snapshot()->Get(Family::kMeta, kStateKey))[0];
  };
  const auto messages = [this] {
    stelepb::HistoryRequest request;
    request.set_key("k");
    request.set_range_end("l");
    return std::ranges::count_if(History(request), [](const std::string& change) {
      return change.ends_with("message: \"why\"");
    });
  };
  EXPECT_EQ(commit(1, 3), 3);
  EXPECT_EQ(commit(0, 4), 3);
  EXPECT_EQ(messages(), 0);
  EXPECT_EQ(commit(200, 4), 4);
  CrashAndReplay(1);
  Compact(3);
  EXPECT_EQ(messages(), 200);
  Put("k0", kStartMs);
  Compact(4);
  EXPECT_EQ(messages(), 63);
}

TEST_P(ChangeLogTest, AgreesWithAListOfAllChanges) {
  constexpr int kEntries = 1500;
  constexpr int kEntriesOfOlderRelease = 100;
  RandomCommands random(7);
  AllChanges all;
  std::size_t compared = 0;
  int found_times = 0;
  const auto near = [&random](std::int64_t newest, std::uint64_t span) {
    return std::max<std::int64_t>(0, newest - static_cast<std::int64_t>(random.Below(span)));
  };
  for (int i = 0; i < kEntries; ++i) {
    std::int64_t compacted = store_->View()->compact_revision();
    const std::int64_t current = store_->View()->current_revision();
    const std::int64_t now_ms = kStartMs + std::int64_t{100} * i;
    stelepb::Command command = random.Next(2, compacted, current);
    if (i >= kEntriesOfOlderRelease) command.set_time_ms(near(now_ms, 500));  // clocks differ
    if (random.OneIn(2)) command.mutable_caller()->set_user(absl::StrCat("user", random.Below(3)));
    all.Record(command, Apply(command));
    if (random.OneIn(3)) {
      ASSERT_TRUE(store_->CompactStep().ok());
    }
    if (random.OneIn(100)) {
      ASSERT_TRUE(engine_->engine().Flush().ok());
    }
    if (random.OneIn(200)) CrashAndReplay(random.Below(1000));
    compacted = store_->View()->compact_revision();

    stelepb::HistoryRequest request;
    random.Interval(request.mutable_key(), request.mutable_range_end());
    if (request.key().empty()) continue;
    request.set_limit(1 + static_cast<std::int64_t>(random.Below(10)));
    request.set_with_values(random.OneIn(2));
    if (random.OneIn(4)) request.set_min_revision(near(current, 30));
    if (random.OneIn(4)) request.set_max_revision(near(current, 30));
    if (random.OneIn(4)) request.set_since_ms(near(now_ms, 5000));
    const std::vector<std::string> expected = all.History(request, compacted);
    ASSERT_EQ(History(request), expected) << "entry " << i << ": " << request.ShortDebugString();
    compared += expected.size();

    const std::int64_t time_ms = near(now_ms, 3000);
    if (const std::int64_t revision = all.At(time_ms); revision != 0) {
      ASSERT_EQ(At(time_ms).outcome(), revision < compacted ? Found::COMPACTED : Found::FOUND) << i;
      ASSERT_EQ(At(time_ms).revision(), std::max(revision, compacted)) << i;
      found_times += revision < compacted ? 0 : 1;
    }
  }
  EXPECT_GT(compared, 1000U);
  EXPECT_GT(found_times, 100);
}

TEST_P(ChangeLogTest, ListsARangeWithTooManyKeysToSearchByKey) {
  constexpr int kKeys = 21'000;
  stelepb::Command command;
  command.set_time_ms(kStartMs);
  for (int i = 0; i < kKeys; ++i) {
    command.mutable_txn()->add_success()->mutable_request_put()->set_key(absl::StrCat("a/", i));
  }
  Apply(command);
  Put("b", kStartMs + 1);
  Put("a/7", kStartMs + 2);
  stelepb::HistoryRequest request;
  request.set_key("a/");
  request.set_range_end("a0");
  request.set_limit(1000);
  const std::vector<std::string> changes = History(request);
  ASSERT_EQ(changes.size(), kKeys + 1U);
  EXPECT_TRUE(changes[0].starts_with("type: UPDATE kv { key: \"a/7\"")) << changes[0];
  EXPECT_TRUE(changes[1].starts_with("kv { key: \"a/20999\"")) << changes[1];
  request.set_since_ms(kStartMs + 1);
  EXPECT_EQ(History(request).size(), 1U);
}

TEST_P(ChangeLogTest, KeepsTheOldFormatUntilAChangeHasATime) {
  Put("a", 0);
  EXPECT_EQ(StoreFormat(), 2);
  EXPECT_EQ(At(kStartMs).outcome(), Found::UNKNOWN);
  Put("a", kStartMs);
  EXPECT_EQ(StoreFormat(), 3);
  EXPECT_EQ(At(kStartMs).revision(), 3);
  EXPECT_EQ(At(kStartMs - 1).ShortDebugString(),
            absl::StrCat("outcome: UNKNOWN revision: 3 time_ms: ", kStartMs));
}

TEST_P(ChangeLogTest, ATimeBeforeTheFirstChangeIsTheEmptyStore) {
  EXPECT_EQ(At(kStartMs).ShortDebugString(), "revision: 1");
  Put("a", kStartMs);
  EXPECT_EQ(At(kStartMs - 1).ShortDebugString(), "revision: 1");
}

TEST_P(ChangeLogTest, AClockFarAheadDoesNotDateLaterChanges) {
  Put("a", kStartMs);
  Put("a", kStartMs + 1'000'000 * kMinuteMs);  // revision 3
  Put("a", kStartMs + kMinuteMs);
  stelepb::HistoryRequest request;
  request.set_key("a");
  EXPECT_EQ(History(request).front().find("time_ms"), std::string::npos);
  Compact(4);
  Put("a", kStartMs + 2 * kMinuteMs);
  EXPECT_EQ(At(kStartMs + 3 * kMinuteMs).ShortDebugString(),
            absl::StrCat("revision: 5 time_ms: ", kStartMs + 2 * kMinuteMs));
}

TEST_P(ChangeLogTest, DoesNotGuessBesideARevisionWithoutATime) {
  for (const std::int64_t minute : {1, 2, 0, 4, 5, 6}) {
    Put("a", minute == 0 ? 0 : kStartMs + minute * kMinuteMs);
  }
  EXPECT_EQ(At(kStartMs + kMinuteMs).revision(), 2);
  EXPECT_EQ(At(kStartMs + 3 * kMinuteMs).outcome(), Found::UNKNOWN);
  EXPECT_EQ(At(kStartMs + 5 * kMinuteMs).revision(), 6);
}

TEST_P(ChangeLogTest, RefusesAPageThatItDidNotMake) {
  stelepb::HistoryRequest request;
  request.set_key("a");
  request.set_page("nonsense");
  stelepb::HistoryResponse response;
  EXPECT_TRUE(absl::IsInvalidArgument(store_->View()->ReadChangeLog(request, &response)));
}

INSTANTIATE_TEST_SUITE_P(Engines, ChangeLogTest,
                         ::testing::Values(EngineKind::kMem, EngineKind::kRocks));

}  // namespace
}  // namespace stele::storage
