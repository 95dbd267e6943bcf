#include "src/fleet/scheduler/slot.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "src/raft/check.h"

namespace stele::fleet {
namespace {

void TakeNames(std::vector<Placed*>& instances, const char* why, std::vector<InstanceName>& names,
               std::string& description) {
  for (const Placed* placed : std::exchange(instances, {})) {
    names.emplace_back(placed->assignment->id, placed->assignment->host);
    absl::StrAppend(&description, description.empty() ? "" : "; ", placed->assignment->id, " on ",
                    placed->assignment->host, why);
  }
}

}  // namespace

void Slot::Stop(Planning& planning, Placed& placed, const std::string& reason) {
  STELE_CHECK(!placed.assignment->stop && std::ranges::count(live, &placed) == 1);
  SetStaying(placed, false);
  std::erase(live, &placed);
  stopping.push_back(&placed);
  Assignment assignment = *placed.assignment;
  assignment.stop = true;
  assignment.tried = tried;
  planning.plan.actions.push_back(
      {absl::StrCat("stopping ", assignment.id, " on ", assignment.host, ": ", reason),
       std::move(assignment)});
}

void Slot::GiveUp(Planning& planning, Placed& placed) {
  tried = placed.assignment->tried;
  tried.push_back(placed.assignment->host);
  Stop(planning, placed, "its host cannot start it");
}

void Slot::Close(Planning& planning, const std::string& reason) {
  RemoveGone(planning, /*also_lost=*/true);
  while (!live.empty()) Stop(planning, *live.back(), reason);
}

void Slot::RemoveGone(Planning& planning, bool also_lost) {
  std::vector<Placed*> kept;
  if (!also_lost) kept.swap(lost);
  Action action;
  MoveGoneTo(action);
  lost.swap(kept);
  if (!action.description.empty()) planning.plan.actions.push_back(std::move(action));
}

void Slot::MoveGoneTo(Action& action) {
  TakeNames(stopped, " has stopped", action.stopped, action.description);
  TakeNames(lost, " is lost", action.lost, action.description);
  TakeNames(abandoned, " is lost", action.lost, action.description);
}

bool Slot::MustWait(const JobSpec& spec, bool stops_first) const {
  const auto is_exclusive = [&spec](const Placed* placed) {
    return spec.container.exclusive || placed->assignment->container.exclusive;
  };
  return std::ranges::any_of(stopping, is_exclusive) || (stops_first && IsEmptying());
}

bool Slot::IsEmptying() const {
  return std::ranges::any_of(stopping, [](const Placed* placed) {
    return placed->load != nullptr && placed->load->host->problem.empty();
  });
}

std::map<int64_t, Slot> SlotsOf(const Planning& planning, std::vector<Placed>& instances) {
  std::map<int64_t, Slot> slots;
  for (Placed& placed : instances) {
    const Assignment& assignment = *placed.assignment;
    Slot& slot = slots[assignment.slot];
    if (placed.staying || slot.home == nullptr) slot.home = placed.load;
    if (assignment.stop && std::ranges::contains(assignment.tried, assignment.host) &&
        assignment.tried.size() > slot.tried.size()) {
      slot.tried = assignment.tried;
    }
    const bool is_lost = placed.load == nullptr && planning.lost_hosts.contains(assignment.host);
    if (assignment.stop && placed.Is(InstanceStatus::State::kStopped)) {
      Occupy(placed.load, assignment, -1);
      slot.stopped.push_back(&placed);
    } else if (assignment.stop) {
      (is_lost ? slot.abandoned : slot.stopping).push_back(&placed);
    } else if (is_lost && !assignment.finished) {
      const bool is_forgotten = planning.forgotten_hosts.contains(assignment.host);
      (is_forgotten ? slot.abandoned : slot.lost).push_back(&placed);
    } else {
      slot.live.insert(placed.staying ? slot.live.end() : slot.live.begin(), &placed);
    }
  }
  for (auto& [number, slot] : slots) {
    // The last live instance stays, because its replacement may have been lost.
    if (!slot.live.empty()) SetStaying(*slot.live.back(), true);
  }
  return slots;
}

}  // namespace stele::fleet
