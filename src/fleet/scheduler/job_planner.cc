#include "src/fleet/scheduler/job_planner.h"

#include <algorithm>
#include <map>
#include <optional>
#include <set>
#include <utility>

#include "absl/strings/str_cat.h"
#include "src/fleet/model/traffic_ports.h"
#include "src/fleet/scheduler/placer.h"
#include "src/fleet/scheduler/slot.h"
#include "src/raft/check.h"

namespace stele::fleet {
namespace {

class JobPlanner {
 public:
  JobPlanner(Planning& planning, const Job& job, std::map<int64_t, Slot> slots)
      : planning_(planning),
        job_(job),
        spec_(TargetOf(job).spec),
        demand_(planning.cluster.DemandOf(job.name, spec_)),
        data_(job, spec_.container),
        placer_(planning, demand_, data_),
        slots_(std::move(slots)) {}

  JobProgress Run() {
    if (job_.global) {
      ChooseSlotsByHost();
    } else {
      ChooseSlotsByCount();
    }
    for (auto& [number, slot] : slots_) {
      if (!slot.live.empty()) LeaveHostIfItCannotStart(slot);
      if (!slot.live.empty()) Review(slot);
    }
    for (auto& [number, slot] : slots_) {
      if (slot.live.empty()) Fill(number, slot);
    }
    ReplaceUnfit();
    for (auto& [number, slot] : slots_) {
      for (const Placed* placed : slot.live) Refresh(*placed, slot);
    }
    return progress_;
  }

 private:
  void ChooseSlotsByCount() {
    const int64_t count = CountAt(job_, planning_.timing.now);
    for (auto extra = slots_.upper_bound(count); extra != slots_.end();) {
      extra->second.Close(planning_, "the count was lowered");
      extra = slots_.erase(extra);
    }
    for (int64_t number = 1; number <= count; ++number) slots_.try_emplace(slots_.end(), number);
  }

  // A slot of a global job stays with its host.
  void ChooseSlotsByHost() {
    std::set<const HostLoad*> covered;
    int64_t unused = slots_.empty() ? 1 : slots_.rbegin()->first + 1;
    for (auto each = slots_.begin(); each != slots_.end();) {
      Slot& slot = each->second;
      std::string reason = slot.home == nullptr ? "" : Describe(Mismatch(*slot.home, demand_));
      if (reason.empty() && slot.home != nullptr && !covered.insert(slot.home).second) {
        reason = "its host has another instance";
      }
      if (!reason.empty()) slot.Close(planning_, reason);
      each = reason.empty() ? std::next(each) : slots_.erase(each);
    }
    for (HostLoad& load : planning_.cluster.hosts()) {
      if (!covered.contains(&load) && !Mismatch(load, demand_)) {
        slots_[unused++].home = &load;
      }
    }
  }

  bool IsOutdated(const Placed& placed) const {
    const Assignment& assignment = *placed.assignment;
    if (!spec_.schedule.empty() && assignment.run_at != absl::InfinitePast()) {
      return assignment.run_at != job_.run_at;
    }
    if (job_.rollout == Job::Rollout::kPaused) return false;
    if (assignment.container != spec_.container) return true;
    if (placed.load == nullptr || assignment.finished) return false;
    const Host& host = *placed.load->host;
    if (!assignment.address.empty() && host.network_problem == kNetworkIsOff) return true;
    if (demand_.needs_address && !host.subnet.empty() && !IsAddressOf(host, assignment.address)) {
      return true;
    }
    // An instance that was placed before the version was pinned may have another image for the tag.
    const std::string pinned = ImageOf(job_.current, host);
    return assignment.image.empty() && assignment.version == job_.current.number &&
           assignment.image_volumes && placed.status != nullptr && !placed.status->image.empty() &&
           !pinned.empty() && placed.status->image != pinned;
  }

  // Returns why the instance must move, as users see it, or an empty string if it may stay.
  std::string ReasonToMove(const Placed& placed) const {
    if (placed.load == nullptr || placed.assignment->finished || job_.global) return "";
    // A host that disputes a restored store may have ended the instance on purpose.
    const Host& host = *placed.load->host;
    if (!host.problem.empty() && host.restored_at == 0 &&
        !placed.Is(InstanceStatus::State::kReady)) {
      return Describe(Refusal{Refusal::Kind::kEngineDown});
    }
    if (const MaybeRefusal refusal = ReasonToLeave(*placed.load, demand_)) return Describe(refusal);
    const std::optional<Hold> hold = planning_.data.HoldOf(data_, placed.assignment->slot);
    const bool is_astray =
        hold && !hold->hosts.empty() && !hold->hosts.contains(placed.assignment->host);
    return is_astray ? absl::StrCat("its ", hold->volume, " is on another host") : "";
  }

  bool StopsFirstIn(int64_t slot) const {
    return planning_.cluster.MustComplete(job_.name) || !spec_.schedule.empty() ||
           StopsFirst(spec_, planning_.data.HasImageVolumes(data_, slot));
  }

  // An instance that only its data keeps on a drained host stops there, and waits for the host.
  bool IsEvicted(const Placed& placed) const {
    if (placed.load == nullptr || placed.load->drain == nullptr) return false;
    const Drain& drain = *placed.load->drain;
    return drain.force ||
           (planning_.data.HoldOf(data_, placed.assignment->slot) &&
            (drain.reason == kUpdateDrainReason || placer_.FitsBesides(*placed.load)));
  }

  void LeaveHostIfItCannotStart(Slot& slot) {
    Placed& placed = *slot.live.back();
    if (!placed.IsFailing() || !placed.status->cannot_start ||
        placed.status->failures < kStartAttempts || placed.assignment->finished ||
        placed.assignment->tried.size() + 1 >= kHostsToTry) {
      return;
    }
    PlacementRequest request = {placed.assignment->slot, nullptr, placed.assignment->tried};
    request.tried.push_back(placed.assignment->host);
    const HostLoad* other = placer_.Choose(request);
    if (other == nullptr || other == placed.load) return;
    slot.GiveUp(planning_, placed);
    if (!slot.live.empty()) SetStaying(*slot.live.back(), true);
  }

  // Ends a replacement that has succeeded or is no longer wanted, and notes what is left to do.
  void Review(Slot& slot) {
    slot.RemoveGone(planning_, /*also_lost=*/true);
    while (slot.live.size() > 1) {
      Placed& older = *slot.live.front();
      Placed& newer = *slot.live.back();
      if (IsOutdated(newer) || !ReasonToMove(newer).empty() || MustWaitFor(older, newer)) {
        slot.Stop(planning_, newer, "it is no longer wanted as a replacement");
        SetStaying(*slot.live.back(), true);
      } else if (newer.IsStable() || (newer.IsFailing() && IsEvicted(older))) {
        slot.Stop(planning_, older, absl::StrCat(newer.assignment->id, " replaces it"));
      } else {
        progress_.is_moving = progress_.is_moving || !newer.IsFailing();
        has_outdated_ = has_outdated_ || IsOutdated(older);
        return CountUnstable(newer);
      }
    }
    const Placed& only = *slot.live.front();
    if (IsOutdated(only) || !ReasonToMove(only).empty()) {
      progress_.is_settled = false;
      has_outdated_ = has_outdated_ || IsOutdated(only);
      unfit_.push_back(&slot);
    } else if (!only.IsStable()) {
      CountUnstable(only);
    }
  }

  // Whether `newer` must wait, because its image declares a VOLUME that `older` also has.
  bool MustWaitFor(const Placed& older, const Placed& newer) const {
    return newer.status != nullptr && !newer.status->has_run && older.status != nullptr &&
           !older.status->image_volumes.empty() && StopsFirstIn(newer.assignment->slot);
  }

  void CountUnstable(const Placed& placed) {
    progress_.is_settled = false;
    ++(placed.IsFailing() ? failing_ : in_flight_);
  }

  bool IsHeldBack() const { return TargetOf(job_).number < job_.min_version; }

  void Fill(int64_t number, Slot& slot) {
    STELE_CHECK(slot.live.empty());
    if (IsHeldBack()) {
      slot.RemoveGone(planning_, /*also_lost=*/true);
      return Note(planning_.plan.unplaced,
                  "hosts have run a later version than the restored store has; deploy the job "
                  "again, or start this version with `stele fleet restart " +
                      job_.name + "`");
    }
    if (spec_.container.exclusive && MayBeMalformed(number)) {
      slot.RemoveGone(planning_, /*also_lost=*/false);
      return Note(planning_.plan.unplaced, "it has a malformed assignment; delete that key");
    }
    if (AwaitsRemovedService()) {
      progress_.is_settled = false;
      return slot.RemoveGone(planning_, /*also_lost=*/false);
    }
    const PlacementRequest request = {number, slot.home, slot.tried};
    const bool stops_first =
        StopsFirstIn(number) || std::ranges::any_of(slot.stopping, [&](const Placed* old) {
          return old->load == request.home && KeepsItsHost(request, *old->assignment);
        });
    HostLoad* load = slot.MustWait(spec_, stops_first) ? nullptr : placer_.Choose(request);
    if (load == nullptr) {
      slot.RemoveGone(planning_, /*also_lost=*/false);
      if (slot.stopping.empty()) return NoteNoRoom(planning_.plan.unplaced, request);
      // The new instance may need the capacity that its predecessor is about to free.
      progress_.is_settled = false;
      ++in_flight_;
      return;
    }
    Action action = Start(request, *load, nullptr);
    for (const Placed* predecessor : slot.stopped) KeepPortOpen(*predecessor, *action.write);
    slot.MoveGoneTo(action);
    planning_.plan.actions.push_back(std::move(action));
  }

  // Whether the job must wait for an instance of a removed service, which may be this job under its
  // former name. Agents keep the two apart on one host, but network storage is on all hosts.
  bool AwaitsRemovedService() const {
    if (spec_.container.project.empty() || !KeepsData(spec_.container)) return false;
    return std::ranges::any_of(planning_.cluster.instances(), [this](const auto& each) {
      return !planning_.state.jobs.contains(each.first) &&
             std::ranges::any_of(each.second, [this](const Placed& placed) {
               const ContainerSpec& theirs = placed.assignment->container;
               return placed.load != nullptr && placed.load->host->problem.empty() &&
                      theirs.project == spec_.container.project && KeepsData(theirs);
             });
    });
  }

  bool MayBeMalformed(int64_t slot) const {
    const std::string prefix = absl::StrCat(job_.name, "-", slot, "-");
    const auto next = planning_.state.malformed_assignments.lower_bound({prefix, ""});
    return next != planning_.state.malformed_assignments.end() && next->first.starts_with(prefix);
  }

  void ReplaceUnfit() {
    // Without a version to return to, failures halt an update only while they last.
    const bool failures_halt = has_outdated_ && job_.rollout == Job::Rollout::kInProgress &&
                               spec_.update.on_failure != UpdatePolicy::OnFailure::kContinue &&
                               !(job_.previous && job_.previous->completed);
    if (failures_halt) in_flight_ += failing_;
    has_stopping_ =
        std::ranges::any_of(slots_, [](const auto& each) { return each.second.IsEmptying(); });
    for (Slot* slot : unfit_) {
      Placed& placed = *slot->live.front();
      const bool is_useless = placed.IsFailing() || placed.Is(InstanceStatus::State::kWaiting);
      const bool is_due = spec_.update.parallelism == 0 || in_flight_ < spec_.update.parallelism;
      if (is_due || is_useless) Replace(*slot, placed);
    }
  }

  // Clients know the host of a fixed port, so the successor waits for that port.
  bool KeepsItsHost(const PlacementRequest& request, const Assignment& old) {
    if (request.home == nullptr || spec_.update.order == UpdatePolicy::Order::kStartFirst) {
      return false;
    }
    const Strings held = FixedPorts(old);
    if (std::ranges::find_first_of(held, demand_.ports) == held.end()) return false;
    Occupy(request.home, old, -1);
    const bool fits = !Obstacle(*request.home, demand_);
    Occupy(request.home, old, 1);
    return fits;
  }

  void Replace(Slot& slot, Placed& placed) {
    STELE_CHECK(slot.live.size() == 1 && slot.live.front() == &placed);
    const Assignment& old = *placed.assignment;
    if (placed.load == nullptr && !old.finished) return;  // its host may be about to return
    const bool is_forced =
        placed.load != nullptr && placed.load->drain != nullptr && placed.load->drain->force;
    const bool is_task = spec_.schedule.empty()
                             ? planning_.cluster.IsRunningTask(placed, planning_.timing.now)
                             : placed.IsUnderWay() && !IsOutdated(placed);
    if ((is_task && !is_forced) || IsHeldBack()) return;
    // A task that has just failed would run again if it were moved.
    if (placed.Is(InstanceStatus::State::kExited) && !old.finished) return;
    const std::string reason = ReasonToMove(placed);
    const PlacementRequest request = {old.slot, reason.empty() ? placed.load : nullptr, slot.tried};
    SetStaying(placed, false);
    const bool stops_first = StopsFirstIn(old.slot) || old.container.exclusive || old.finished ||
                             KeepsItsHost(request, old);
    HostLoad* load = placer_.Choose(request);
    if (load != nullptr && !stops_first) {
      planning_.plan.actions.push_back(Start(request, *load, &placed));
      progress_.is_moving = true;
      return;
    }
    // Room that is about to be free is better than an interruption.
    if (!stops_first && has_stopping_) return SetStaying(placed, true);
    Occupy(placed.load, old, -1);
    const bool fits =
        load != nullptr || (request.home != nullptr && placer_.Choose(request) != nullptr);
    if (!fits && !IsEvicted(placed)) NoteNoRoom(planning_.plan.unmoved, request);
    Occupy(placed.load, old, 1);
    if (!fits && !IsEvicted(placed)) return SetStaying(placed, true);
    slot.Stop(planning_, placed, reason.empty() ? "it is outdated" : reason);
    ++in_flight_;
  }

  Action Start(const PlacementRequest& request, HostLoad& load, const Placed* replaces) {
    progress_.is_settled = false;
    ++in_flight_;
    placer_.Count(load);
    return StartAction(planning_, data_, demand_, request.slot, load, replaces, request.tried);
  }

  // A domain leaves a port that works only for another one that does.
  static std::vector<Domain> RoutesOf(const Placed& placed, const std::vector<Domain>& domains) {
    const bool is_untested = placed.load != nullptr && placed.load->host->release.empty();
    const bool keeps = placed.status == nullptr || (UnservedDomain(domains, *placed.status) &&
                                                    placed.Is(InstanceStatus::State::kReady));
    return keeps && !is_untested ? placed.assignment->routes : domains;
  }

  // Writes what changes in an assignment without a new container.
  void Refresh(const Placed& placed, const Slot& slot) {
    const Assignment& assignment = *placed.assignment;
    STELE_CHECK(!assignment.stop);
    const absl::Time ends_at = EndOfSlot(job_, assignment.slot);
    const bool finished = assignment.finished || placed.Is(InstanceStatus::State::kExited);
    const bool asks = placed.status != nullptr && !placed.status->image_volumes.empty();
    const std::optional<StringMap> volumes =
        asks && assignment.image_volumes
            ? planning_.data.ImageVolumesOf(data_, assignment.slot, assignment.host)
            : assignment.image_volumes;
    const Strings filled = planning_.data.FilledVolumesOf(assignment);
    const bool is_current = assignment.container == job_.current.spec.container;
    const std::optional<Strings>& sharers = is_current ? job_.current.sharers : assignment.sharers;
    const bool has_new_volumes = volumes != assignment.image_volumes ||
                                 filled != assignment.filled_volumes ||
                                 sharers != assignment.sharers;
    // Keep the hosts that failed, so that rebalancing does not move the instance to one of them.
    const bool learns = placed.IsStable() && slot.tried.size() > assignment.tried.size();
    const std::vector<Domain>& domains =
        assignment.container == spec_.container && !assignment.address.empty() ? spec_.domains
                                                                               : assignment.domains;
    const std::vector<Domain> routes = RoutesOf(placed, domains);
    const bool has_new_domains = domains != assignment.domains || routes != assignment.routes;
    const char* news = finished != assignment.finished ? " has finished"
                       : ends_at != assignment.ends_at ? " has a new duration"
                       : has_new_volumes               ? " has volumes"
                       : has_new_domains               ? " has other domains"
                       : learns                        ? " stays"
                                                       : nullptr;
    if (news == nullptr) return;
    Assignment changed = assignment;
    changed.ends_at = ends_at;
    changed.finished = finished;
    changed.image_volumes = volumes;
    changed.filled_volumes = filled;
    changed.sharers = sharers;
    changed.domains = domains;
    changed.routes = routes;
    if (learns) changed.tried = slot.tried;
    planning_.plan.actions.push_back({assignment.id + news, changed});
  }

  void Note(std::map<std::string, Shortfall>& shortfalls, const std::string& reason) {
    Shortfall& shortfall = shortfalls[job_.name];
    if (shortfall.count++ == 0) shortfall.reason = reason;
  }

  void NoteNoRoom(std::map<std::string, Shortfall>& shortfalls, const PlacementRequest& request) {
    if (job_.global && request.home == nullptr) return;  // its host is missing
    if (shortfalls.contains(job_.name)) return Note(shortfalls, "");
    Note(shortfalls, placer_.Explain(request));
    const std::optional<Hold> hold = planning_.data.HoldOf(data_, request.slot);
    if (hold && !hold->hosts.empty()) shortfalls[job_.name].host = *hold->hosts.begin();
  }

  Planning& planning_;
  const Job& job_;
  const JobSpec& spec_;
  const Demand demand_;
  const JobData data_;
  Placer placer_;
  std::map<int64_t, Slot> slots_;  // those that are wanted, after the first step
  std::vector<Slot*> unfit_;
  int64_t in_flight_ = 0;  // slots that count against the update's parallelism
  int64_t failing_ = 0;
  bool has_outdated_ = false;
  bool has_stopping_ = false;
  JobProgress progress_;
};

}  // namespace

JobProgress PlanJob(Planning& planning, const Job* job, std::vector<Placed>& instances) {
  std::map<int64_t, Slot> slots = SlotsOf(planning, instances);
  if (job != nullptr && planning.timing.now < job->ends_at) {
    return JobPlanner(planning, *job, std::move(slots)).Run();
  }
  for (auto& [number, slot] : slots) {
    slot.Close(planning, job == nullptr ? "its job was stopped" : "its duration is over");
  }
  return {};
}

}  // namespace stele::fleet
