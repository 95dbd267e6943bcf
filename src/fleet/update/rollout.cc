#include "src/fleet/update/rollout.h"

#include <algorithm>

#include "absl/strings/str_cat.h"

namespace stele::fleet::update {
namespace {

void Enter(Turn& turn, Turn::State state, absl::Time now) {
  turn.state = state;
  turn.overdue = false;
  turn.since = now;
}

// A condition that halts the rollout if it lasts for the timeout; empty if there is none. The other
// steps are timed by the host, except the wait for the lock, which a maintenance window can extend.
std::string ConcernAbout(const Rollout& rollout, const Turn& turn, const Sighting& host) {
  const bool has_begun = host.report && host.report->ticket == rollout.Ticket();
  if (has_begun &&
      (host.report->step == Step::kRebooting || host.report->step == Step::kChecking)) {
    return "has not returned from its reboot";
  }
  if (!host.is_up) return "is down";
  if (turn.state == Turn::State::kUpdating) return has_begun ? "" : "has not begun its update";
  if (!host.report || host.report->version != rollout.order.version) {
    return "no longer runs the new version";
  }
  return host.report->health.empty() ? "" : "is unhealthy (" + host.report->health + ")";
}

// Returns why the turn has failed, or an empty string.
std::string AdvanceTurn(const Rollout& rollout, Turn& turn, const Sighting& host, absl::Time now) {
  if (turn.state == Turn::State::kUpdating && host.report &&
      host.report->ticket == rollout.Ticket()) {
    if (!host.report->cause.empty()) return absl::StrCat(turn.host, ": ", host.report->cause);
    if (host.report->step == Step::kCancelled) return turn.host + " cancelled its update";
    if (host.report->step == Step::kDone) {
      Enter(turn, turn.canary ? Turn::State::kSoaking : Turn::State::kDone, now);
      if (!turn.canary) return "";
    }
  }
  const std::string concern = ConcernAbout(rollout, turn, host);
  if (turn.overdue == concern.empty()) {
    turn.overdue = !concern.empty();
    turn.since = now;
  }
  if (turn.overdue && now >= turn.since + rollout.order.timeout) {
    return absl::StrCat(turn.host, " ", concern, " after ",
                        absl::FormatDuration(rollout.order.timeout));
  }
  if (!turn.overdue && turn.state == Turn::State::kSoaking && now >= turn.since + rollout.soak) {
    Enter(turn, Turn::State::kDone, now);
  }
  return "";
}

void BeginTurns(Rollout& rollout, absl::Time now) {
  const bool canaries_only = std::ranges::any_of(rollout.turns, [](const Turn& turn) {
    return turn.canary && turn.state != Turn::State::kDone;
  });
  int64_t unavailable = std::ranges::count_if(rollout.turns, [](const Turn& turn) {
    return turn.state == Turn::State::kUpdating || turn.overdue;
  });
  for (Turn& turn : rollout.turns) {
    if (unavailable >= rollout.max_unavailable) return;
    if (turn.state != Turn::State::kWaiting || (canaries_only && !turn.canary)) continue;
    Enter(turn, Turn::State::kUpdating, now);
    ++unavailable;
  }
}

}  // namespace

std::vector<Turn> PlanTurns(const Sightings& hosts, const std::string& version, int64_t canaries) {
  std::vector<Turn> turns;
  for (const auto& [name, host] : hosts) {
    if (!host.is_up || !host.report) continue;
    Turn& turn = turns.emplace_back(Turn{name});
    if (host.report->version == version && IsAtRest(host.report->step)) {
      turn.state = Turn::State::kDone;
    } else {
      turn.canary = canaries-- > 0;
    }
  }
  return turns;
}

Rollout Advance(Rollout rollout, const Sightings& hosts, absl::Time now) {
  if (!rollout.IsActive()) return rollout;
  for (Turn& turn : rollout.turns) {
    if (!turn.IsUnderWay()) continue;
    const auto found = hosts.find(turn.host);
    const std::string failure =
        AdvanceTurn(rollout, turn, found == hosts.end() ? Sighting() : found->second, now);
    if (failure.empty()) continue;
    Enter(turn, Turn::State::kFailed, now);
    rollout.state = Rollout::State::kHalted;
    absl::StrAppend(&rollout.cause, rollout.cause.empty() ? "" : "; ", failure);
  }
  if (rollout.state == Rollout::State::kRunning) BeginTurns(rollout, now);
  if (std::ranges::all_of(rollout.turns,
                          [](const Turn& turn) { return turn.state == Turn::State::kDone; })) {
    rollout.state = Rollout::State::kDone;
  }
  return rollout;
}

Rollout Resume(Rollout rollout, absl::Time now) {
  if (rollout.state == Rollout::State::kHalted) {
    ++rollout.attempt;
    rollout.cause.clear();
    for (Turn& turn : rollout.turns) {
      if (turn.state == Turn::State::kFailed) turn.state = Turn::State::kUpdating;
      if (turn.IsUnderWay()) Enter(turn, turn.state, now);
    }
  }
  rollout.state = Rollout::State::kRunning;
  return rollout;
}

}  // namespace stele::fleet::update
