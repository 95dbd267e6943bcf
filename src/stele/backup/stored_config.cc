#include "src/stele/backup/stored_config.h"

#include <algorithm>
#include <iostream>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "src/base/backup_url.h"
#include "src/base/monotonic_time.h"
#include "src/base/pki/client_files.h"
#include "src/base/status_macros.h"
#include "src/base/text/printable.h"
#include "src/command/exit_status.h"
#include "src/command/poll.h"
#include "src/command/runner.h"
#include "src/features/backup/archive/location.h"
#include "src/features/backup/archive/losses.h"
#include "src/stele/status/backup_text.h"
#include "src/stele/status/commands.h"

namespace stele::backup {
namespace {

// Removes and returns the one problem that does not concern the newest state.
std::string TakeLoss(const StoredConfig& stored, stelepb::BackupReport* report) {
  if (!stored.config) return "";
  std::string loss =
      WithUrlOf(*stored.config, archive::LossProblem(*stored.config, stored.progress.proof()));
  auto& problems = *report->mutable_problems();
  const auto found = std::find_if(problems.begin(), problems.end(), [&](const std::string& each) {
    return each.ends_with(text::Printable(loss));
  });
  if (!loss.empty() && found != problems.end()) problems.erase(found);
  return loss;
}

}  // namespace

absl::StatusOr<StoredConfig> ReadStoredConfig(const client::Caller& caller) {
  const absl::StatusOr<stelepb::ListSettingsResponse> listed =
      client::ListSettings(caller, "backup/");
  if (!listed.ok()) return listed.status();
  StoredConfig stored;
  stored.cluster_id = listed->header().cluster_id();
  stored.revision = listed->header().revision();
  for (const stelepb::Setting& setting : listed->settings()) {
    if (setting.name() == archive::kConfigSetting) {
      stored.config.emplace().ParseFromString(setting.value());
      stored.version = setting.version();
    }
    stored.is_ending |= setting.name() == archive::kEndingSetting;
    if (setting.name() == archive::kProgressSetting) {
      stored.progress.ParseFromString(setting.value());
    }
  }
  return stored;
}

absl::Status WriteConfig(const client::Caller& caller, StoredConfig* stored) {
  stelepb::SettingChange change;
  change.set_name(archive::kConfigSetting);
  change.set_value(stored->config->SerializeAsString());
  change.set_check_version(true);
  change.set_if_version(stored->version);
  const auto changed = client::ChangeSetting(caller, change);
  if (changed.ok()) stored->version = changed->version();
  return changed.status();
}

absl::Status MarkEnding(const client::Caller& caller, bool is_ending) {
  stelepb::SettingChange change;
  change.set_name(archive::kEndingSetting);
  change.set_remove(!is_ending);
  return client::ChangeSetting(caller, change).status();
}

absl::Status UploadLastWrites(const client::Caller& caller, StoredConfig* stored) {
  constexpr absl::Duration kStandstill = absl::Seconds(20);
  STELE_TRY(WriteConfig(caller, stored));
  for (cli::Poll poll(absl::Milliseconds(50), kStandstill); poll.Wait();) {
    const absl::StatusOr<StoredConfig> now = ReadStoredConfig(caller);
    if (!now.ok()) continue;
    if (now->progress.newest_revision() != stored->progress.newest_revision()) {
      poll.NoteProgress();
    }
    stored->progress = now->progress;
    if (stored->progress.index() >= stored->version &&
        stored->progress.newest_revision() >= stored->revision) {
      return absl::OkStatus();
    }
  }
  return absl::FailedPreconditionError(
      absl::StrCat("the last writes could not be uploaded; the archive ends at revision ",
                   stored->progress.newest_revision(), " of ", stored->revision));
}

absl::Status AwaitLeader(
    const cli::Session& session, const client::Caller& caller, const char* task,
    const char* failure,
    const std::function<bool(const StoredConfig&, const stelepb::BackupReport&)>& is_done) {
  // An upload that fails for so long will not recover while the user waits.
  constexpr absl::Duration kFailurePatience = absl::Seconds(15);
  status::Surveyor surveyor = status::SurveyorOf(session);
  const absl::Time began = server::MonotonicNow();
  absl::Time last_good = began;
  for (bool is_told = false;; absl::SleepFor(absl::Milliseconds(100))) {
    const absl::StatusOr<StoredConfig> stored = ReadStoredConfig(caller);
    std::optional<stelepb::BackupReport> report = status::BackupOf(surveyor.Run());
    std::string error = report ? report->error() : "backup was turned off meanwhile";
    if (!stored.ok()) error = std::string(stored.status().message());
    const std::string loss = error.empty() ? TakeLoss(*stored, &*report) : "";
    if (error.empty() && is_done(*stored, *report)) {
      if (!loss.empty()) cli::Warn(loss);
      return absl::OkStatus();
    }
    // Damage is a problem until the leader has replaced it, which is worth the wait.
    if (error.empty() &&
        report->problems_size() > (stored->progress.proof().error().empty() ? 0 : 1)) {
      error = report->problems(0);
    }
    if (error.empty()) last_good = server::MonotonicNow();
    if (server::MonotonicNow() - last_good > kFailurePatience) {
      return cli::Failure(cli::kExitError,
                          absl::StrCat(failure, ": ", text::Printable(error),
                                       ". The leader keeps trying; see `stele backup status`"));
    }
    if (server::MonotonicNow() - began > absl::Seconds(2) && !std::exchange(is_told, true)) {
      std::cerr << task << ". This continues if you press Ctrl-C.\n";
    }
  }
}

std::string WithUrlOf(const stelepb::BackupConfig& config, const std::string& text) {
  return WithBackupUrl(text, pki::ShellWord(config.url()));
}

}  // namespace stele::backup
