#include "src/fleet/agent/continuity.h"

#include <algorithm>
#include <set>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "src/fleet/agent/copied_disk.h"
#include "src/fleet/model/keys.h"
#include "src/fleet/model/records.h"
#include "src/fleet/model/volume_records.h"

namespace stele::fleet {
namespace {

constexpr absl::Duration kMarkRetry = absl::Milliseconds(500);
// A disk with volumes that goes back by more than this is noticed even if no record has changed.
// Each mark is a revision, which a store without automatic compaction keeps.
constexpr absl::Duration kMarkInterval = absl::Minutes(1);

std::string SummaryOf(const FleetState& view) {
  std::string summary;
  for (const auto& [name, instance] : view.instances) {
    if (instance.assignment) absl::StrAppend(&summary, name.first, instance.assignment->stop, " ");
  }
  for (const auto& [name, stored] : view.volumes) {
    absl::StrAppend(&summary, name.first, stored.volume.remove, Encode(LabelFrom(stored.volume)));
  }
  for (const auto& [key, transfer] : view.transfers) {
    if (transfer.holds) summary += key;
  }
  return summary;
}

// Whether the store wants an instance that the host does not.
bool WouldRevive(const Instance& instance, const std::vector<Assignment>& assignments) {
  const std::optional<Assignment>& stored = instance.assignment;
  if (!stored || stored->stop || stored->finished) return false;
  const auto own = std::ranges::find(assignments, stored->id, &Assignment::id);
  return own == assignments.end() || own->stop;
}

std::string CopiedDiskProblem(const std::string& host) {
  return absl::StrCat(
      "the host's disk comes from another machine, so its volumes may be stale; start the "
      "original's agent, or turn that machine off and run `stele fleet hosts accept ",
      host, "`");
}

}  // namespace

Continuity::Continuity(Store& store, Engine& engine, Machine& machine, const FleetState& view,
                       std::string host)
    : store_(store),
      engine_(engine),
      machine_(machine),
      view_(view),
      host_(std::move(host)),
      saved_(machine.LoadMark()) {
  if (IsOfCopiedDisk(saved_.id)) problem_ = CopiedDiskProblem(host_);
}

StoredMark Continuity::Stored() const {
  const auto found = view_.marks.find(host_);
  return found == view_.marks.end() ? StoredMark() : found->second;
}

bool Continuity::Knows(const Mark& mark) const {
  return saved_.low == 0 ||
         (mark.id == saved_.id && mark.count >= saved_.low && mark.count <= saved_.high);
}

bool Continuity::IsContinuous() const {
  const Mark mark = Stored().mark;
  return !mark.id.empty() && mark.id == saved_.id && Knows(mark);
}

bool Continuity::IsMarked() const {
  const StoredMark stored = Stored();
  return IsContinuous() && stored.mark.count == saved_.low && stored.mod_revision >= changed_at_;
}

bool Continuity::IsOlderCopy() const {
  const Mark mark = Stored().mark;
  return mark.id == saved_.id && mark.count < saved_.low;
}

std::vector<LaterRun> Continuity::LaterRuns(const std::vector<Assignment>& assignments) const {
  std::vector<LaterRun> runs;
  if (restored_at_ == 0) return runs;
  for (const Assignment& own : assignments) {
    const auto found = view_.instances.find({own.id, host_});
    const bool is_known = found != view_.instances.end() && found->second.assignment &&
                          found->second.assignment->container == own.container;
    // The last scheduled run is stopped just before the next one begins.
    if (is_known || (own.stop && own.run_at == absl::InfinitePast())) continue;
    const LaterRun run = {own.job, Fingerprint(own.container),
                          own.image.empty() ? own.container.image_id : own.image, own.run_at};
    if (!std::ranges::contains(runs, run)) runs.push_back(run);
  }
  for (const auto& [name, instance] : view_.instances) {
    if (!WouldRevive(instance, assignments)) continue;
    runs.push_back({.job = instance.assignment->job, .run_at = instance.assignment->run_at});
  }
  return runs;
}

std::string Continuity::DisputeId() const { return absl::StrCat(saved_.id, "/", saved_.low); }

std::string Continuity::Objection(const std::vector<Assignment>& assignments) const {
  const Mark mark = Stored().mark;
  const std::string command = absl::StrCat("`stele fleet hosts accept ", host_, "`");
  if (IsOfCopiedDisk(saved_.id)) {
    if (!view_.volumes.empty()) return CopiedDiskProblem(host_);
    if (mark.id == OriginalMarkId(saved_.id) && mark.count >= saved_.low) return "";
  }
  if (mark.id == saved_.id && mark.count > saved_.high) {
    if (view_.volumes.empty()) return "";
    return "the host's disk is older than the store remembers, so its volumes may be stale; to use "
           "them, run " +
           command;
  }
  std::set<std::string> losses;
  for (const Assignment& own : assignments) {
    const auto found = view_.instances.find({own.id, host_});
    const bool stays = found != view_.instances.end() && found->second.assignment &&
                       !found->second.assignment->stop &&
                       found->second.assignment->container == own.container;
    if (!stays && !own.stop) losses.insert("stop " + own.job);
    if (IsOlderCopy() && found == view_.instances.end() && own.run_at != absl::InfinitePast()) {
      losses.insert("repeat " + own.job);
    }
  }
  for (const auto& [name, instance] : view_.instances) {
    if (IsOlderCopy() && WouldRevive(instance, assignments)) {
      losses.insert("start " + instance.assignment->job + " again");
    }
  }
  for (const auto& [name, stored] : view_.volumes) {
    if (stored.volume.remove) losses.insert("delete volume " + name.first);
  }
  for (const std::string& name : saved_.held) losses.insert("forget the transfer of " + name);
  if (losses.empty()) return "";
  return absl::StrCat("the store is ", mark.id == saved_.id ? "older than" : "not",
                      " the one that this host knew, and would ", absl::StrJoin(losses, ", "),
                      "; bring the right store back, or run ", command,
                      mark.id.empty() ? ", also if the host was renamed" : "");
}

void Continuity::Observe(bool is_snapshot, const std::vector<Assignment>& assignments) {
  const std::string summary = SummaryOf(view_);
  if (std::exchange(summary_, summary) != summary || changed_at_ > view_.revision) {
    changed_at_ = view_.revision;
  }
  const Mark mark = Stored().mark;
  if (is_snapshot || Knows(mark)) is_accepted_ = false;
  const bool follows = Knows(mark) || is_accepted_ || mark.accepted == DisputeId();
  const std::string problem = follows ? "" : Objection(assignments);
  // A copy may wait long for its name, while the original gets its first volume.
  is_accepted_ = problem.empty() && !Knows(mark) && (follows || !IsOfCopiedDisk(saved_.id));
  if (problem.empty() || !IsOlderCopy()) {
    restored_at_ = 0;
  } else if (restored_at_ == 0 || restored_at_ > view_.revision) {
    restored_at_ = view_.revision;
  }
  if (std::exchange(problem_, problem) == problem) return;
  problem.empty() ? machine_.Info("following the store again") : machine_.Warn(problem);
}

// The disk allows a count before the store gets it, and demands it only when the store has it.
void Continuity::Step(Tick& tick, int64_t lease, const Strings& held, bool has_reported) {
  const bool is_continuous = IsContinuous();
  if (lease == 0 || is_busy_ || !problem_.empty() || !(is_continuous || has_reported)) return;
  const StoredMark stored = Stored();
  const bool is_due = !is_continuous || stored.mod_revision < changed_at_ ||
                      (!view_.volumes.empty() && tick.Reached(refresh_at_));
  SavedMark wanted = saved_;
  wanted.held = held;
  if (wanted.id.empty()) wanted.id = absl::StrCat(absl::Hex(lease));
  if (IsOfCopiedDisk(wanted.id)) {
    // Beyond the count that the original may have allowed, so that its disk is now the older one.
    wanted.id = OriginalMarkId(wanted.id);
    wanted.high = std::max(wanted.high, stored.mark.count) + 2;
  }
  if (is_continuous) wanted.low = stored.mark.count;
  if (is_due) wanted.high = std::max({wanted.high, wanted.low + 1, stored.mark.count + 1});
  if (wanted != saved_) {
    if (can_save_ || tick.Reached(retry_at_)) Save(wanted);
    return;
  }
  if (!is_due || (replaced_revision_ == stored.mod_revision && !tick.Reached(retry_at_))) return;
  is_busy_ = true;
  replaced_revision_ = stored.mod_revision;
  const std::string key = MarkKey(host_);
  store_.Commit({{{HostKey(host_), Guard::Field::kLease, lease},
                  {key, Guard::Field::kModRevision, stored.mod_revision}},
                 {{key, Encode(Mark{saved_.id, saved_.high})}}},
                [this](const absl::StatusOr<Outcome>& outcome) {
                  is_busy_ = false;
                  retry_at_ = machine_.Now().uptime + kMarkRetry;
                  if (outcome.ok() && outcome->succeeded) refresh_at_ = retry_at_ + kMarkInterval;
                });
}

void Continuity::Save(const SavedMark& mark) {
  is_busy_ = true;
  engine_.SaveMark(mark, [this, mark](const absl::Status& status) {
    is_busy_ = false;
    retry_at_ = machine_.Now().uptime + kMarkRetry;
    if (status.ok()) saved_ = mark;
    if (std::exchange(can_save_, status.ok()) && !status.ok()) {
      machine_.Warn(std::string(status.message()));
    }
  });
}

}  // namespace stele::fleet
