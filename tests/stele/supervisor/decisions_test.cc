#include "src/stele/supervisor/decisions.h"

#include <gtest/gtest.h>

#include <array>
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

constexpr std::array kWrappers = {Role::kLock, Role::kElect, Role::kExec, Role::kRegister};

// A record is removed before its program gets a signal.
Orders StepPastRecord(Started& run, Role role, int signal) {
  const Orders first = run.Step(signal);
  if (role != Role::kRegister || !first.is_stopping) return first;
  run.facts.claim = {};
  return run.Step();
}

TEST(DecisionsTest, AllWrappersPassTheSameSignalsToTheProgram) {
  struct Row {
    int signal;
    bool is_from_terminal;
    int to_program;
    bool stops;
  };
  for (const Role role : kWrappers) {
    for (const Row& row : {Row{SIGTERM, false, SIGTERM, true},
                           {SIGINT, false, SIGTERM, true},
                           {SIGINT, true, 0, false},
                           {SIGHUP, false, SIGHUP, false},
                           {SIGQUIT, false, SIGQUIT, false},
                           {SIGQUIT, true, 0, false}}) {
      SCOPED_TRACE(testing::Message() << static_cast<int>(role) << " " << row.signal);
      Started run({.role = role});
      run.facts.is_from_terminal = row.is_from_terminal;
      const Orders orders = StepPastRecord(run, role, row.signal);
      EXPECT_EQ(orders.program_signal, row.to_program);
      EXPECT_EQ(orders.tree_signal, 0);
      EXPECT_EQ(orders.is_stopping, row.stops);
      run.facts.now = kDefaultStopTimeout;
      EXPECT_EQ(run.Step().tree_signal, row.stops ? SIGKILL : 0);
    }
  }
}

TEST(DecisionsTest, CtrlCEndsAClaimWithoutAProgramAndEtcdctlIgnoresSigint) {
  Started idle({.role = Role::kLock});
  idle.facts.tree.state = TreeState::kIdle;
  idle.facts.is_from_terminal = true;
  EXPECT_TRUE(idle.Step(SIGINT).is_stopping);
  EXPECT_FALSE(Started({.role = Role::kEtcdctlLock}).Step(SIGINT).is_stopping);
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

TEST(DecisionsTest, AClaimCoversTheLeftoversOfASuccessUntilTheyEnd) {
  for (const Role role : kWrappers) {
    for (const int signal : {0, SIGUSR1, SIGHUP, SIGINT, SIGQUIT, SIGTERM}) {
      SCOPED_TRACE(testing::Message() << static_cast<int>(role) << " " << signal);
      Started run({.role = role});
      run.Step(signal);
      run.facts.tree = {.state = TreeState::kLeftovers, .has_succeeded = true};
      EXPECT_FALSE(run.Step().spares_leftovers);
      run.facts.now = absl::Hours(1);
      const bool waits = signal == 0 || signal == SIGUSR1;
      EXPECT_EQ(run.Step().is_stopping, !waits);
      if (!waits) continue;
      EXPECT_FALSE(run.Step(SIGHUP).is_stopping);
      EXPECT_EQ(run.Step().wants_claim, role != Role::kExec);
      EXPECT_EQ(StepPastRecord(run, role, SIGTERM).tree_signal, SIGTERM);
    }
  }
}

TEST(DecisionsTest, EtcdctlSparesLeftoversUnlessItWasAskedToStop) {
  for (const int signal : {0, SIGUSR1, SIGHUP, SIGINT, SIGQUIT, SIGTERM}) {
    Started run({.role = Role::kEtcdctlLock});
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
