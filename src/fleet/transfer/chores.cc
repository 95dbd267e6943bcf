#include "src/fleet/transfer/chores.h"

#include <algorithm>
#include <filesystem>
#include <map>
#include <optional>
#include <set>

#include "absl/time/clock.h"
#include "src/client/boot_time.h"
#include "src/command/records/client_calls.h"
#include "src/fleet/model/cron.h"
#include "src/fleet/model/keys.h"
#include "src/fleet/model/volume_records.h"
#include "src/fleet/transfer/backup_run.h"
#include "src/fleet/transfer/tar.h"

namespace stele::fleet {
namespace {

constexpr absl::Duration kChoreInterval = absl::Seconds(2);
constexpr absl::Duration kBackupRetry = absl::Minutes(15);
constexpr absl::Duration kMeasureInterval = absl::Minutes(30);

std::vector<Volume> FollowedVolumes(const TransferContext& context) {
  std::vector<Volume> volumes;
  context.WithAgent([&volumes](Agent& agent) {
    if (agent.FollowedView() == nullptr || !agent.IsHealthy()) return;
    for (const auto& [name, stored] : agent.FollowedView()->volumes) {
      volumes.push_back(stored.volume);
    }
  });
  return volumes;
}

// None while the agent does not follow the store.
std::optional<std::set<std::string>> WantedStages(const TransferContext& context) {
  std::optional<std::set<std::string>> wanted;
  context.WithAgent([&wanted](Agent& agent) {
    const FleetState* view = agent.FollowedView();
    if (view == nullptr || !agent.IsHealthy()) return;
    wanted.emplace();
    for (const auto& [key, transfer] : view->transfers) {
      for (const std::string& name : transfer.volumes) wanted->insert(ContentId(key, name));
    }
    for (const auto& [name, stored] : view->volumes) {
      if (stored.volume.pending) wanted->insert(stored.volume.content);
    }
  });
  return wanted;
}

// A stage is made only when the view has its ticket, so the stages are listed before the view is
// read.
void RemoveAbandonedStages(const TransferContext& context) {
  for (const std::filesystem::path& stage : context.docker.volumes().Stages()) {
    const auto wanted = WantedStages(context);
    std::error_code ignored;
    if (!wanted || wanted->contains(stage.filename())) continue;
    std::filesystem::remove(stage / "complete", ignored);
    std::filesystem::remove_all(stage, ignored);
  }
}

// It may be setting its data up, and must not be stopped for a backup.
bool IsStartingOn(const TransferContext& context, const std::string& job) {
  FleetState statuses;
  statuses.Apply(ReadSnapshot(context.client, StatusKey(context.host, job)).value_or(Changes()));
  return std::ranges::any_of(statuses.instances, [&job](const auto& each) {
    const InstanceStatus& status = *each.second.status;
    return JobOfInstance(each.first.first) == job &&
           (status.state == InstanceStatus::State::kStarting || status.needs_operator);
  });
}

// Also corrects a time that a wrong clock has put too far ahead.
absl::Time PlanBackup(const TransferContext& context, const Volume& volume) {
  const absl::Time next =
      NextRun(volume.backup->schedule, absl::Now()).value_or(absl::InfiniteFuture());
  if (volume.backup_due > next) {
    context.EditRecord(volume.name, [next](Volume& record) { record.backup_due = next; })
        .IgnoreError();
  }
  return next;
}

}  // namespace

void KeepBackingUp(const TransferContext& context) {
  const OnProgress unobserved = [](const std::string&, int64_t, int64_t) {
    return absl::OkStatus();
  };
  for (std::map<std::string, Uptime> retry_at;; absl::SleepFor(kChoreInterval)) {
    std::map<std::string, std::vector<Volume>> by_job;
    std::map<std::string, absl::Time> due;  // with the time after this one
    for (const Volume& volume : FollowedVolumes(context)) {
      if (!volume.backup || !IsActive(volume) || !volume.filled) continue;
      by_job[volume.backup_job].push_back(volume);
      const absl::Time next = PlanBackup(context, volume);
      if (volume.backup_due <= absl::Now()) due[volume.backup_job] = next;
    }
    for (const auto& [job, next] : due) {
      if (client::BootTime() < retry_at[job] || IsStartingOn(context, job)) continue;
      BackUpVolumes(context, by_job[job], /*is_by_command=*/false, unobserved).IgnoreError();
      retry_at[job] = client::BootTime() + std::min(kBackupRetry, next - absl::Now());
      break;  // the records may have changed meanwhile
    }
  }
}

void KeepVolumesTidy(const TransferContext& context) {
  constexpr absl::Duration kSweepInterval = absl::Seconds(20);
  std::map<std::string, Uptime> measure_at;
  for (Uptime sweep_at;; absl::SleepFor(kChoreInterval)) {
    if (client::BootTime() >= sweep_at) {
      RemoveAbandonedStages(context);
      sweep_at = client::BootTime() + kSweepInterval;
    }
    for (const Volume& volume : FollowedVolumes(context)) {
      if (volume.origin.empty() || volume.pending || volume.remove) continue;
      RecoverBackupTime(context, volume);
      const Uptime start = client::BootTime();
      Uptime& due = measure_at.try_emplace(volume.name + volume.content, start + 2 * kChoreInterval)
                        .first->second;
      if (start < due) continue;
      const auto place = context.docker.volumes().PlaceOf(volume.name);
      const int64_t bytes = place.ok() ? DiskUsageOf(*place) : 0;
      // A volume with many files is measured less often, and small changes are not written.
      due = start +
            std::clamp(2000 * (client::BootTime() - start), absl::Minutes(1), kMeasureInterval);
      if (std::abs(bytes - volume.bytes) <= volume.bytes / 50) continue;
      context.EditRecord(volume.name, [bytes](Volume& record) { record.bytes = bytes; })
          .IgnoreError();
    }
  }
}

}  // namespace stele::fleet
