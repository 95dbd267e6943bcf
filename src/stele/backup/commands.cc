#include "src/stele/backup/commands.h"

#include <algorithm>
#include <optional>
#include <string>

#include "absl/strings/str_cat.h"
#include "src/base/status_macros.h"
#include "src/base/text/printable.h"
#include "src/base/text/time_text.h"
#include "src/command/runner.h"
#include "src/features/backup/archive/location.h"
#include "src/stele/backup/result_output.h"
#include "src/stele/backup/stored_config.h"
#include "src/stele/status/backup_text.h"
#include "src/stele/status/commands.h"

namespace stele::backup {
namespace {

absl::Status BackupIsOff() {
  return cli::Failure(cli::kExitError, "backup is off; see `stele backup enable --help`");
}

// Whether the cluster waits for a take-over, so that the archive is not its own.
bool IsStopped(const StoredConfig& stored) {
  const std::uint64_t owner = stored.progress.origin().owner();
  return stored.progress.stop() != stelepb::BackupProgress::NONE ||
         (owner != 0 && owner != stored.cluster_id);
}

struct DisableCommand {
  void Register(cli::FlagSet& flags) {
    flags.Add("yes", &is_confirmed, "Also if the last writes cannot be uploaded");
    flags.Shorthand('y');
  }

  absl::Status Run(cli::Session& session, const client::Caller& caller,
                   const cli::Arguments& /*arguments*/) const {
    STELE_TRY_ASSIGN(StoredConfig stored, ReadStoredConfig(caller));
    if (!stored.config) {
      PrintResult(session, {{"enabled", false}, {"changed", false}}, "Backup is off already.\n");
      return absl::OkStatus();
    }
    STELE_TRY(MarkEnding(caller, true));
    const absl::Status uploaded =
        IsStopped(stored) ? absl::FailedPreconditionError("this cluster was uploading nothing")
                          : UploadLastWrites(caller, &stored);
    if (!uploaded.ok() && !IsStopped(stored) && !is_confirmed) {
      MarkEnding(caller, false).IgnoreError();
      return cli::Failure(cli::kExitError,
                          absl::StrCat("backup stays on: ", uploaded.message(),
                                       ". See `stele backup status`, or add --yes"));
    }
    if (!uploaded.ok()) cli::Warn(std::string(uploaded.message()));
    stelepb::SettingChange change;
    change.set_name(archive::kConfigSetting);
    change.set_remove(true);
    STELE_TRY(client::ChangeSetting(caller, change).status());
    PrintResult(session,
                {{"enabled", false},
                 {"changed", true},
                 {"url", stored.config->url()},
                 {"archive_id", stored.progress.archive_id()},
                 {"newest_revision", stored.progress.newest_revision()},
                 {"has_last_writes", uploaded.ok()}},
                absl::StrCat("Backup is off. The archive stays at ",
                             text::Printable(stored.config->url()), " and no longer expires.\n"));
    return absl::OkStatus();
  }

  bool is_confirmed = false;
};

std::string ProofText(const stelepb::BackupReport& report) {
  return absl::StrCat(
      report.proven_time_ms() == 0
          ? "No restore was proven yet"
          : absl::StrCat("Restore last proven ",
                         text::TimeText(absl::FromUnixMillis(report.proven_time_ms())),
                         " (revision ", report.proven_revision(), ")"),
      report.holds_cas() ? "; the archive holds the CAs\n" : "\n");
}

struct NowCommand {
  void Register(cli::FlagSet& /*flags*/) {}

  static absl::Status Run(cli::Session& session, const client::Caller& caller,
                          const cli::Arguments& /*arguments*/) {
    STELE_TRY_ASSIGN(StoredConfig stored, ReadStoredConfig(caller));
    if (!stored.config) return BackupIsOff();
    // On a following cluster, a read waits for the source's writes.
    const auto read = caller.client->Range(
        client::GetOf(client::KeyRange::One("health"), {.count_only = true}), caller.options);
    if (!read.ok()) {
      return cli::Failure(cli::kExitError,
                          absl::StrCat("cannot confirm that this cluster's data is current (",
                                       read.status().message(), "); see `stele status`"));
    }
    // The first write finds an index that is after every acknowledged one.
    absl::Status status = WriteConfig(caller, &stored);
    stored.config->set_checkpoint_index(stored.version);
    if (status.ok()) status = WriteConfig(caller, &stored);
    if (!status.ok()) return status;
    return AwaitLeader(session, caller, "Uploading a checkpoint and restoring it as a test",
                       "the checkpoint is not proven yet",
                       [&](const StoredConfig& now, const stelepb::BackupReport& report) {
                         const stelepb::ArchiveProof& proof = now.progress.proof();
                         if (proof.config_version() < stored.version ||
                             proof.time_ms() == stored.progress.proof().time_ms() ||
                             report.proven_time_ms() != proof.time_ms() ||
                             !report.problems().empty()) {
                           return false;
                         }
                         PrintResult(session, StatusJson(report, now.config),
                                     status::BackupLine(report) + ProofText(report));
                         return true;
                       });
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
                          const cli::Arguments& /*arguments*/) {
    const status::Survey survey = status::SurveyorOf(session).Run();
    if (survey.members.empty()) return absl::UnavailableError(survey.error);
    const std::optional<stelepb::BackupReport> report = status::BackupOf(survey);
    if (!report) {
      // A member that gave no report may have a backup.
      const auto has_report = [](const auto& member) { return member.report.has_value(); };
      if (std::ranges::any_of(survey.members, has_report)) {
        PrintResult(session, {{"enabled", false}}, "");
      }
      return BackupIsOff();
    }
    for (const status::MemberState& member : survey.members) {
      if (member.report) continue;
      cli::Warn(absl::StrCat(status::NameOf(member),
                             " was not checked, and may lack the key or the access to the storage;"
                             " `stele status` says why it does not answer"));
    }
    // The URL needs the root role and a quorum; the rest needs neither.
    const std::optional<stelepb::BackupConfig> config =
        survey.has_quorum ? ReadStoredConfig(caller).value_or(StoredConfig()).config : std::nullopt;
    std::string problem = status::BackupProblem(*report);
    if (!report->uploads()) problem = "no leader answers, so the lag is unknown";
    if (problem.empty() && report->oldest_revision() == 0) problem = "nothing can be restored yet";
    for (const std::string& each : report->problems()) {
      absl::StrAppend(&problem, problem.empty() ? "" : "; ", each);
    }
    std::string text = status::BackupLine(*report) + (config ? ConfigText(*config, *report) : "") +
                       ProofText(*report);
    if (problem.empty() && !report->error().empty()) {
      absl::StrAppend(&text, "Last error: ", text::Printable(report->error()), "\n");
    }
    PrintResult(session, StatusJson(*report, config), text);
    return problem.empty() ? absl::OkStatus() : cli::Failure(cli::kExitError, problem);
  }
};

}  // namespace

std::vector<cli::Command> Commands() {
  return {
      {"backup enable", "<url>",
       "Archives the cluster's data and every change to a bucket or directory",
       "  stele backup enable file:///mnt/backup --key-file /etc/stele/backup.key --keep 7d\n"
       "  stele backup enable s3://bucket/prod --s3-endpoint https://s3.example:9000 \\\n"
       "    --s3-credentials-file /etc/stele/s3 --key-file /etc/stele/backup.key\n\n"
       "Paths are those on the members, and every member needs the files. Run it again with the "
       "same\n"
       "URL to change a flag.\n",
       PrepareEnable},
      {"backup disable", "", "Uploads the last writes and stops archiving; the archive stays", "",
       cli::Prepare<DisableCommand>},
      {"backup status", "", "Shows what can be restored, and how far the archive lags",
       "Exits with 1 if backup is off, has nothing to restore yet, lags or has another problem.\n",
       cli::Prepare<BackupStatusCommand>},
      {"backup verify", "[url]", "Restores an archive into a temporary directory and checks it",
       "Without a URL it uses the cluster's settings; give the flags whose paths differ on this\n"
       "machine. TMPDIR needs room for the store.\n",
       PrepareVerify},
      {"backup now", "", "Uploads a checkpoint, and has the leader restore it as a test", "",
       cli::Prepare<NowCommand>},
      {"backup list", "<url>", "Lists the archives at a URL, and how they descend from each other",
       "  stele backup list s3://bucket/prod\n\nNeeds no cluster and no key.\n", PrepareList,
       /*is_local=*/true},
      {"backup history", "<url> <key>", "Shows the changes of a key or a prefix in an archive",
       "  stele backup history s3://bucket/prod --prefix /config/ --since 2h\n\n"
       "Needs no cluster. TMPDIR needs room for the store.\n",
       PrepareHistory, /*is_local=*/true},
      {"backup get", "<url> <key>", "Reads a key or a prefix from an archive",
       "  stele backup get s3://bucket/prod /config/db --at 1041\n\n"
       "Needs no cluster. TMPDIR needs room for the store.\n",
       PrepareGet, /*is_local=*/true},
      {"backup prune", "<url>", "Removes an old archive, or the old part of one",
       "  stele backup prune s3://bucket/prod --keep 30d --yes\n"
       "  stele backup prune s3://bucket/prod --archive-id 0123456789abcdef --yes\n\n"
       "Needs no cluster. It first restores what stays, so TMPDIR needs room for the store.\n",
       PreparePrune, /*is_local=*/true},
  };
}

}  // namespace stele::backup
