#include "src/fleet/agent/volume_keeper.h"

#include <algorithm>
#include <optional>
#include <set>

#include "absl/strings/str_cat.h"
#include "src/fleet/model/keys.h"
#include "src/fleet/model/records.h"
#include "src/fleet/model/text.h"
#include "src/fleet/scheduler/succession.h"

namespace stele::fleet {
namespace {

// Also the time that the view gets to show the last change.
constexpr absl::Duration kVolumePause = absl::Milliseconds(300);
constexpr absl::Duration kVolumeRetry = absl::Seconds(2);
constexpr absl::Duration kVolumeListInterval = absl::Seconds(30);

}  // namespace

VolumeKeeper::VolumeKeeper(Store& store, Engine& engine, Machine& machine, const FleetState& view,
                           const Continuity& continuity, std::string host)
    : store_(store),
      engine_(engine),
      machine_(machine),
      view_(view),
      continuity_(continuity),
      host_(std::move(host)) {}

void VolumeKeeper::Observe(const Changes& changes) {
  const std::string prefix = VolumeKey(host_, "");
  const auto is_volume = [&prefix](const Entry& entry) { return entry.key.starts_with(prefix); };
  if (changes.is_snapshot) is_listed_ = false;
  if (changes.is_snapshot || std::ranges::any_of(changes.entries, is_volume)) {
    list_at_ = commit_at_ = absl::ZeroDuration();
  }
}

void VolumeKeeper::Step(Tick& tick, int64_t lease,
                        const std::function<bool(const std::string&)>& is_mounted) {
  if (is_busy_) return;
  if (tick.Reached(list_at_)) return List();
  if (lease == 0 || !is_listed_ || !tick.Reached(commit_at_)) return;
  if (Transaction records = Corrections(); !records.writes.empty()) {
    return Commit(std::move(records));
  }
  for (const auto& [name, stored] : view_.volumes) {
    // A full disk cannot be marked, and a removal is what helps then.
    const bool has_work = stored.volume.remove
                              ? continuity_.problem().empty()
                              : continuity_.IsMarked() && NeedsLabel(stored.volume);
    if (!has_work || !tick.Reached(retry_at_[name.first])) continue;
    // The engine lists a container as stopped for some time after it has mounted the former data.
    if (stored.volume.pending && !stored.volume.remove && is_mounted(name.first)) continue;
    retry_at_.erase(name.first);
    return stored.volume.remove ? Remove(stored) : Label(stored.volume);
  }
}

const Volume* VolumeKeeper::LabelNamed(const std::string& name) const {
  if (!found_) return nullptr;
  const auto local = found_->find(name);
  return local == found_->end() || !local->second.label ? nullptr : &*local->second.label;
}

Transaction VolumeKeeper::Corrections() const {
  Transaction records;
  const bool is_continuous = continuity_.IsContinuous();
  for (const auto& [name, local] : *found_) {
    const auto stored = view_.volumes.find({name, host_});
    const bool is_recorded = stored != view_.volumes.end();
    // `volumes rm` only forgets an external volume, which must then stay forgotten.
    if (is_recorded ? !local.label : !IsOwnVolume(name) && (is_continuous || !local.label)) {
      continue;
    }
    Volume record =
        is_recorded ? stored->second.volume : Volume{.host = host_, .name = name, .filled = true};
    if (local.label) record = Reconciled(record, *local.label, is_recorded && is_continuous);
    if (is_recorded && record == stored->second.volume) continue;
    Transaction change = RecordChange(view_, record);
    if (records.HasRoomFor(change)) records.Append(std::move(change));
  }
  return records;
}

bool VolumeKeeper::NeedsLabel(const Volume& record) const {
  const Volume* label = LabelNamed(record.name);
  if (record.pending) return true;
  if (label == nullptr) return found_->contains(record.name) && record.content.empty();
  return label->content == record.content && *label != LabelFrom(record);
}

Strings VolumeKeeper::Held() const {
  if (view_.revision == 0 || !continuity_.problem().empty()) return continuity_.saved_holds();
  std::set<std::string> names;
  for (const auto& [key, transfer] : view_.transfers) {
    if (transfer.holds) names.insert(transfer.volumes.begin(), transfer.volumes.end());
  }
  for (const auto& [name, stored] : view_.volumes) {
    const Volume* label = LabelNamed(name.first);
    const bool looks_current = !found_ || (label != nullptr && label->moved_to.empty());
    if (stored.volume.pending || (!stored.volume.moved_to.empty() && looks_current)) {
      names.insert(name.first);
    }
  }
  return {names.begin(), names.end()};
}

std::optional<instance::Barrier> VolumeKeeper::BarrierOf(const std::string& name,
                                                         const std::string& project) const {
  using instance::Barrier;
  const std::string volume = "volume " + name;
  const auto stored = view_.volumes.find({name, host_});
  const Volume* record = stored == view_.volumes.end() ? nullptr : &stored->second.volume;
  const Volume* label = LabelNamed(name);
  if (!continuity_.problem().empty()) return Barrier{continuity_.problem(), true};
  if (IsAmong(name, Held())) return Barrier{volume + " is being transferred", false, true};
  if (!found_ || (view_.revision != 0 && !continuity_.IsContinuous() && !HasReported())) {
    return Barrier{absl::StrCat("checking ", volume, listing_problem_)};
  }
  if (label != nullptr && IsForeign(*label, project)) {
    return Barrier{absl::StrCat(volume, " belongs to project ", label->project,
                                "; apply the file again to get this project's own"),
                   true};
  }
  for (const Volume* each : {record, label}) {
    if (each == nullptr || each->moved_to.empty()) continue;
    return Barrier{absl::StrCat(volume, " was moved to ", each->moved_to), true, true};
  }
  if (record != nullptr && IsActive(*record) && found_->contains(name) &&
      !record->content.empty() && (label == nullptr || label->content != record->content)) {
    return Barrier{absl::StrCat(volume, " is not the copy of generation ", record->generation,
                                "; restore it, or take it with `stele fleet volumes use ", name,
                                " --host ", host_, " --yes`"),
                   true};
  }
  return std::nullopt;
}

Strings VolumeKeeper::ComposeVolumes() const {
  constexpr size_t kMaxNames = 200;
  Strings names;
  if (!found_) return names;
  for (const auto& [name, local] : *found_) {
    if (local.is_of_compose && names.size() < kMaxNames) names.push_back(name);
  }
  return names;
}

void VolumeKeeper::List() {
  is_busy_ = true;
  list_at_ = kNever;
  engine_.ListVolumes([this](absl::StatusOr<LocalVolumes> volumes) {
    is_busy_ = false;
    is_listed_ = volumes.ok();
    listing_problem_ = is_listed_ ? "" : absl::StrCat(": ", volumes.status().message());
    list_at_ = std::min(list_at_,
                        machine_.Now().uptime + (is_listed_ ? kVolumeListInterval : kVolumeRetry));
    if (is_listed_) found_ = *std::move(volumes);
  });
}

void VolumeKeeper::Label(const Volume& record) {
  is_busy_ = true;
  engine_.LabelVolume(record, [this, name = record.name](const absl::Status& status) {
    is_busy_ = is_listed_ = false;
    list_at_ = absl::ZeroDuration();
    const bool must_wait = absl::IsUnavailable(status);
    if (!status.ok()) {
      retry_at_[name] = machine_.Now().uptime + (must_wait ? kVolumePause : kVolumeRetry);
    }
    const auto stored = view_.volumes.find({name, host_});
    if (must_wait || stored == view_.volumes.end()) return;
    Volume noted = stored->second.volume;
    noted.problem = std::string(status.message());
    if (noted != stored->second.volume) Commit(RecordChange(view_, noted));
  });
}

void VolumeKeeper::Remove(const StoredVolume& stored) {
  is_busy_ = true;
  engine_.RemoveVolume(stored.volume.name, [this, stored](const absl::Status& status) {
    is_busy_ = is_listed_ = false;
    list_at_ = machine_.Now().uptime + kVolumePause;
    if (absl::IsUnavailable(status)) return;
    Volume kept = stored.volume;
    kept.remove = false;
    kept.problem = std::string(status.message());
    const std::string key = VolumeKey(host_, kept.name);
    if (status.ok()) {
      machine_.Info(absl::StrCat("removed volume ", kept.name));
      found_->erase(kept.name);
    }
    Commit({{{key, Guard::Field::kModRevision, stored.mod_revision}},
            {{key, status.ok() ? std::nullopt : std::optional(Encode(kept))}}});
  });
}

void VolumeKeeper::Commit(Transaction transaction) {
  is_busy_ = true;
  commit_at_ = machine_.Now().uptime + kVolumePause;
  store_.Commit(std::move(transaction),
                [this](const absl::StatusOr<Outcome>& /*outcome*/) { is_busy_ = false; });
}

}  // namespace stele::fleet
