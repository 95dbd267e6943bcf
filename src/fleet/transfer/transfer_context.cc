#include "src/fleet/transfer/transfer_context.h"

#include <functional>

#include "absl/synchronization/notification.h"
#include "absl/time/clock.h"
#include "src/base/status_macros.h"
#include "src/command/records/client_calls.h"
#include "src/fleet/engine/other_writers.h"
#include "src/fleet/model/keys.h"
#include "src/fleet/model/records.h"

namespace stele::fleet {

void TransferContext::WithAgent(const std::function<void(Agent&)>& task) const {
  absl::Notification done;
  loop.Post([&] {
    task(*agent);
    done.Notify();
  });
  done.WaitForNotification();
}

absl::Status TransferContext::AwaitAgent(const std::function<bool(Agent&)>& condition,
                                         const std::string& step,
                                         const OnProgress& progress) const {
  for (bool holds = false;; absl::SleepFor(absl::Milliseconds(20))) {
    WithAgent([&](Agent& own) { holds = condition(own); });
    if (holds) return absl::OkStatus();
    STELE_TRY(progress(step, 0, 0));
  }
}

absl::Status TransferContext::CheckCurrent(const Strings& volumes) const {
  for (const std::string& volume : volumes) {
    std::string doubt;
    WithAgent([&](Agent& own) { doubt = own.DoubtAbout(volume); });
    if (!doubt.empty()) return absl::FailedPreconditionError(doubt);
  }
  return absl::OkStatus();
}

absl::Status TransferContext::WhilePaused(const Strings& volumes, const OnProgress& progress,
                                          const std::function<absl::Status()>& work) const {
  if (auto alone = CheckNoOtherWriter(docker.api(), host, volumes); !alone.ok()) return alone;
  WithAgent([&](Agent& own) { own.PauseWriters(volumes); });
  absl::Status status = AwaitAgent([&](Agent& own) { return !own.HasWriters(volumes); },
                                   "stopping the containers", progress);
  if (status.ok()) status = work();
  if (status.ok()) status = CheckNoOtherWriter(docker.api(), host, volumes);
  WithAgent([&](Agent& own) { own.ResumeWriters(volumes); });
  return status;
}

absl::Status TransferContext::EditRecord(const std::string& volume,
                                         const std::function<void(Volume&)>& edit) const {
  const std::string key = VolumeKey(host, volume);
  while (true) {
    const absl::StatusOr<Entry> entry = ReadEntry(client, key);
    if (!entry.ok() || !entry->value) return entry.status();
    STELE_TRY_ASSIGN(Volume record, DecodeVolume(host, volume, *entry->value));
    edit(record);
    if (Encode(record) == *entry->value) return absl::OkStatus();
    const absl::StatusOr<Outcome> outcome = CommitTransaction(
        client,
        {{{key, Guard::Field::kModRevision, entry->mod_revision}}, {{key, Encode(record)}}});
    if (!outcome.ok() || outcome->succeeded) return outcome.status();
  }
}

}  // namespace stele::fleet
