#include <algorithm>
#include <map>
#include <utility>

#include "absl/strings/str_cat.h"
#include "src/fleet/compose/installation.h"
#include "src/fleet/model/data.h"
#include "src/fleet/model/keys.h"
#include "src/fleet/model/text.h"
#include "src/fleet/model/volume_records.h"
#include "src/fleet/scheduler/plan.h"
#include "src/fleet/scheduler/succession.h"
#include "tests/fleet/sim/random_history.h"
#include "tests/fleet/sim/world.h"

namespace stele::fleet::sim {
namespace {

class DataHistory {
 public:
  DataHistory(uint64_t seed, PlantedBug bug) : world_(seed), time_(world_.time), bug_(bug) {
    for (int64_t count = 2 + time_.Below(2); count > 0; --count) {
      SimHost& host = world_.AddHost();
      host.on_start = [this, &host](const SimHost&, const SimContainer& started) {
        Check(host, started.assignment);
      };
    }
  }

  HistoryResult Run() {
    for (int step = 0; step < 40 && time_.violation().empty(); ++step) {
      const int64_t kind = step < 2 ? 0 : time_.Below(22);
      time_.Trace("user", absl::StrCat("step ", kind));
      if (kind < 7) Apply(time_.Chance(50) ? "shop" : "blog");
      if (kind >= 7 && kind < 10) Move();
      if (kind == 10 || kind == 11) snapshots_.push_back(world_.store.Snapshot(""));
      if (kind == 12 || kind == 13) ReplaceStore();
      if (kind >= 14 && kind < 17) Accept();
      if (kind >= 17 && kind < 20) Fault();
      if (kind >= 20) Import();
      time_.RunFor(time_.Millis(0, time_.Chance(30) ? 300 : 12'000));
    }
    if (time_.violation().empty() && bug_ == PlantedBug::kNone) Converge();
    return {time_.violation(), time_.trace(), world_.Starts()};
  }

 private:
  const FleetState& state() const { return world_.store.state(); }
  size_t Any(size_t count) { return static_cast<size_t>(time_.Below(static_cast<int64_t>(count))); }

  void Check(SimHost& host, const Assignment& started) {
    for (const std::string& name : VolumesOf(started)) {
      const std::string& project = started.container.project;
      const SimData& data = host.data.try_emplace(name, SimData{project, ++last_id_}).first->second;
      const std::string where = absl::StrCat(started.id, " on ", started.host, " has ", name);
      if (data.project != project) time_.Violate(where + " of a foreign project");
      if (std::exchange(written_[data.id], data.moves) > data.moves) {
        time_.Violate(where + " in an older generation");
      }
      for (const auto& [id, other] : host.containers) {
        if (id != started.id && other.IsRunning() && IsAmong(name, VolumesOf(other.assignment))) {
          time_.Violate(absl::StrCat(where, " as a second writer beside ", id));
        }
      }
    }
  }

  // Either service may have the volume, and the other one may be gone.
  void Apply(const std::string& project) {
    ComposeFile file = {.jobs = {}, .warnings = {}, .project = project};
    Strings services = time_.Chance(60) ? Strings{"db", "sql"} : Strings{"sql", "db"};
    if (time_.Chance(60)) services.pop_back();
    for (const std::string& service : services) {
      file.services.insert(service);
      file.jobs.push_back({service, {{.image = "v1", .project = project, .service = service}}});
    }
    file.jobs[0].spec.container.mounts = {
        {Mount::Type::kVolume, "data", "/data", false, ProjectVolumeName(project, "data"), true}};
    Installation installation = Install(file, state(), /*prunes=*/true).value();
    for (const std::string& job : installation.orphans) world_.Put(JobKey(job), std::nullopt);
    for (JobRequest& job : installation.jobs) {
      if (bug_ == PlantedBug::kNoSharers) job.sharers.reset();
      world_.Deploy(job);
    }
  }

  // The steps of `stele fleet volumes move`.
  void Move() {
    const size_t from = Any(world_.hosts.size());
    SimHost& source = world_.hosts[from];
    SimHost& target = world_.hosts[(from + 1) % world_.hosts.size()];
    const auto found = std::ranges::find_if(state().volumes, [&](const auto& each) {
      return each.first.second == source.host.name && IsActive(each.second.volume);
    });
    if (found == state().volumes.end() || !IsCurrent(found->second.volume)) return;
    Volume copy = found->second.volume;
    copy.host = target.host.name;
    copy.content = absl::StrCat(++last_id_);
    const auto is_available = [this](const auto& host) {
      return state().hosts.contains(host.name) && state().hosts.at(host.name).host->problem.empty();
    };
    if (!is_available(source.host) || !is_available(target.host) ||
        !source.data.contains(copy.name) || RivalsOf(state(), copy).size() != 1) {
      return;
    }
    const std::string ticket = TransferKey(source.host.name, copy.content);
    world_.Put(ticket, Encode(Transfer{.volumes = {copy.name}, .holds = true}));
    const auto is_held = [&] {
      return world_.agents[from] != nullptr &&
             world_.agents[from]->agent().HasSurrendered({copy.name});
    };
    Transaction change = {{}, {{ticket, std::nullopt}}};
    if (world_.Until(is_held, absl::Seconds(20)) != absl::InfiniteDuration() && time_.Chance(80)) {
      ++(target.data[copy.content] = source.data.at(copy.name)).moves;
      if (time_.Chance(50)) Fault();
      time_.Trace("user", absl::StrCat("moving ", copy.name, " to ", copy.host));
      change.Append(ActivateCopy(state(), copy));
    }
    world_.store.Commit(change).IgnoreError();
  }

  // `stele fleet volumes import` of the present data, just after the containers have crashed.
  void Import() {
    if (state().volumes.empty()) return;
    const auto chosen = static_cast<int64_t>(Any(state().volumes.size()));
    const auto key = std::next(state().volumes.begin(), chosen)->first;
    SimHost& host = *std::ranges::find(world_.hosts, key.second,
                                       [](const SimHost& each) { return each.host.name; });
    for (const auto& [id, container] : host.containers) host.Exit(id, 1);
    time_.RunFor(time_.Millis(0, 600));
    if (!state().volumes.contains(key) || !host.data.contains(key.first)) return;
    Volume copy = state().volumes.at(key).volume;
    if (!IsCurrent(copy)) return;
    copy.content = absl::StrCat(++last_id_);
    host.data[copy.content] = host.data.at(copy.name);
    time_.Trace("user", absl::StrCat("importing ", copy.name, " on ", copy.host));
    world_.store.Commit(ActivateCopy(state(), copy)).IgnoreError();
  }

  // Whether the records and the host's agent agree that this is the copy to use. A real agent is
  // asked only after it has seen the command's ticket, so it knows of a pending copy.
  bool IsCurrent(const Volume& copy) const {
    const auto& agent = world_.agents[static_cast<size_t>(copy.host.back() - '0')];
    return IsActive(copy) && !copy.pending && !copy.origin.empty() &&
           RivalsOf(state(), copy).size() == 1 && agent != nullptr &&
           agent->agent().DoubtAbout(copy.name).empty();
  }

  void ReplaceStore() {
    const Changes& snapshot = snapshots_[Any(snapshots_.size())];
    time_.Trace("fault", absl::StrCat("the store returns to revision ", snapshot.revision));
    for (SimHost& host : world_.hosts) {
      if (bug_ == PlantedBug::kNoLabels) host.labels.clear();
    }
    world_.store.Restore(snapshot);
  }

  // As the manual says: when all hosts are up.
  void Accept() {
    time_.RunFor(absl::Seconds(60));
    world_.AcceptStore();
  }

  void Fault() {
    const size_t index = Any(world_.hosts.size());
    const int64_t kind = time_.Below(4);
    time_.Trace("fault", absl::StrCat(kind, " on h", index));
    if (kind == 0) world_.KillAgent(index);
    if (kind == 1 || kind == 2) world_.KillHost(index);
    if (kind >= 2) world_.hosts[index].is_cut_off = true;
    time_.After(time_.Millis(0, 40'000), [this, index] { world_.hosts[index].is_cut_off = false; });
    time_.After(time_.Millis(0, 30'000), [this, index] {
      if (world_.agents[index] == nullptr) world_.StartAgent(index);
    });
  }

  // Each job runs, or says what an operator must decide.
  void Converge() {
    Accept();
    for (const char* project : {"shop", "blog"}) Apply(project);
    time_.RunFor(absl::Minutes(2));
    const Plan plan = Schedule(state(), {time_.wall()});
    if (!plan.actions.empty()) time_.Violate("left to do: " + plan.actions.front().description);
    for (const auto& [name, instance] : state().instances) {
      if (instance.status && (instance.status->stable || instance.status->needs_operator)) continue;
      time_.Violate(name.first +
                    " is stuck: " + instance.status.value_or(InstanceStatus()).message);
    }
  }

  World world_;
  Timeline& time_;
  const PlantedBug bug_;
  std::vector<Changes> snapshots_ = {{true, 1}};  // the first is an empty store
  std::map<int64_t, int64_t> written_;  // by the ID of the data: the moves of the copy last used
  int64_t last_id_ = 0;
};

}  // namespace

HistoryResult RunDataHistory(uint64_t seed, PlantedBug bug) { return DataHistory(seed, bug).Run(); }

}  // namespace stele::fleet::sim
