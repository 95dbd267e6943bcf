#include "src/fleet/scheduler/placer.h"

#include <algorithm>
#include <map>
#include <tuple>

#include "absl/strings/str_cat.h"

namespace stele::fleet {

Placer::Placer(Planning& planning, const Demand& demand, const JobData& data)
    : planning_(planning), demand_(demand), data_(data) {
  for (const Job* job : planning.data.SharersOf(data)) {
    sharers_.push_back(planning.cluster.DemandOf(job->name, job->current.spec));
  }
}

MaybeRefusal Placer::RefusalOf(const HostLoad& load, const PlacementRequest& request,
                               bool is_held) const {
  if (MaybeRefusal obstacle = Obstacle(load, demand_)) return obstacle;
  const std::string& host = load.host->name;
  if (std::string volume = planning_.data.RemovalOn(host, data_); !volume.empty()) {
    return Refusal{Refusal::Kind::kRemovingVolume, std::move(volume)};
  }
  if (std::string older = planning_.data.OlderCopyOn(host, data_, request.slot); !older.empty()) {
    return Refusal{Refusal::Kind::kOlderCopy, std::move(older)};
  }
  if (is_held) return std::nullopt;
  if (std::ranges::contains(request.tried, host)) return Refusal{Refusal::Kind::kCannotStart};
  // The first of the jobs that share a volume chooses for all.
  Resources wanted = demand_.reserved;
  for (const Demand& sharer : sharers_) {
    if (load.Of(sharer.job).all > 0) continue;
    wanted.memory_bytes += sharer.reserved.memory_bytes;
    wanted.cpu_millis += sharer.reserved.cpu_millis;
    Demand together = sharer;
    together.reserved = wanted;
    const MaybeRefusal theirs = Obstacle(load, together);
    if (theirs && theirs->kind != Refusal::Kind::kLacksJob) {
      return Refusal{Refusal::Kind::kSharer, absl::StrCat(sharer.job, ": ", Describe(theirs))};
    }
  }
  return std::nullopt;
}

HostLoad* Placer::Choose(const PlacementRequest& request) {
  const std::optional<Hold> hold = planning_.data.HoldOf(data_, request.slot);
  const auto takes = [&](const HostLoad& load) {
    return (!hold || hold->hosts.contains(load.host->name)) &&
           !RefusalOf(load, request, hold.has_value());
  };
  if (request.home != nullptr && takes(*request.home)) return request.home;
  if (data_.job.global) return nullptr;
  if (!hold) {
    if (!picker_) picker_.emplace(planning_.cluster.hosts(), demand_);
    HostLoad* best = picker_->Best();
    if (best == nullptr || takes(*best)) return best;
  }
  const auto rank = [this](const HostLoad& load) {
    return std::tuple(load.Of(demand_.job).staying, load.staying);
  };
  HostLoad* best = nullptr;
  for (HostLoad& load : planning_.cluster.hosts()) {
    if ((best == nullptr || rank(load) < rank(*best)) && takes(load)) best = &load;
  }
  return best;
}

std::string Placer::Explain(const PlacementRequest& request) const {
  const std::vector<HostLoad>& hosts = planning_.cluster.hosts();
  const std::optional<Hold> hold = planning_.data.HoldOf(data_, request.slot);
  if (hold && hold->hosts.empty()) return hold->problem;
  if (hold) {
    const std::string& name = *hold->hosts.begin();
    const auto load = std::ranges::find(hosts, name, [](auto& each) { return each.host->name; });
    return absl::StrCat(
        "it waits for its ", hold->volume, " on ", name, ": ",
        load == hosts.end() ? "down" : Describe(RefusalOf(*load, request, true)),
        "; `stele fleet volumes release` lets it start empty elsewhere",
        load == hosts.end() ? "" : ", and `stele fleet volumes move` takes a volume along");
  }
  if (data_.job.global && request.home != nullptr) {
    return absl::StrCat(request.home->host->name, ": ",
                        Describe(RefusalOf(*request.home, request, false)));
  }
  if (hosts.empty()) return "no host is up; start stele-agent on one";
  std::map<std::string, int64_t> counts;
  for (const HostLoad& load : hosts) {
    if (const MaybeRefusal refusal = RefusalOf(load, request, false)) ++counts[Describe(refusal)];
  }
  std::string text;
  for (const auto& [reason, count] : counts) {
    absl::StrAppend(&text, text.empty() ? "" : "; ", count,
                    count == 1 ? " host: " : " hosts: ", reason);
  }
  return text;
}

void Placer::Count(const HostLoad& load) {
  if (picker_) picker_->Count(load);
}

bool Placer::FitsBesides(const HostLoad& load) const {
  return std::ranges::any_of(planning_.cluster.hosts(), [&](const HostLoad& other) {
    return &other != &load && !Obstacle(other, demand_);
  });
}

}  // namespace stele::fleet
