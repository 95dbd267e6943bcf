#include "src/stele/backup/commands.h"

#include <optional>
#include <string>

#include "absl/strings/str_cat.h"
#include "src/archive/location.h"
#include "src/command/runner.h"
#include "src/stele/backup/stored_config.h"
#include "src/stele/status/backup_text.h"
#include "src/stele/status/commands.h"
#include "src/text/json_fields.h"
#include "src/text/printable.h"

namespace stele::backup {
namespace {

absl::Status NoArguments() {
  return cli::Failure(cli::kExitBadArguments, "this command takes no arguments");
}

struct DisableCommand {
  void Register(cli::FlagSet& /*flags*/) {}

  static absl::Status Run(cli::Session& /*session*/, const client::Caller& caller,
                          const cli::Arguments& arguments) {
    if (!arguments.empty()) return NoArguments();
    const absl::StatusOr<StoredConfig> stored = ReadStoredConfig(caller);
    if (!stored.ok()) return stored.status();
    if (!stored->config) {
      cli::Session::Write("Backup is off already.\n");
      return absl::OkStatus();
    }
    stelepb::SettingChange change;
    change.set_name(archive::kConfigSetting);
    change.set_remove(true);
    if (const auto changed = client::ChangeSetting(caller, change); !changed.ok()) {
      return changed.status();
    }
    cli::Session::Write(absl::StrCat("Backup is off. The archive stays at ",
                                     text::Printable(stored->config->url()),
                                     " and no longer expires.\n"));
    return absl::OkStatus();
  }
};

std::string ConfigText(const stelepb::BackupConfig& config, const stelepb::BackupReport& report) {
  return absl::StrCat(
      "URL: ", text::Printable(config.url()), report.archive_id().empty() ? "" : ", archive ",
      text::Printable(report.archive_id()),
      config.key_file().empty() ? ", not encrypted" : ", encrypted", "\nKeeps ",
      absl::FormatDuration(absl::Milliseconds(config.keep_ms())), ", uploads every ",
      absl::FormatDuration(absl::Milliseconds(config.interval_ms())), "\n");
}

struct BackupStatusCommand {
  void Register(cli::FlagSet& /*flags*/) {}

  static absl::Status Run(cli::Session& session, const client::Caller& caller,
                          const cli::Arguments& arguments) {
    if (!arguments.empty()) return NoArguments();
    const status::Survey survey = status::SurveyorOf(session).Run();
    if (survey.members.empty()) return absl::UnavailableError(survey.error);
    const std::optional<stelepb::BackupReport> report = status::BackupOf(survey);
    if (!report) {
      return cli::Failure(cli::kExitError, "backup is off; see `stele backup enable --help`");
    }
    // The URL needs the root role and a quorum; the rest needs neither.
    const std::optional<stelepb::BackupConfig> config =
        survey.has_quorum ? ReadStoredConfig(caller).value_or(StoredConfig()).config : std::nullopt;
    std::string problem = status::BackupProblem(*report);
    if (!report->uploads()) problem = "no leader answers, so the lag is unknown";
    if (problem.empty() && report->oldest_revision() == 0) problem = "nothing can be restored yet";
    if (session.format() == cli::Format::kJson) {
      nlohmann::json json = status::BackupJson(*report);
      if (config) {
        json.update({{"url", config->url()},
                     {"keep_ms", config->keep_ms()},
                     {"encrypted", !config->key_file().empty()}});
      }
      cli::Session::Write(text::JsonText(json) + "\n");
    } else {
      cli::Session::Write(status::BackupLine(*report) +
                          (config ? ConfigText(*config, *report) : ""));
      if (problem.empty() && !report->error().empty()) {
        cli::Session::Write(absl::StrCat("Last error: ", text::Printable(report->error()), "\n"));
      }
    }
    return problem.empty() ? absl::OkStatus() : cli::Failure(cli::kExitError, problem);
  }
};

}  // namespace

std::vector<cli::Command> Commands() {
  return {
      {"backup enable", "<url>",
       "Archives the cluster's data and every change to a bucket or directory",
       "  stele backup enable file:///mnt/backup --keep 7d\n"
       "  stele backup enable s3://bucket/prod --s3-endpoint https://s3.example:9000 \\\n"
       "    --s3-credentials-file /etc/stele/s3 --key-file /etc/stele/backup.key\n\n"
       "Paths are those on the members, and every member needs the files. Run it again with the "
       "same\n"
       "URL to change a flag.\n",
       PrepareEnable},
      {"backup disable", "", "Stops archiving, and leaves the archive as it is", "",
       cli::Prepare<DisableCommand>},
      {"backup status", "", "Shows what can be restored, and how far the archive lags",
       "Exits with 1 if backup is off, has nothing to restore yet, or lags.\n",
       cli::Prepare<BackupStatusCommand>},
      {"backup verify", "[url]", "Restores an archive into a temporary directory and checks it",
       "Without a URL it uses the cluster's settings; give the flags whose paths differ on this\n"
       "machine. TMPDIR needs room for the store.\n",
       PrepareVerify},
  };
}

}  // namespace stele::backup
