#include "src/stele/fleet/fleet_access.h"

#include <algorithm>
#include <mutex>
#include <set>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/time/clock.h"
#include "src/base/status_macros.h"
#include "src/client/boot_time.h"
#include "src/command/exit_status.h"
#include "src/command/grants.h"
#include "src/command/records/client_calls.h"
#include "src/command/terminal.h"
#include "src/fleet/health/network_findings.h"
#include "src/fleet/model/keys.h"
#include "src/fleet/model/records.h"
#include "src/fleet/model/text.h"
#include "src/fleet/model/validation.h"
#include "src/stele/fleet/job_secrets.h"

namespace stele::fleet {
namespace {

constexpr absl::Duration kAwaitPause = absl::Milliseconds(100);
// Long enough for an agent that is just starting, or for another job to make room.
constexpr absl::Duration kBlockedPatience = absl::Seconds(10);

// One judge's part of a wait.
struct Awaited {
  const Judge* judge;
  std::string printed = {};
  absl::Duration changed_at = absl::ZeroDuration();
  Strings details = {};
};

// A health check that needs the network can keep a command waiting for minutes.
void MentionNetworkProblems(const FleetState& state, std::set<std::string>& mentioned) {
  constexpr size_t kMaxMentioned = 3;
  for (const Finding& finding : NetworkFindings(state)) {
    if (!finding.is_problem || finding.kind == fault::kPort || mentioned.size() == kMaxMentioned) {
      continue;
    }
    if (mentioned.insert(finding.text).second) cli::Warn(finding.text + "; see `stele status`");
  }
}

Strings KeysWrittenBy(const std::vector<Transaction>& chain) {
  Strings keys;
  for (const Transaction& transaction : chain) {
    for (const Write& write : transaction.writes) keys.push_back(write.key);
  }
  return keys;
}

}  // namespace

absl::Status BadArguments(absl::string_view message) {
  return cli::Failure(cli::kExitBadArguments, std::string(message));
}

absl::Status NoSuchJob(const std::string& name) {
  return cli::Failure(cli::kExitError, absl::StrCat("there is no job ", Quoted(name),
                                                    "; `stele fleet ps` lists the jobs"));
}

absl::Status MalformedJob(const std::string& name, absl::string_view problem) {
  return cli::Failure(cli::kExitError,
                      Printable(absl::StrCat("cannot read ", JobKey(name), ": ", problem,
                                             ". Correct it with `stele put`, or stop the job")));
}

absl::Status MayNotReadFleet() {
  return cli::Failure(cli::kExitError, std::string(cli::DeniedError().message()));
}

absl::StatusOr<FleetState> LoadFleet(cli::Session& session) {
  STELE_TRY_ASSIGN(std::optional<FleetState> state, LoadFleetIfPermitted(session));
  if (!state) return MayNotReadFleet();
  return *std::move(state);
}

absl::StatusOr<std::optional<FleetState>> LoadFleetIfPermitted(cli::Session& session) {
  STELE_TRY_ASSIGN(client::Client* const client, session.client());
  const absl::StatusOr<Changes> snapshot = ReadSnapshot(*client, kRoot);
  if (absl::IsPermissionDenied(snapshot.status())) return std::nullopt;
  if (!snapshot.ok()) return cli::CallFailure(session, snapshot.status());
  FleetState state;
  for (const std::string& message : state.Apply(*snapshot)) cli::Warn(message);
  return state;
}

absl::StatusOr<Outcome> CommitFor(cli::Session& session, const Transaction& transaction) {
  STELE_TRY_ASSIGN(client::Client* const client, session.client());
  absl::StatusOr<Outcome> outcome = CommitTransaction(*client, transaction);
  if (outcome.ok()) return outcome;
  return NameGrants(session, cli::CallFailure(session, outcome.status()),
                    GrantsToWrite(KeysWrittenBy({transaction})));
}

absl::StatusOr<bool> CommitChain(cli::Session& session, const std::vector<Transaction>& chain) {
  if (chain.size() > 1) STELE_TRY(CheckMayWrite(session, KeysWrittenBy(chain)));
  for (const Transaction& transaction : chain) {
    STELE_TRY_ASSIGN(const Outcome outcome, CommitFor(session, transaction));
    if (!outcome.succeeded) return false;
  }
  return true;
}

void PrintStep(const std::string& line) { cli::WriteText(stderr, line + "\n"); }

absl::StatusOr<JobChange> ChangeJob(
    cli::Session& session, const std::string& name, ChangeMode mode,
    const std::function<absl::StatusOr<Job>(const std::optional<Job>&)>& change) {
  STELE_TRY_ASSIGN(client::Client* const client, session.client());
  const std::string key = JobKey(name);
  while (true) {
    const absl::StatusOr<Entry> entry = ReadEntry(*client, key);
    if (!entry.ok()) return cli::CallFailure(session, entry.status());
    std::optional<Job> before;
    if (entry->value) {
      absl::StatusOr<Job> decoded = DecodeJob(name, *entry->value);
      if (!decoded.ok()) return MalformedJob(name, decoded.status().message());
      before = *std::move(decoded);
    }
    STELE_TRY_ASSIGN(const Job after, change(before));
    if (absl::Status valid = Validate(after); !valid.ok()) return BadArguments(valid.message());
    if (mode == ChangeMode::kDryRun || before == after) return JobChange{before, after};
    if (mode == ChangeMode::kAwaited) STELE_TRY(CheckMayWait(session, {key}));
    STELE_TRY_ASSIGN(const Outcome outcome,
                     CommitFor(session, {{{key, Guard::Field::kModRevision, entry->mod_revision}},
                                         {{key, Encode(after)}}}));
    if (outcome.succeeded) return JobChange{before, after, outcome.revision};
  }
}

void WaitFlags::Register(cli::FlagSet& flags) {
  flags.Add("detach", &detach, "Return at once, without waiting for the result");
  flags.AddDuration("timeout", &timeout, "Stop waiting after this time; the change goes on");
}

absl::Status Await(cli::Session& session, const WaitFlags& flags,
                   const std::vector<Judge>& judges) {
  if (flags.detach) return absl::OkStatus();
  std::mutex mutex;
  FleetState state;
  absl::Status refusal;
  const auto follower = FollowPrefix(
      **session.client(), kRoot,
      [&](const Changes& changes) {
        const std::lock_guard lock(mutex);
        state.Apply(changes);
      },
      [&](const absl::Status& error) {
        const std::lock_guard lock(mutex);
        if (absl::IsPermissionDenied(error)) refusal = error;
      });
  std::vector<Awaited> open;
  for (const Judge& judge : judges) open.push_back({&judge});
  Strings failures;
  std::set<std::string> mentioned;
  const auto is_over = [&](Awaited& awaited, Observation& seen) {
    const Verdict verdict = (*awaited.judge)(seen);
    for (const std::string& line : verdict.details) {
      if (line.empty() || line == verdict.text || IsAmong(line, awaited.details)) continue;
      PrintStep(Printable(line));
    }
    if (!verdict.details.empty()) awaited.details = verdict.details;
    const std::string text = Printable(verdict.text);
    const bool is_news = std::exchange(awaited.printed, text) != text;
    if (is_news) awaited.changed_at = client::BootTime();
    if (verdict.kind == Verdict::Kind::kFailed) {
      failures.push_back(text);
      return true;
    }
    if (is_news && !text.empty()) PrintStep(text);
    if (verdict.kind != Verdict::Kind::kBlocked) return verdict.kind == Verdict::Kind::kDone;
    if (client::BootTime() < awaited.changed_at + kBlockedPatience) return false;
    failures.push_back(text + ". It goes on by itself as soon as it can");
    return true;
  };
  const client::TimeLimit limit(flags.timeout == absl::ZeroDuration() ? absl::InfiniteDuration()
                                                                      : flags.timeout);
  while (!open.empty()) {
    if (limit.IsOver()) {
      failures.emplace_back("--timeout is over. The change goes on; see `stele fleet ps`");
      break;
    }
    absl::SleepFor(kAwaitPause);
    const std::lock_guard lock(mutex);
    if (!refusal.ok()) {
      return cli::Failure(cli::kExitError,
                          absl::StrCat("the change was made, but waiting for it needs permission "
                                       "to read ",
                                       kRoot, "; use --detach"));
    }
    if (state.revision == 0) continue;
    MaskMessages(state, ShownValuesFor(flags.shows_secrets));
    Observation seen = {state, OverviewOf(state, absl::Now()), absl::Now()};
    std::erase_if(open, [&](Awaited& awaited) { return is_over(awaited, seen); });
    if (!open.empty()) MentionNetworkProblems(state, mentioned);
  }
  return failures.empty() ? absl::OkStatus()
                          : cli::Failure(cli::kExitError, absl::StrJoin(failures, "\n"));
}

}  // namespace stele::fleet
