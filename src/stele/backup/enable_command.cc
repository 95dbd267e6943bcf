// stele backup enable.
#include <iostream>
#include <memory>
#include <optional>
#include <string>

#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "src/command/runner.h"
#include "src/stele/backup/commands.h"
#include "src/stele/backup/stored_config.h"
#include "src/stele/offline/archive_flags.h"
#include "src/stele/status/backup_text.h"
#include "src/stele/status/commands.h"
#include "src/text/printable.h"

namespace stele::backup {
namespace {

constexpr absl::Duration kMemberCheckTime = absl::Seconds(30);
// An upload that fails for so long will not recover while the user waits.
constexpr absl::Duration kFailurePatience = absl::Seconds(15);

absl::Status MemberFailure(const status::MemberState& member, const std::string& text) {
  return cli::Failure(cli::kExitError,
                      absl::StrCat("nothing was changed: ", status::NameOf(member), " ", text));
}

// Any member may become the leader, so each must reach the same place with the same key.
absl::Status CheckMembers(const cli::Session& session, stelepb::BackupConfig* config) {
  status::Surveyor surveyor = status::SurveyorOf(session);
  const status::Survey survey = surveyor.Run();
  std::optional<stelepb::CheckBackupResponse> first;
  std::string first_name;
  for (const status::MemberState& member : survey.members) {
    if (!member.report) {
      cli::Warn(absl::StrCat(status::NameOf(member),
                             " was not checked; it needs the same files and access once it leads"));
      continue;
    }
    stelepb::CheckBackupRequest request;
    request.set_config(config->SerializeAsString());
    request.set_creates(!first);
    const absl::StatusOr<stelepb::CheckBackupResponse> checked =
        client::CheckBackup({surveyor.CallerOf(member).client, {kMemberCheckTime}}, request);
    if (!checked.ok()) {
      return MemberFailure(member, absl::StrCat("cannot use ", text::Printable(config->url()), ": ",
                                                ExplainOldServer(checked.status()).message()));
    }
    if (!first) {
      first = *checked;
      first_name = status::NameOf(member);
    }
    if (checked->marker() != first->marker()) {
      return MemberFailure(member,
                           absl::StrCat("does not see what ", first_name,
                                        " wrote; all members need the same storage, such as "
                                        "one network mount"));
    }
    if (checked->key_id() != first->key_id()) {
      return MemberFailure(member, absl::StrCat("has another key than ", first_name, " in ",
                                                text::Printable(config->key_file())));
    }
    if (checked->shares_disk()) {
      cli::Warn(absl::StrCat("the archive is on the same disk as the data of ",
                             status::NameOf(member), ", and would be lost with it"));
    }
  }
  if (!first) {
    return absl::UnavailableError(survey.error.empty() ? "no member answers" : survey.error);
  }
  config->set_key_id(first->key_id());
  return absl::OkStatus();
}

// Returns once the archive has everything that was written before the call.
absl::Status AwaitFirstCheckpoint(const cli::Session& session, const client::Caller& caller,
                                  const stelepb::BackupConfig& config) {
  status::Surveyor surveyor = status::SurveyorOf(session);
  const absl::Time began = absl::Now();
  absl::Time last_good = began;
  for (bool is_told = false;; absl::SleepFor(absl::Milliseconds(100))) {
    const absl::StatusOr<StoredConfig> stored = ReadStoredConfig(caller);
    const std::optional<stelepb::BackupReport> report = status::BackupOf(surveyor.Run());
    std::string error = report ? report->error() : "backup was turned off meanwhile";
    if (!stored.ok()) error = std::string(stored.status().message());
    if (error.empty() && report->oldest_revision() > 0 && stored->progress.url() == config.url() &&
        stored->progress.key_id() == config.key_id()) {
      cli::Session::Write(status::BackupLine(*report));
      return absl::OkStatus();
    }
    if (error.empty()) last_good = absl::Now();
    if (absl::Now() - last_good > kFailurePatience) {
      return cli::Failure(
          cli::kExitError,
          absl::StrCat("backup is on, but does not work yet: ", text::Printable(error),
                       ". The leader keeps trying; see `stele backup status`"));
    }
    if (absl::Now() - began > absl::Seconds(2) && !std::exchange(is_told, true)) {
      std::cerr << "Uploading the first checkpoint. This continues if you press Ctrl-C.\n";
    }
  }
}

class EnableCommand {
 public:
  void Register(cli::FlagSet& flags) {
    flags_ = &flags;
    flags.AddDuration("keep", &keep_, "How far back a restore can go");
    flags.AddDuration("interval", &interval_, "The most that a restore loses of the newest writes");
    flags.Add(
        "checkpoint-bytes", &checkpoint_bytes_,
        "The log after which a checkpoint is made (default: 4 times the store, at least 256 MiB)");
    flags.Add("yes", &is_confirmed_, "Allow a shorter --keep, or the end of encryption");
    flags.Shorthand('y');
    access_.Register(flags);
  }

  absl::Status Run(cli::Session& session, const client::Caller& caller,
                   const cli::Arguments& arguments) const {
    if (arguments.size() != 1) {
      return cli::Failure(cli::kExitBadArguments,
                          "name one URL, such as s3://bucket/prod or file:///mnt/backup");
    }
    if (keep_ < absl::Seconds(1) || interval_ < absl::Milliseconds(100) ||
        interval_ > absl::Hours(1) || checkpoint_bytes_ < 0) {
      return cli::Failure(cli::kExitBadArguments,
                          "--keep is at least 1s, --interval is from 100ms to 1h, and "
                          "--checkpoint-bytes is not negative");
    }
    const absl::StatusOr<StoredConfig> stored = ReadStoredConfig(caller);
    if (!stored.ok()) return stored.status();
    absl::StatusOr<stelepb::BackupConfig> config = MakeConfig(arguments[0], *stored);
    if (!config.ok()) return config.status();
    if (absl::Status checked = CheckMembers(session, &*config); !checked.ok()) return checked;
    stelepb::SettingChange change;
    change.set_name(archive::kConfigSetting);
    change.set_value(config->SerializeAsString());
    change.set_check_version(true);
    change.set_if_version(stored->version);
    if (const auto changed = client::ChangeSetting(caller, change); !changed.ok()) {
      return changed.status();
    }
    if (!config->key_file().empty()) {
      std::cerr << "Keep a copy of the key elsewhere: without it, nothing can be restored.\n";
    }
    return AwaitFirstCheckpoint(session, caller, *config);
  }

 private:
  // For the same URL, what is not given stays: a forgotten flag must not expire or expose the data.
  absl::StatusOr<stelepb::BackupConfig> MakeConfig(const std::string& url,
                                                   const StoredConfig& stored) const {
    stelepb::BackupConfig config;
    config.set_url(url);
    if (absl::Status valid = access_.Fill(&config); !valid.ok()) return valid;
    const bool continues = stored.config && stored.config->url() == config.url();
    if (continues) {
      config = *stored.config;
      config.clear_key_id();
      if (flags_->IsGiven("key-file")) config.clear_key_file();
      if (absl::Status valid = access_.Fill(&config); !valid.ok()) return valid;
    }
    if (!continues || flags_->IsGiven("keep")) config.set_keep_ms(absl::ToInt64Milliseconds(keep_));
    if (!continues || flags_->IsGiven("interval")) {
      config.set_interval_ms(absl::ToInt64Milliseconds(interval_));
    }
    if (flags_->IsGiven("checkpoint-bytes")) config.set_checkpoint_bytes(checkpoint_bytes_);
    if (is_confirmed_) return config;
    const std::int64_t held_ms =
        stored.progress.newest_time_ms() - stored.progress.oldest_time_ms();
    const bool is_shorter = !continues || config.keep_ms() < stored.config->keep_ms();
    if (stored.progress.url() == config.url() && is_shorter && config.keep_ms() < held_ms) {
      return cli::Failure(
          cli::kExitError,
          absl::StrCat("nothing was changed: the archive reaches back to ",
                       cli::OutputTime(absl::FromUnixMillis(stored.progress.oldest_time_ms())),
                       ", and --keep would delete a part of it; add --yes to do so"));
    }
    if (config.key_file().empty() &&
        (flags_->IsGiven("key-file") || !stored.progress.key_id().empty())) {
      return cli::Failure(
          cli::kExitError,
          "nothing was changed: the archive would not be encrypted; give --key-file, "
          "or add --yes");
    }
    return config;
  }

  const cli::FlagSet* flags_ = nullptr;
  cli::ArchiveFlags access_;
  absl::Duration keep_ = absl::Hours(7 * 24);
  absl::Duration interval_ = absl::Seconds(10);
  std::int64_t checkpoint_bytes_ = 0;
  bool is_confirmed_ = false;
};

}  // namespace

cli::Runner PrepareEnable(cli::FlagSet& flags) { return cli::Prepare<EnableCommand>(flags); }

}  // namespace stele::backup
