#include "src/fleet/agent/agent.h"

#include <utility>

#include "src/fleet/model/keys.h"

namespace stele::fleet {
namespace {

// Between the end of an exclusive instance and the earliest expiry of the lease. It covers the time
// that the kernel takes to end a container, and clocks that run at different rates.
constexpr absl::Duration kFenceMargin = absl::Seconds(1);

}  // namespace

Agent::Agent(AgentOptions options, Store& store, Engine& engine, Machine& machine)
    : options_(std::move(options)),
      machine_(machine),
      presence_(store, machine, view_, options_.host, options_.ttl_seconds),
      reporter_(store, machine, options_.host, options_.domain),
      supervisor_(engine, machine, reporter_, options_.host),
      volumes_(store, engine, machine, view_, options_.host.name),
      scheduler_(store, machine, options_.host.name) {
  subscription_ = store.Follow(HostPrefix(options_.host.name), [this](const Changes& changes) {
    for (const std::string& message : view_.Apply(changes)) machine_.Warn(message);
    reporter_.Observe(changes);
    // The assignments of a name that another host holds are not this host's.
    const auto record = view_.hosts.find(options_.host.name);
    const bool is_foreign = record != view_.hosts.end() && record->second.host &&
                            record->second.host->address != options_.host.address;
    if (!is_foreign) supervisor_.Assign(view_);
  });
}

Uptime Agent::Step() {
  Tick tick = machine_.Now();
  presence_.set_problem(supervisor_.problem());
  presence_.Step(tick);
  // The view shows this lease, so it also shows every assignment that was taken away before the
  // host registered. From then on the scheduler takes none away until the lease has expired.
  const int64_t lease = presence_.registered_lease();
  supervisor_.Step(
      tick, lease != 0 ? presence_.certain_until() - kFenceMargin : -absl::InfiniteDuration());
  reporter_.Step(tick, lease);
  volumes_.Step(tick, lease);
  scheduler_.Step(tick, lease, presence_.settled_at());
  return tick.next;
}

bool Agent::IsHealthy() const {
  return presence_.registered_lease() != 0 && machine_.Now().uptime < presence_.certain_until() &&
         supervisor_.has_listed() && supervisor_.problem().empty();
}

}  // namespace stele::fleet
