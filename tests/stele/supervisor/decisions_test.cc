#include "src/stele/supervisor/decisions.h"

#include <gtest/gtest.h>

#include <csignal>

namespace stele::supervisor {
namespace {

// A supervisor whose program has just started.
struct Started {
  explicit Started(const Policy& policy) : decisions(policy) {
    EXPECT_TRUE(decisions.Step(facts).starts);
    facts.tree.state = TreeState::kRunning;
  }
  Orders Step(int signal = 0) {
    facts.signal = signal;
    return decisions.Step(facts);
  }

  Decisions decisions;
  Facts facts = {absl::ZeroDuration(), {ClaimState::kHeld, absl::Seconds(10), absl::Seconds(10)}};
};

TEST(DecisionsTest, WhoGetsASignal) {
  struct Row {
    Role role;
    int signal;
    bool is_from_terminal;
    int to_program;
    int to_tree;
    bool stops;
  };
  for (const Row& row : {Row{Role::kLock, SIGTERM, false, SIGTERM, 0, true},
                         {Role::kLock, SIGINT, false, 0, 0, false},
                         {Role::kLock, SIGHUP, false, SIGHUP, 0, false},
                         {Role::kElect, SIGINT, false, 0, SIGTERM, true},
                         {Role::kElect, SIGINT, true, 0, 0, true},
                         {Role::kExec, SIGINT, false, 0, SIGINT, true},
                         {Role::kExec, SIGINT, true, 0, 0, false},
                         {Role::kExec, SIGQUIT, false, SIGQUIT, 0, false},
                         {Role::kExec, SIGQUIT, true, 0, 0, false},
                         {Role::kRegister, SIGTERM, false, 0, 0, true}}) {
    SCOPED_TRACE(testing::Message() << static_cast<int>(row.role) << " " << row.signal);
    Started run({.role = row.role});
    run.facts.is_from_terminal = row.is_from_terminal;
    const Orders orders = run.Step(row.signal);
    EXPECT_EQ(orders.program_signal, row.to_program);
    EXPECT_EQ(orders.tree_signal, row.to_tree);
    EXPECT_EQ(orders.is_stopping, row.stops);
  }
}

TEST(DecisionsTest, ARecordGoesBeforeTheProgramAndALockAfterTheTree) {
  Started service({.role = Role::kRegister});
  EXPECT_FALSE(service.Step(SIGTERM).wants_claim);
  service.facts.claim = {};
  EXPECT_EQ(service.Step().program_signal, SIGTERM);

  Started lock({.role = Role::kLock});
  lock.Step(SIGTERM);
  lock.facts.tree.state = TreeState::kLeftovers;
  EXPECT_EQ(lock.Step().tree_signal, SIGTERM);
  lock.facts.now = kDefaultStopTimeout;
  EXPECT_EQ(lock.Step().tree_signal, SIGKILL);
  EXPECT_TRUE(lock.Step().wants_claim);
  lock.facts.tree.state = TreeState::kGone;
  EXPECT_FALSE(lock.Step().wants_claim);
}

TEST(DecisionsTest, LeftoversStayOnlyAfterASuccessWithoutARequestToStop) {
  for (const int signal : {0, SIGUSR1, SIGHUP, SIGINT, SIGQUIT, SIGTERM}) {
    Started run({.role = Role::kLock});
    run.Step(signal);
    run.facts.tree = {.state = TreeState::kLeftovers, .has_succeeded = true};
    EXPECT_EQ(run.Step().spares_leftovers, signal == 0 || signal == SIGUSR1) << signal;
  }
}

TEST(DecisionsTest, AHolderWaitsForLeftoversUntilATimeOrASignal) {
  for (const int signal : {0, SIGTERM}) {
    Started run({.role = Role::kLock});
    run.facts.tree.state = TreeState::kLeftovers;
    run.Step();
    const Orders waiting = run.Step();
    EXPECT_TRUE(waiting.wants_claim);
    EXPECT_EQ(waiting.tree_signal, 0);
    EXPECT_EQ(waiting.deadline.kill_at, 9000);
    if (signal == 0) run.facts.now = absl::Seconds(5);
    EXPECT_EQ(run.Step(signal).tree_signal, SIGTERM);
  }
}

TEST(DecisionsTest, TheGracePeriodIsInsideTheTtl) {
  using stele::fence::Deadline;
  Started run({.role = Role::kLock});
  EXPECT_EQ(run.Step().deadline, (Deadline{7000, 9000}));
  run.facts.claim.state = ClaimState::kLost;
  EXPECT_EQ(run.Step().deadline, (Deadline{0, 1000}));
  EXPECT_EQ(DeadlineOf({.grace = absl::Seconds(5)}, run.facts.claim), (Deadline{4000, 9000}));
  EXPECT_EQ(DeadlineOf({}, {}), Deadline());
}

}  // namespace
}  // namespace stele::supervisor
