#include "src/stele/fleet/volume_transfer.h"

#include <algorithm>
#include <csignal>
#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <thread>
#include <utility>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "absl/synchronization/notification.h"
#include "absl/time/clock.h"
#include "src/base/status_macros.h"
#include "src/command/exit_status.h"
#include "src/command/progress.h"
#include "src/command/records/client_calls.h"
#include "src/command/system/files.h"
#include "src/command/terminal.h"
#include "src/fleet/model/data.h"
#include "src/fleet/model/keys.h"
#include "src/fleet/model/log_ticket.h"
#include "src/fleet/model/text.h"
#include "src/fleet/model/volume_label.h"
#include "src/fleet/model/volume_records.h"
#include "src/fleet/scheduler/data_relations.h"
#include "src/fleet/scheduler/succession.h"
#include "src/stele/fleet/job_report.h"
#include "src/stele/fleet/job_secrets.h"

namespace stele::fleet {
namespace {

// The longest that containers stay stopped after the command was killed.
constexpr int64_t kTransferTtlSeconds = 10;

// A line for each step, and on a terminal how far it is.
class StepDisplay {
 public:
  void Show(const std::string& host, const std::string& frame) {
    const Strings parts = absl::StrSplit(frame, absl::MaxSplits(' ', 2));
    int64_t done = 0;
    int64_t total = 0;
    if (parts.size() < 3 || !absl::SimpleAtoi(parts[0], &done) ||
        !absl::SimpleAtoi(parts[1], &total)) {
      return;
    }
    const std::string step = Printable(host + ": " + parts[2]);
    if (std::exchange(total_, total) != total || step != step_) {
      bar_.reset();
      done_ = 0;
      if (std::exchange(step_, step) != step) PrintStep(step);
      if (total > 0) bar_.emplace(step, total, cli::Progress::Unit::kBytes);
    }
    done = std::min(done, total);
    if (bar_) bar_->Advance(done - std::exchange(done_, done));
  }

 private:
  std::string step_;
  int64_t done_ = 0;
  int64_t total_ = 0;
  std::optional<cli::Progress> bar_;
};

Strings JobsOfCopies(const FleetState& state, const std::vector<Volume>& copies) {
  std::set<std::string> jobs;
  for (const Volume& copy : copies) {
    for (const std::string& job : JobsWith(state, copy)) jobs.insert(job);
  }
  return {jobs.begin(), jobs.end()};
}

}  // namespace

absl::Status CommandError(const std::string& message) {
  return cli::Failure(cli::kExitError, Printable(message));
}

bool IsCalled(const Volume& volume, const std::string& word) {
  const size_t slash = word.find('/');
  if (slash == std::string::npos) return volume.name == word;
  const std::string owner = word.substr(0, slash);
  const std::string key = word.substr(slash + 1);
  if (key.starts_with('.')) return volume.name == StandInName(owner, WithoutTrailingSlash(key));
  if (volume.project.empty()) return volume.name == absl::StrCat("stele.", owner, ".", key);
  return volume.project == owner && volume.source == key && !key.empty();
}

std::vector<Volume> CopiesCalled(const FleetState& state, const std::string& word,
                                 const std::string& host) {
  std::vector<Volume> copies;
  for (const auto& [name, stored] : state.volumes) {
    if (IsCalled(stored.volume, word) && (host.empty() || name.second == host)) {
      copies.push_back(stored.volume);
    }
  }
  if (std::ranges::any_of(copies, IsActive)) std::erase_if(copies, std::not_fn(IsActive));
  return copies;
}

absl::StatusOr<Volume> OneCopyCalled(const FleetState& state, const std::string& word,
                                     const std::string& host, const std::string& flag) {
  const std::vector<Volume> copies = CopiesCalled(state, word, host);
  if (copies.empty()) {
    return CommandError(absl::StrCat("there is no volume ", Quoted(word),
                                     host.empty() ? "" : " on ", host,
                                     "; `stele fleet volumes` lists them"));
  }
  if (!copies[0].path.empty()) {
    return CommandError(copies[0].path + " is a host path, which the fleet does not copy");
  }
  if (copies.size() == 1 && (copies[0].moved_to.empty() || !host.empty())) return copies[0];
  Strings places;
  for (const Volume& copy : copies) {
    places.push_back(
        absl::StrCat(copy.released ? "the released " : "", copy.name, " on ", copy.host));
  }
  return CommandError(absl::StrCat(word, " may be ", absl::StrJoin(places, " or "),
                                   "; give its name, and its host with ", flag));
}

std::string InstanceWith(const FleetState& state, const Volume& volume) {
  for (const auto& [name, instance] : state.instances) {
    if (name.second != volume.host || !instance.assignment) continue;
    if (Mounts(instance.assignment->job, instance.assignment->container, volume)) return name.first;
  }
  return "";
}

bool DisputesTheStore(const FleetState& state, const std::string& host) {
  const auto stored = state.hosts.find(host);
  return stored != state.hosts.end() && !stored->second.host.value_or(Host()).dispute.empty();
}

Plan TrialPlan(FleetState state, const Strings& jobs) {
  std::erase_if(state.instances, [&jobs](const auto& each) {
    return IsAmong(JobOfInstance(each.first.first), jobs);
  });
  for (const std::string& name : jobs) {
    Job& job = *state.jobs.at(name).job;
    job.current.spec.after.clear();
    job.current.spec.schedule.clear();
    job.count = std::max<int64_t>(job.count, 1);
  }
  return Schedule(state, {absl::Now()});
}

absl::Status CheckPlacement(const FleetState& state, const std::vector<Volume>& copies) {
  const std::string& host = copies.front().host;
  if (!state.hosts.contains(host)) {
    return CommandError(absl::StrCat("host ", Quoted(host), " is not up; see `stele fleet hosts`"));
  }
  Transaction change;
  for (const Volume& copy : copies) change.Append(ActivateCopy(state, copy));
  if (change.writes.size() == copies.size()) return absl::OkStatus();  // no job changes its host
  const Strings jobs = JobsOfCopies(state, copies);
  Plan plan = TrialPlan(StateAfter(state, change), jobs);
  for (const std::string& job : jobs) {
    const Shortfall& shortfall = plan.unplaced[job];
    const bool runs_there = std::ranges::any_of(plan.actions, [&](const Action& action) {
      return action.write && action.write->job == job && action.write->host == host;
    });
    if (shortfall.count == 0 || (runs_there && shortfall.host != host)) continue;
    return CommandError(absl::StrCat("nothing was changed, because ", job, " could not run on ",
                                     host, ": ",
                                     shortfall.reason.substr(0, shortfall.reason.find("; `"))));
  }
  return absl::OkStatus();
}

absl::Status CheckReplacement(const FleetState& state, const std::vector<Volume>& copies,
                              bool is_confirmed) {
  for (const Volume& copy : copies) {
    const std::vector<Volume> rivals = RivalsOf(state, copy);
    for (const Volume& rival : rivals) {
      if (std::ranges::contains(RivalsOf(state, rivals[0]), rival)) continue;
      return CommandError(absl::StrCat(
          "nothing was changed, because the replicas on ", rivals[0].host, " and ", rival.host,
          " each have their own ", copy.name,
          ", and this would replace both; give the host of the replica whose data it is"));
    }
    if (rivals.empty() || is_confirmed) continue;
    return CommandError(absl::StrCat("this restarts the jobs of ", copy.name,
                                     " with other data, and keeps that on ", rivals[0].host,
                                     " as a released volume; add --yes"));
  }
  return CheckPlacement(state, copies);
}

absl::Status AwaitCopies(cli::Session& session, const std::vector<Volume>& copies) {
  std::vector<Judge> judges;
  for (const Volume& copy : copies) judges.emplace_back(std::bind_front(JudgeCopy, copy));
  STELE_TRY(Await(session, {}, std::exchange(judges, {})));
  STELE_TRY_ASSIGN(const FleetState state, LoadFleet(session));
  std::set<std::string> jobs;
  std::set<std::string> migrations;
  for (const Volume& copy : copies) {
    for (const std::string& job : JobsWith(state, copy)) {
      if (!jobs.insert(job).second) continue;
      judges.emplace_back(std::bind_front(JudgeJobOnCopy, *state.jobs.at(job).job, copy));
    }
    // It does not run by itself, because it may be what the restore has undone.
    for (const std::string& job : MigrationsOf(state, copy)) {
      if (!HasUnmigratedData(state, job) || !migrations.insert(job).second) continue;
      cli::Warn(absl::StrCat(
          job, " has not run on this data; the next `apply` runs it, as does `stele fleet restart ",
          job, "`"));
    }
  }
  return Await(session, {}, judges);
}

void WarnOfInnerVolumes(const FleetState& state, const Volume& copy, const std::string& work) {
  for (const Volume& inner : InnerVolumesOf(state, copy)) {
    cli::Warn(Printable(absl::StrCat(
        "the files of ", inner.target, " are not in ", copy.name, " but in the volume ", inner.name,
        work.empty() ? ""
                     : ", which " + work + " leaves out; repeat the command for that volume")));
  }
}

void NoteCause(const FleetState& state, const std::string& cause, Volume& copy) {
  copy.cause = cause;
  copy.changed_at = absl::FromUnixSeconds(absl::ToUnixSeconds(absl::Now()));
  if (cause != kMoveCause) copy.replaced_revision = state.revision;
}

absl::Status WriteToStdout(const std::string& bytes) {
  cli::WriteText(stdout, bytes);
  return std::ferror(stdout) == 0 ? absl::OkStatus() : SystemError("cannot write the output");
}

Json CopyJson(const Volume& copy, const std::string& result) {
  return {{"name", copy.name}, {"host", copy.host}, {"project", copy.project}, {"result", result}};
}

std::string UseCommand(const Volume& copy) {
  return absl::StrCat("stele fleet volumes use ", cli::AsArgument(copy.name), " --host ",
                      cli::AsArgument(copy.host));
}

absl::Status MayNotTransfer() {
  return CommandError(
      absl::StrCat("permission denied: transferring a volume needs permission to write the prefix ",
                   kHostsPrefix));
}

TransferTickets::TransferTickets(cli::Session& session, const FleetState& state)
    : session_(session), state_(state), secret_(NewTicketSecret()) {
  std::signal(SIGPIPE, SIG_IGN);  // OpenSSL would raise it for a lost connection
}

std::string TransferTickets::KeyOn(const std::string& host) const {
  return TransferKey(host, Sha256Hex(secret_));
}

std::vector<Guard> TransferTickets::Guards() const {
  std::vector<Guard> guards;
  for (const std::string& host : hosts_) {
    guards.push_back({KeyOn(host), Guard::Field::kLease, lease_->lease_id()});
    guards.push_back({HostKey(host), Guard::Field::kLease, state_.hosts.at(host).lease});
  }
  return guards;
}

absl::Status TransferTickets::Issue(const std::string& host, const Transfer& transfer) {
  const Host* record = HostNamed(state_, host);
  if (record == nullptr) return CommandError(host + " is down");
  if (const std::string& problem = record->problem; !problem.empty()) {
    return CommandError(host + ": " + problem);
  }
  if (lease_ == nullptr) {
    auto lease = client::Session::Create(**session_.client(), {kTransferTtlSeconds});
    if (!lease.ok()) return cli::CallFailure(session_, lease.status());
    lease_ = *std::move(lease);
  }
  hosts_.insert(host);
  const auto written = lease_->client().Put(KeyOn(host), Encode(transfer), lease_->lease_id());
  if (absl::IsPermissionDenied(written.status())) return MayNotTransfer();
  return written.ok() ? absl::OkStatus() : cli::CallFailure(session_, written.status());
}

absl::StatusOr<std::unique_ptr<AgentClient>> TransferTickets::ClientFor(
    const std::string& host) const {
  return AgentClient::For(UrlOfAgent(state_, host), session_.flags(), secret_);
}

absl::Status TransferTickets::Run(const std::string& host,
                                  const std::function<absl::Status(const std::string&)>& on_output,
                                  const std::function<absl::Status()>& on_caught_up) {
  const auto agent = ClientFor(host);
  if (!agent.ok()) return CommandError(absl::StrCat(host, ": ", agent.status().message()));
  // A host that loses power closes no connection.
  absl::Notification is_over;
  std::thread watchdog([&, guards = Guards()] {
    while (!is_over.WaitForNotificationWithTimeout(absl::Seconds(1))) {
      const absl::StatusOr<Outcome> checked = CommitTransaction(lease_->client(), {guards});
      if (!lease_->Failure().ok() || (checked.ok() && !checked->succeeded)) (*agent)->Cancel();
    }
  });
  StepDisplay display;
  const absl::Status status = (*agent)->RunTransfer([&](FrameKind kind, const std::string& data) {
    if (kind == FrameKind::kProgress) display.Show(host, data);
    if (kind == FrameKind::kOutput && on_output) return on_output(data);
    return kind == FrameKind::kStarted && on_caught_up ? on_caught_up() : absl::OkStatus();
  });
  is_over.Notify();
  watchdog.join();
  if (status.ok()) return status;
  return CommandError(JobSecrets().Masked(absl::StrCat(host, ": ", status.message()),
                                          ShownValuesFor(/*shows_secrets=*/false)));
}

absl::StatusOr<std::string> TransferTickets::Ask(const std::string& host,
                                                 const Transfer& transfer) {
  std::string output;
  STELE_TRY(Issue(host, transfer));
  absl::Status status = Run(host, [&output](const std::string& data) {
    output += data;
    return absl::OkStatus();
  });
  if (!status.ok()) return status;
  return output;
}

absl::Status TransferTickets::Commit(std::vector<Volume> copies, const std::string& cause) {
  constexpr int kAttempts = 10;  // agents also write sizes and times into the records
  for (int attempt = 0; attempt < kAttempts; ++attempt) {
    STELE_TRY_ASSIGN(const FleetState now, LoadFleet(session_));
    Transaction change = {Guards()};
    for (Volume& copy : copies) {
      if (NextGeneration(now, copy.name) != NextGeneration(state_, copy.name) ||
          RivalsOf(now, copy).size() != RivalsOf(state_, copy).size()) {
        return CommandError(copy.name + " was changed meanwhile, so this command changed nothing");
      }
      copy.content = ContentId(KeyOn(copy.host), copy.name);
      NoteCause(now, cause, copy);
      change.Append(ActivateCopy(now, copy));
    }
    for (const std::string& host : hosts_) change.writes.push_back({KeyOn(host), std::nullopt});
    const absl::StatusOr<Outcome> outcome = CommitFor(session_, change);
    if (!outcome.ok() || outcome->succeeded) return outcome.status();
  }
  return CommandError("a host or the store was interrupted, and nothing was changed; try again");
}

}  // namespace stele::fleet
