#include "src/fleet/agent/agent.h"

#include <utility>

#include "src/fleet/model/keys.h"
#include "src/fleet/model/text.h"

namespace stele::fleet {
namespace {

// Between the end of an exclusive instance and the earliest expiry of the lease. It covers the time
// that the kernel takes to end a container, and clocks that run at different rates.
constexpr absl::Duration kFenceMargin = absl::Seconds(1);

bool HasVolume(const Assignment& assignment, const std::string& volume) {
  return std::ranges::contains(LabelsFor(assignment), volume, &Volume::name);
}

bool WritesTo(const Assignment& assignment, const std::string& volume) {
  return IsAmong(volume, WrittenVolumes(assignment.job, assignment.container)) ||
         std::ranges::any_of(assignment.image_volumes.value_or(StringMap()),
                             [&volume](const auto& each) { return each.second == volume; });
}

}  // namespace

Agent::Agent(AgentOptions options, Store& store, Engine& engine, Machine& machine)
    : options_(std::move(options)),
      machine_(machine),
      presence_(store, machine, view_, options_.host, options_.ttl_seconds),
      reporter_(store, machine, options_.host, options_.domain),
      supervisor_(engine, machine, reporter_, options_.host),
      continuity_(store, engine, machine, view_, options_.host.name),
      volumes_(store, engine, machine, view_, continuity_, options_.host.name),
      scheduler_(store, machine, options_.host.name) {
  subscription_ = store.Follow(HostPrefix(options_.host.name), [this](const Changes& changes) {
    for (const std::string& message : view_.Apply(changes)) machine_.Warn(message);
    reporter_.Observe(changes);
    // The assignments of a name that another host holds are not this host's.
    const auto record = view_.hosts.find(options_.host.name);
    is_name_taken_ = record != view_.hosts.end() && record->second.host &&
                     record->second.host->address != options_.host.address;
    continuity_.Observe(changes.is_snapshot, supervisor_.assignments());
    presence_.set_restore(continuity_.restored_at(),
                          continuity_.LaterRuns(supervisor_.assignments()));
    volumes_.Observe(changes);
    // A restored store may have this lease, and on it the reports of instances that are long gone.
    const auto mark = view_.marks.find(options_.host.name);
    if (changes.is_snapshot && presence_.registered_lease() != 0 &&
        !Knows(mark == view_.marks.end() ? Mark() : mark->second.mark)) {
      presence_.ChangeLease();
    }
    if (FollowedView() != nullptr) supervisor_.Assign(view_);
  });
}

Uptime Agent::Step() {
  Tick tick = machine_.Now();
  const bool is_disputed = !continuity_.problem().empty();
  // Another store may give the IDs of the former containers again, so those must be gone first.
  is_clearing_up_ = is_disputed || (is_clearing_up_ && supervisor_.HasFormerInstances());
  presence_.set_problem(is_disputed       ? continuity_.problem()
                        : is_clearing_up_ ? "removing the containers that the store does not have"
                                          : supervisor_.problem());
  presence_.set_dispute(is_clearing_up_ ? continuity_.DisputeId() : "");
  presence_.set_compose_volumes(volumes_.ComposeVolumes());
  presence_.Step(tick);
  // The view shows this lease, so it also shows every assignment that was taken away before the
  // host registered. From then on the scheduler takes none away until the lease has expired.
  const int64_t lease = presence_.registered_lease();
  supervisor_.Step(tick,
                   lease != 0 && !is_disputed ? presence_.certain_until() - kFenceMargin : -kNever,
                   [this](const Assignment& assignment) { return BarrierOf(assignment); });
  reporter_.Step(tick, lease);
  volumes_.Step(tick, lease, [this](const std::string& volume) {
    return supervisor_.MayRun(
        [&volume](const Assignment& each) { return HasVolume(each, volume); });
  });
  continuity_.Step(tick, lease, volumes_.Held(),
                   continuity_.IsContinuous() || volumes_.HasReported());
  scheduler_.Step(tick, lease, presence_.settled_at());
  return tick.next;
}

bool Agent::IsHealthy() const {
  return presence_.registered_lease() != 0 && machine_.Now().uptime < presence_.certain_until() &&
         supervisor_.has_listed() && supervisor_.problem().empty();
}

const FleetState* Agent::FollowedView() const {
  return view_.revision != 0 && !is_name_taken_ && continuity_.problem().empty() ? &view_ : nullptr;
}

std::optional<instance::Barrier> Agent::BarrierOf(const Assignment& assignment) const {
  std::optional<instance::Barrier> found;
  for (const Volume& volume : LabelsFor(assignment)) {
    if (paused_.contains(volume.name) && WritesTo(assignment, volume.name)) {
      return instance::Barrier{"volume " + volume.name + " is being copied", false, true};
    }
    if (is_name_taken_) return instance::Barrier{"another host has this host's name", true};
    const auto barrier = volumes_.BarrierOf(volume.name, assignment.container.project);
    if (barrier && (!found || barrier->interrupts)) found = barrier;
  }
  return found;
}

std::string Agent::DoubtAbout(const std::string& volume) const {
  if (presence_.registered_lease() == 0) return "the host is not registered";
  return volumes_.BarrierOf(volume, "").value_or(instance::Barrier()).reason;
}

void Agent::ResumeWriters(const Strings& volumes) {
  for (const std::string& name : volumes) paused_.extract(name);
}

bool Agent::HasWriters(const Strings& volumes) const {
  return std::ranges::any_of(volumes, [this](const std::string& name) {
    return supervisor_.MayRun([&name](const Assignment& each) { return WritesTo(each, name); });
  });
}

bool Agent::HasSurrendered(const Strings& volumes) const {
  const auto is_held = [this](const std::string& name) {
    return IsAmong(name, continuity_.saved_holds());
  };
  return continuity_.IsMarked() && std::ranges::all_of(volumes, is_held) && !HasWriters(volumes);
}

}  // namespace stele::fleet
