#include "src/fleet/agent/volume_keeper.h"

#include <utility>

#include "absl/strings/str_cat.h"
#include "src/fleet/model/keys.h"
#include "src/fleet/model/records.h"

namespace stele::fleet {
namespace {

// Also the time that the view gets to show the last change.
constexpr absl::Duration kVolumePause = absl::Milliseconds(300);

}  // namespace

VolumeKeeper::VolumeKeeper(Store& store, Engine& engine, Machine& machine, const FleetState& view,
                           std::string host)
    : store_(store), engine_(engine), machine_(machine), view_(view), host_(std::move(host)) {}

void VolumeKeeper::Step(Tick& tick, int64_t lease) {
  if (lease == 0 || !tick.Reached(act_at_)) return;
  // The store may have been restored from a backup.
  if (std::exchange(lease_, lease) != lease) unrecorded_.reset();
  if (!unrecorded_) return List();
  std::erase_if(*unrecorded_, [this](const std::string& name) {
    return view_.volumes.contains({name, host_});
  });
  Transaction records;
  for (const std::string& name : *unrecorded_) {
    const std::string key = VolumeKey(host_, name);
    Transaction record = {{{key, Guard::Field::kModRevision, 0}},
                          {{key, Encode(Volume{.host = host_, .name = name, .filled = true})}}};
    if (records.HasRoomFor(record)) records.Append(std::move(record));
  }
  if (!records.writes.empty()) return Commit(std::move(records));
  for (const auto& [name, stored] : view_.volumes) {
    if (stored.volume.remove) return Remove(stored);
  }
}

void VolumeKeeper::List() {
  act_at_ = kNever;
  engine_.ListVolumes([this](absl::StatusOr<Words> names) {
    constexpr absl::Duration kRetry = absl::Seconds(5);
    act_at_ = machine_.Now().uptime + (names.ok() ? absl::ZeroDuration() : kRetry);
    if (names.ok()) unrecorded_ = *std::move(names);
  });
}

void VolumeKeeper::Remove(const StoredVolume& stored) {
  act_at_ = kNever;
  engine_.RemoveVolume(stored.volume.name, [this, stored](const absl::Status& status) {
    if (absl::IsUnavailable(status)) return Pause();
    Volume kept = stored.volume;
    kept.remove = false;
    kept.problem = std::string(status.message());
    const std::string key = VolumeKey(host_, kept.name);
    if (status.ok()) machine_.Info(absl::StrCat("removed volume ", kept.name));
    Commit({{{key, Guard::Field::kModRevision, stored.mod_revision}},
            {{key, status.ok() ? std::nullopt : std::optional(Encode(kept))}}});
  });
}

void VolumeKeeper::Commit(Transaction transaction) {
  act_at_ = kNever;
  store_.Commit(std::move(transaction),
                [this](const absl::StatusOr<Outcome>& /*outcome*/) { Pause(); });
}

void VolumeKeeper::Pause() { act_at_ = machine_.Now().uptime + kVolumePause; }

}  // namespace stele::fleet
