#include "src/storage/state_machine/history.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <random>
#include <string>
#include <vector>

#include "gtest/gtest.h"
#include "src/storage/mvcc/state_machine.h"
#include "tests/storage/engine/mem_engine.h"

namespace stele::storage {
namespace {

using Log = std::vector<raft::Entry>;

// Appends the empty first entry of a new term.
void Elect(Log* log, std::uint64_t term) {
  log->push_back({.id = {raft::Index{log->size() + 1}, raft::Term{term}}, .data = {}});
}

void Write(Log* log, std::uint64_t request_id) {
  stelepb::Command command;
  command.set_request_id(request_id);
  command.mutable_put()->set_key("key");
  log->push_back({.id = {raft::Index{log->size() + 1}, log->back().id.term},
                  .data = raft::Payload(command.SerializeAsString())});
}

void Grow(Log* log, std::uint64_t steps, bool restarted, std::mt19937_64* random) {
  for (std::uint64_t step = 0; step < steps; ++step) {
    if (log->empty() || (restarted && step == 0) || (*random)() % 4 == 0) {
      Elect(log, (log->empty() ? 0 : log->back().id.term.value) + 1 + (*random)() % 2);
    } else {
      Write(log, (*random)());
    }
  }
}

// An older release, which records no terms, applied the entries in [gap_begin, gap_end).
stelepb::History HistoryOf(const Log& log, std::size_t gap_begin = 0, std::size_t gap_end = 0) {
  stelepb::History history;
  for (std::size_t i = 0; i < log.size(); ++i) {
    if (i < gap_begin || i >= gap_end) Advance(log[i], &history);
    history.set_index(log[i].id.index.value);
    history.set_term(log[i].id.term.value);
  }
  return history;
}

std::size_t CommonLength(const Log& one, const Log& other) {
  const auto same = [](const raft::Entry& a, const raft::Entry& b) {
    return a.id == b.id && a.data.view() == b.data.view();
  };
  return static_cast<std::size_t>(std::ranges::mismatch(one, other, same).in1 - one.begin());
}

bool HasAllWrites(const Log& whole, const Log& part) {
  return std::all_of(part.begin() + static_cast<std::ptrdiff_t>(CommonLength(whole, part)),
                     part.end(), [](const raft::Entry& entry) { return entry.data.empty(); });
}

// Two logs with a common past. The second continues from an older copy, after a restart.
struct Fork {
  explicit Fork(std::mt19937_64* random) {
    Grow(&original, (*random)() % 8, false, random);
    copy = original;
    Grow(&original, (*random)() % 8, false, random);
    Grow(&copy, (*random)() % 8, true, random);
    diverged = CommonLength(original, copy) < std::min(original.size(), copy.size());
  }

  Log original;
  Log copy;
  bool diverged = false;
};

TEST(HistoryTest, ComparisonsAreExactWhenAllTermsAreRecorded) {
  std::mt19937_64 random(1);
  int forks = 0;
  for (int round = 0; round < 50'000; ++round) {
    const Fork fork(&random);
    const stelepb::History original = HistoryOf(fork.original);
    const stelepb::History copy = HistoryOf(fork.copy);
    forks += fork.diverged ? 1 : 0;
    ASSERT_EQ(Diverged(original, copy), fork.diverged) << round;
    ASSERT_EQ(Diverged(copy, original), fork.diverged) << round;
    ASSERT_EQ(Holds(copy, original), !fork.diverged && HasAllWrites(fork.copy, fork.original))
        << round;
    ASSERT_EQ(Holds(original, copy), !fork.diverged && HasAllWrites(fork.original, fork.copy))
        << round;
  }
  EXPECT_GT(forks, 10'000);
}

TEST(HistoryTest, MissingTermsNeverLeadToAFalseClaim) {
  std::mt19937_64 random(2);
  int proofs = 0;
  for (int round = 0; round < 50'000; ++round) {
    const Fork fork(&random);
    const stelepb::History original = HistoryOf(fork.original, random() % 16, random() % 16);
    const stelepb::History copy = HistoryOf(fork.copy, random() % 16, random() % 16);
    ASSERT_TRUE(fork.diverged || !Diverged(original, copy)) << round;
    ASSERT_TRUE(HasAllWrites(fork.copy, fork.original) || !Holds(copy, original)) << round;
    ASSERT_TRUE(HasAllWrites(fork.original, fork.copy) || !Holds(original, copy)) << round;
    proofs += Holds(original, copy) ? 1 : 0;
  }
  EXPECT_GT(proofs, 1000);
}

TEST(HistoryTest, DifferentIdsHaveDivergedWhateverTheirLogs) {
  stelepb::History one;
  stelepb::History other;
  one.set_id(1);
  EXPECT_FALSE(Diverged(one, other));
  other.set_id(2);
  EXPECT_TRUE(Diverged(one, other));
  EXPECT_FALSE(Holds(one, other));
}

TEST(HistoryTest, ATermThatIsForgottenProvesNothing) {
  Log log;
  Elect(&log, 1);
  Write(&log, 1);
  const stelepb::History early = HistoryOf(log);
  for (std::uint64_t term = 2; term <= kHistoryTermsMax; ++term) Elect(&log, term);
  EXPECT_TRUE(Holds(HistoryOf(log), early));
  Elect(&log, kHistoryTermsMax + 1);
  EXPECT_EQ(HistoryOf(log).terms_size(), kHistoryTermsMax);
  EXPECT_FALSE(Holds(HistoryOf(log), early));
  EXPECT_FALSE(Diverged(HistoryOf(log), early));
}

TEST(HistoryTest, TheStoreKeepsItAcrossRestarts) {
  std::mt19937_64 random(3);
  Log log;
  Grow(&log, 40, false, &random);
  MemEngine engine;
  stelepb::History stored;
  for (const raft::Entry& entry : log) {
    const auto machine = StateMachine::Open(&engine, {});
    ASSERT_TRUE(machine.ok()) << machine.status();
    ApplyOutput output;
    ASSERT_TRUE((*machine)->Apply({entry}, &output).ok());
    stored = (*machine)->View()->history();
    EXPECT_EQ(stored.revision(), output.current_revision);
  }
  stored.clear_revision();
  EXPECT_EQ(stored.SerializeAsString(), HistoryOf(log).SerializeAsString());
}

}  // namespace
}  // namespace stele::storage
