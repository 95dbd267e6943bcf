#include "src/fleet/agent/supervisor.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "src/fleet/model/databases.h"

namespace stele::fleet {
namespace {

// After a reboot most saved assignments have moved, so the store gets time to say so.
constexpr absl::Duration kStorePatience = absl::Seconds(5);
constexpr absl::Duration kListPause = absl::Milliseconds(100);
constexpr absl::Duration kListRetry = absl::Seconds(1);
// Docker 20.10 announces an exit before its list shows it.
constexpr absl::Duration kEventLead = absl::Seconds(1);
// In case an event of the engine was missed.
constexpr absl::Duration kListInterval = absl::Seconds(10);
constexpr absl::Duration kEnginePatience = absl::Seconds(5);

}  // namespace

Supervisor::Supervisor(Engine& engine, Machine& machine, Reporter& reporter, const Host& host)
    : engine_(engine),
      machine_(machine),
      reporter_(reporter),
      host_(host),
      saved_(machine.LoadAssignments()),
      use_saved_at_(machine.Now().uptime + kStorePatience) {
  for (const Assignment& assignment : saved_) RunnerOf(assignment.id).Assign(assignment);
}

void Supervisor::Assign(const FleetState& view) {
  has_heard_store_ = true;
  malformed_.clear();
  for (const auto& [id, host] : view.malformed_assignments) malformed_.insert(id);
  for (const auto& [name, instance] : view.instances) {
    if (instance.assignment) RunnerOf(name.first).Assign(instance.assignment);
  }
  std::vector<Assignment> assignments;
  for (const auto& [id, runner] : runners_) {
    // An instance with a malformed record goes on as it was last told.
    if (!view.instances.contains({id, host_.name}) && !malformed_.contains(id)) runner->Assign({});
    if (runner->assignment()) assignments.push_back(*runner->assignment());
  }
  if (assignments == saved_) return;
  saved_ = std::move(assignments);
  machine_.SaveAssignments(saved_);
}

void Supervisor::OnEngineEvent() {
  is_listing_wanted_ = true;
  list_again_at_ = machine_.Now().uptime + kEventLead;
}

void Supervisor::Step(Tick& tick, Uptime permit, const BarrierFinder& barrier_of) {
  if (has_listed_ && (has_heard_store_ || tick.Reached(use_saved_at_))) {
    for (const auto& [id, runner] : runners_) {
      const std::optional<Assignment>& assignment = runner->assignment();
      if (!assignment && (!has_heard_store_ || malformed_.contains(id))) continue;
      std::optional<instance::Barrier> barrier;
      if (assignment) barrier = barrier_of(*assignment);
      if (assignment && !barrier && runner->occupant() == nullptr) {
        barrier = OtherWriterOf(*assignment);
      }
      runner->Step(tick, {.may_be_in_discovery = reporter_.MayBeInDiscovery(id),
                          .permit = permit,
                          .has_room = [&] { return HasRoomFor(*assignment); },
                          .barrier = std::move(barrier)});
      const std::optional<InstanceStatus> status = runner->status();
      if (assignment && status) reporter_.Set(*assignment, *status);
      if (!assignment) reporter_.Forget(id);
      if (runner->NeedsListing()) is_listing_wanted_ = true;
    }
    std::erase_if(runners_, [](const auto& each) { return each.second->IsDone(); });
  }
  ListIfDue(tick);
}

InstanceRunner& Supervisor::RunnerOf(const std::string& instance) {
  std::shared_ptr<InstanceRunner>& runner = runners_[instance];
  if (runner == nullptr) {
    runner = std::make_shared<InstanceRunner>(engine_, machine_, host_.allows, instance);
  }
  return *runner;
}

void Supervisor::ListIfDue(Tick& tick) {
  if (tick.Reached(list_again_at_)) {
    list_again_at_ = kNever;
    is_listing_wanted_ = true;
  }
  if (!(is_listing_wanted_ || tick.Reached(list_by_)) || !tick.Reached(list_not_before_)) return;
  is_listing_wanted_ = false;
  list_not_before_ = kNever;
  std::map<std::string, int64_t> ended_calls;
  for (const auto& [id, runner] : runners_) ended_calls[id] = runner->ended_calls();
  engine_.List([this, ended_calls](const absl::StatusOr<std::vector<Container>>& containers) {
    const Uptime now = machine_.Now().uptime;
    list_not_before_ = now + (containers.ok() ? kListPause : kListRetry);
    list_by_ = containers.ok() ? now + kListInterval : now;
    failing_since_ = containers.ok() ? kNever : std::min(failing_since_, now);
    if (containers.ok()) {
      if (!std::exchange(problem_, "").empty()) machine_.Info("the container engine is back");
      TakeListing(*containers, ended_calls);
    } else if (problem_.empty() && (!has_listed_ || now >= failing_since_ + kEnginePatience)) {
      problem_ = std::string(containers.status().message());
      machine_.Warn(problem_);
    }
  });
}

void Supervisor::TakeListing(const std::vector<Container>& containers,
                             const std::map<std::string, int64_t>& ended_calls) {
  has_listed_ = true;
  std::map<std::string, const Container*> listed;
  for (const Container& container : containers) {
    listed[container.instance] = &container;
    // One that had a runner when the listing began, and has none now, was removed since.
    if (!ended_calls.contains(container.instance)) RunnerOf(container.instance);
  }
  for (const auto& [id, runner] : runners_) {
    const auto then = ended_calls.find(id);
    runner->Observe(listed[id], then == ended_calls.end() ? 0 : then->second);
  }
}

bool Supervisor::HasLeftovers() const {
  return !has_listed_ || std::ranges::any_of(runners_, [this](const auto& each) {
    return !each.second->assignment() && each.second->occupant() != nullptr &&
           !malformed_.contains(each.first);
  });
}

bool Supervisor::HasFormerInstances() const {
  if (!has_listed_ || reporter_.HasReportsToDelete()) return true;
  return std::ranges::any_of(runners_, [this](const auto& each) {
    return !each.second->assignment() && !malformed_.contains(each.first);
  });
}

bool Supervisor::MayRun(const std::function<bool(const Assignment&)>& matches) const {
  if (HasLeftovers()) return true;
  return std::ranges::any_of(runners_, [&matches](const auto& each) {
    const InstanceRunner& runner = *each.second;
    return runner.assignment() && runner.occupant() != nullptr && matches(*runner.assignment());
  });
}

std::optional<instance::Barrier> Supervisor::OtherWriterOf(const Assignment& assignment) const {
  if (LabelsFor(assignment).empty()) return std::nullopt;
  // Nothing tells which volumes they have.
  if (HasLeftovers()) return instance::Barrier{"waiting for former containers on the host to stop"};
  for (const auto& [id, runner] : runners_) {
    if (!runner->assignment() || runner->occupant() == nullptr) continue;
    const Assignment& other = *runner->assignment();
    if (const Mount* data =
            CommonDatabase(assignment.job, assignment.container, other.job, other.container)) {
      return instance::Barrier{absl::StrCat("waiting until ", other.id,
                                            " stops, because two database servers would damage ",
                                            data->source, "; give each its own volume or host"),
                               !other.stop};
    }
    const std::string volume = ContestedVolume(assignment, other);
    if (volume.empty()) continue;
    return instance::Barrier{absl::StrCat("waiting until ", other.job, " stops writing to ", volume,
                                          ", because no Compose file has the two share it"),
                             !other.stop};
  }
  return std::nullopt;
}

bool Supervisor::HasRoomFor(const Assignment& assignment) const {
  Resources used = Reserved(assignment.container);
  const Strings ports = FixedPorts(assignment);
  for (const auto& [id, runner] : runners_) {
    const Container* other = runner->occupant();
    if (other == nullptr) continue;
    if (!assignment.address.empty() && other->address == assignment.address) return false;
    used.memory_bytes += other->reserved.memory_bytes;
    used.cpu_millis += other->reserved.cpu_millis;
    if (std::ranges::find_first_of(ports, other->fixed_ports) != ports.end()) return false;
  }
  return used.memory_bytes <= host_.capacity.memory_bytes &&
         used.cpu_millis <= host_.capacity.cpu_millis;
}

}  // namespace stele::fleet
