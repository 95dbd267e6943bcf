#include "tests/fleet/sim/random_history.h"

#include "absl/strings/str_cat.h"
#include "src/fleet/model/deployment.h"
#include "src/fleet/model/keys.h"
#include "src/fleet/model/records.h"
#include "tests/fleet/sim/world.h"

namespace stele::fleet::sim {
namespace {

constexpr int kSteps = 60;
constexpr int64_t kJobs = 5;

bool IsBroken(const std::string& image) {
  return image == "crashes" || image == "deaf" || image == "missing";
}

class History {
 public:
  History(uint64_t seed, PlantedBug bug) : world_(seed), time_(world_.time) {
    world_.store.ignores_guards = bug == PlantedBug::kNoGuards;
    world_.store.forgets_volumes = bug == PlantedBug::kNoVolumeRecords;
    for (int64_t count = 2 + time_.Below(5); count > 0; --count) {
      SimHost& host = world_.AddHost({{"zone", time_.Chance(50) ? "a" : "b"}});
      host.wall_skew = time_.Millis(-500, 500);
      host.has_no_fence = bug == PlantedBug::kNoFence;
    }
  }

  HistoryResult Run() {
    for (int step = 0; step < kSteps && time_.violation().empty(); ++step) {
      if (step < 3 || time_.Chance(45)) {
        Command(time_.Below(kJobs));
      } else {
        Fault(static_cast<size_t>(time_.Below(std::ssize(world_.hosts))));
      }
      time_.RunFor(time_.Chance(30) ? time_.Millis(0, 500) : time_.Millis(0, 12'000));
    }
    // A scheduler whose records are dropped never falls silent, which is not the fault to find.
    if (time_.violation().empty() && !world_.store.forgets_volumes) Converge();
    return {time_.violation(), time_.trace(), world_.Starts()};
  }

 private:
  // j0 and j1 are always exclusive. Only j4 may be global, and it has no data.
  JobRequest RandomRequest(int64_t number) {
    JobRequest request = {absl::StrCat("j", number), {{absl::StrCat("v", time_.Below(3))}}};
    ContainerSpec& container = request.spec.container;
    Placement& placement = request.spec.placement;
    const auto other = [&] {
      return absl::StrCat("j", (number + 1 + time_.Below(kJobs - 1)) % kJobs);
    };
    container.exclusive = number < 2;
    container.limits = {(1 + time_.Below(6)) * 50 * kMiB, time_.Below(4) * 300};
    if (time_.Chance(70)) container.ports = {{80, time_.Chance(25) ? 8080 + time_.Below(2) : 0}};
    if (time_.Chance(30) && !container.ports.empty()) {
      container.health = {.http_path = "/", .interval = absl::Seconds(2)};
    }
    if (time_.Chance(15)) {
      container.image = Strings{"crashes", "deaf", "missing"}[static_cast<size_t>(time_.Below(3))];
    }
    if (time_.Chance(8)) {
      container.image = "batch";
      container.restart.condition = RestartPolicy::Condition::kOnFailure;
    }
    if (number < 4 && time_.Chance(10)) container.image = absl::StrCat("db", time_.Below(2));
    if (number < 4 && time_.Chance(15)) {
      container.mounts = {{Mount::Type::kVolume, "data", "/data"}};
    }
    if ((number == 2 || number == 3) && time_.Chance(15)) {
      container.mounts = {{Mount::Type::kVolume, "both", "/data", false, "stele-p.both", true}};
    }
    if (time_.Chance(50)) container.networks = {{"p_default", {request.name}}};
    if (!container.networks.empty() && number % 2 == 1) request.spec.domains = {{request.name, 80}};
    container.ready_timeout = absl::Seconds(10);
    if (time_.Chance(15)) placement.constraints = {{"label.zone", "a", time_.Chance(50)}};
    if (time_.Chance(15)) placement.spread_by = "label.zone";
    if (time_.Chance(10)) placement.beside = {other()};
    if (time_.Chance(10) && placement.beside.empty()) placement.not_beside = {other()};
    if (time_.Chance(10)) placement.max_per_host = 1 + time_.Below(2);
    request.spec.update = {time_.Below(3), static_cast<UpdatePolicy::Order>(time_.Below(3)),
                           static_cast<UpdatePolicy::OnFailure>(time_.Below(3))};
    request.global = number == 4 && time_.Chance(35);
    if (!request.global) request.count = 1 + time_.Below(container.exclusive ? 2 : 6);
    if (time_.Chance(15)) request.duration = time_.Millis(1000, 90'000);
    return request;
  }

  void Command(int64_t number) {
    const std::string job = absl::StrCat("j", number);
    const std::string host = absl::StrCat("h", time_.Below(std::ssize(world_.hosts)));
    const int64_t kind = time_.Below(20);
    time_.Trace("user", absl::StrCat("command ", kind, " for ", job, " or ", host));
    if (kind < 10) return world_.Deploy(RandomRequest(number));
    if (kind < 13) {
      const auto span = time_.Chance(50) ? std::optional(time_.Millis(1000, 40'000)) : std::nullopt;
      return world_.Edit(
          job, [&](const Job& old) { return Scale(old, time_.Below(7), span, time_.wall()); });
    }
    if (kind == 13) {
      return world_.Edit(job, [](const Job& old) { return RollBack(old, "by hand"); });
    }
    if (kind == 14) return world_.Edit(job, [](const Job& old) { return Restart(old); });
    if (kind == 15) return world_.Put(JobKey(job), std::nullopt);
    if (kind < 18) return world_.Put(DrainKey(host), Encode(Drain{"", time_.Chance(30)}));
    world_.Put(DrainKey(host), std::nullopt);
  }

  void Fault(size_t index) {
    SimHost& host = world_.hosts[index];
    const absl::Duration span = time_.Chance(40) ? time_.Millis(0, 6000) : time_.Millis(0, 40'000);
    const auto during = [&](const char* what, const std::function<void(bool)>& set) {
      time_.Trace("fault",
                  absl::StrCat(what, " ", host.host.name, " ", absl::FormatDuration(span)));
      set(true);
      time_.After(span, [set] { set(false); });
    };
    const auto revive = [this, index] {
      if (world_.agents[index] == nullptr) world_.StartAgent(index);
    };
    switch (time_.Below(10)) {
      case 0:
        return during("kill the agent of",
                      [=, this](bool on) { on ? world_.KillAgent(index) : revive(); });
      case 1:
        return during("kill", [=, this](bool on) { on ? world_.KillHost(index) : revive(); });
      case 2:
        return during("pause the agent of", [this, index](bool on) {
          if (world_.agents[index] != nullptr) world_.agents[index]->SetPaused(on);
        });
      case 3:
        return during("cut off", [&host](bool on) { host.is_cut_off = on; });
      case 4:
        return during("slow down", [&host](bool on) { host.is_slow = on; });
      case 5:
        return during("stop the engine of", [&host](bool on) { host.is_engine_up = !on; });
      case 6:
        return during("stop the store, not", [this](bool on) { world_.store.SetUp(!on); });
      case 7:
        return during("cut off all, like", [this](bool on) {
          for (SimHost& each : world_.hosts) each.is_cut_off = on;
        });
      case 8:
        return during("fill the disk of", [&host](bool on) { host.is_full = on; });
      default:
        time_.Trace("fault", "containers end on " + host.host.name);
        for (const auto& [id, container] : std::map(host.containers)) {
          if (time_.Chance(50)) host.Exit(id, 1);
          if (time_.Chance(10)) host.containers.erase(id);
        }
    }
  }

  void Converge() {
    time_.RunFor(absl::Seconds(70));
    time_.Trace("user", "the faults are over");
    for (const SimHost& host : world_.hosts) world_.Put(DrainKey(host.host.name), std::nullopt);
    const auto is_converged = [this] {
      Repair();
      time_.RunFor(absl::Seconds(2));
      return world_.Divergence().empty();
    };
    // Durations may still end, and a converged fleet may still be rebalanced.
    for (int round = 0; round < 6; ++round) {
      if (world_.Until(is_converged, absl::Minutes(10)) == absl::InfiniteDuration()) {
        return time_.Violate("no convergence: " + world_.Divergence());
      }
      const int64_t plans = world_.store.state().sequence;
      time_.RunFor(absl::Seconds(35));
      if (world_.store.state().sequence == plans && world_.Divergence().empty()) return;
    }
    time_.Violate("the fleet does not fall silent");
  }

  // A user deploys a working image where a job has none, or its update is paused.
  void Repair() {
    for (const auto& [name, stored] : std::map(world_.store.state().jobs)) {
      const Job& job = *stored.job;
      JobRequest request = {name, job.current.spec, {}, job.global, job.duration};
      if (IsBroken(request.spec.container.image) || job.rollout == Job::Rollout::kPaused) {
        request.spec.container.image = "repaired";
        world_.Deploy(request);
      }
    }
  }

  World world_;
  Timeline& time_;
};

}  // namespace

HistoryResult RunHistory(uint64_t seed, PlantedBug bug) { return History(seed, bug).Run(); }

}  // namespace stele::fleet::sim
