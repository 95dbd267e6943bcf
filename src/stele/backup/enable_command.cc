// stele backup enable.
#include <cstdlib>
#include <iostream>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "src/base/finalization.h"
#include "src/base/status_macros.h"
#include "src/base/text/printable.h"
#include "src/command/runner.h"
#include "src/stele/backup/commands.h"
#include "src/stele/backup/result_output.h"
#include "src/stele/backup/stored_config.h"
#include "src/stele/offline/archive_flags.h"
#include "src/stele/status/backup_text.h"
#include "src/stele/status/commands.h"

namespace stele::backup {
namespace {

constexpr absl::Duration kMemberCheckTime = absl::Seconds(30);

absl::Status MemberFailure(const status::MemberState& member, const std::string& text) {
  return cli::Failure(cli::kExitError,
                      absl::StrCat("nothing was changed: ", status::NameOf(member), " ", text));
}

void WarnOfKeptObjects(stelepb::BackupConfig config) {
  // The members' credentials are those that cannot delete.
  config.clear_s3_credentials_file();
  config.clear_s3_instance_role();
  cli::Warn(absl::StrCat(
      "the storage refuses to delete, so the archive may grow without a limit; run `stele backup "
      "prune ",
      archive::ArgumentsOf(config), " --keep ",
      absl::FormatDuration(absl::Milliseconds(config.keep_ms())),
      " --yes` regularly with credentials that can delete"));
}

// Any member may become the leader, so each must reach the same place with the same key.
// Returns the first response, in which `shares_disk` is that of any member. A member objects to a
// retention that came with restored data, so it does not hear of one that `has_chosen_keep`.
absl::StatusOr<stelepb::CheckBackupResponse> CheckMembers(const cli::Session& session,
                                                          bool has_chosen_keep,
                                                          stelepb::BackupConfig* config) {
  stelepb::BackupConfig asked = *config;
  if (has_chosen_keep) asked.clear_keep_ms();
  status::Surveyor surveyor = status::SurveyorOf(session);
  const status::Survey survey = surveyor.Run();
  std::optional<stelepb::CheckBackupResponse> first;
  std::string first_name;
  bool keeps_objects = false;
  for (const status::MemberState& member : survey.members) {
    if (!member.report) {
      cli::Warn(absl::StrCat(status::NameOf(member),
                             " was not checked; it needs the same files and access once it leads"));
      continue;
    }
    stelepb::CheckBackupRequest request;
    request.set_config(asked.SerializeAsString());
    request.set_creates(!first);
    const absl::StatusOr<stelepb::CheckBackupResponse> checked =
        client::CheckBackup({surveyor.CallerOf(member).client, {kMemberCheckTime}}, request);
    if (!checked.ok()) {
      const std::string reason(checked.status().message());
      return MemberFailure(member, absl::StrCat("cannot use ", text::Printable(config->url()), ": ",
                                                WithUrlOf(*config, reason)));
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
    keeps_objects |= checked->cannot_delete();
    if (checked->shares_disk()) first->set_shares_disk(true);
  }
  if (!first) {
    return absl::UnavailableError(survey.error.empty() ? "no member answers" : survey.error);
  }
  config->set_key_id(first->key_id());
  config->set_tolerates_kept_objects(keeps_objects);
  if (keeps_objects) {
    WarnOfKeptObjects(*config);
  }
  if (!first->is_finalized() && (config->s3_virtual_hosted() || config->s3_instance_role() ||
                                 !config->s3_encryption().empty())) {
    return NotFinalizedError("each of --s3-virtual-hosted, --s3-instance-role and --s3-encryption");
  }
  return *first;
}

void WarnOfLostHistory(const StoredConfig& before, const stelepb::BackupProgress& now) {
  const stelepb::ArchiveOrigin& origin = now.origin();
  if (before.progress.archive_id().empty() || origin.id() == before.progress.archive_id()) return;
  if (now.history_id() == before.progress.history_id() &&
      origin.fork_revision() < before.revision) {
    cli::Warn(absl::StrCat(
        "the earlier archive lacks the last writes, so points between revisions ",
        origin.fork_revision(), " and ", now.oldest_revision(), " cannot be restored"));
  }
  if (origin.parent() != before.progress.archive_id()) return;
  if (!before.progress.key_id().empty() && now.parent_key_id().empty()) {
    cli::Warn(absl::StrCat("the new key does not open the earlier archive ", origin.parent(),
                           ", because the leader no longer had its key; keep that key"));
  }
}

// Returns once the archive has everything that was written before the call.
absl::Status AwaitFirstCheckpoint(const cli::Session& session, const client::Caller& caller,
                                  const StoredConfig& written) {
  const stelepb::BackupConfig& config = *written.config;
  return AwaitLeader(
      session, caller, "Uploading the first checkpoint", "backup is on, but does not work yet",
      [&](const StoredConfig& now, const stelepb::BackupReport& report) {
        if (report.newest_revision() < written.revision || now.progress.index() < written.version ||
            report.archive_id() != now.progress.archive_id() ||
            report.archive_id() == config.takes_over_from() || now.progress.url() != config.url() ||
            now.progress.key_id() != config.key_id()) {
          return false;
        }
        for (const std::string& problem : report.problems()) cli::Warn(problem);
        WarnOfLostHistory(written, now.progress);
        PrintResult(session, StatusJson(report, config), status::BackupLine(report));
        return true;
      });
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
    flags.AddDuration("verify-every", &verify_period_,
                      "How often the leader proves a restore (default: 12h, or half of --keep)");
    flags.Add("include-cas", &includes_cas_,
              "Keep the CAs of --init in the encrypted archive (default: yes for a first backup)");
    flags.Add("take-over", &takes_over_,
              "Declare this cluster production, after a restore or if the URL has another archive");
    flags.Add("unencrypted", &allows_plain_, "Allow an archive without --key-file");
    flags.Add("same-disk", &allows_same_disk_, "Allow an archive on the disk of a member's data");
    flags.Add("accept-loss", &accepts_loss_,
              "Stop reporting the earlier revisions that are known not to be restorable");
    flags.Add("s3-encryption", &s3_encryption_,
              "Ask the server to encrypt: AES256, aws:kms, or the ID of a KMS key");
    flags.Add("yes", &is_confirmed_, "Go on despite a refusal that names this flag");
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
    if (verify_period_ != absl::ZeroDuration() && verify_period_ < absl::Seconds(1)) {
      return cli::Failure(cli::kExitBadArguments, "--verify-every is at least 1s");
    }
    STELE_TRY_ASSIGN(StoredConfig stored, ReadStoredConfig(caller));
    STELE_TRY_ASSIGN(stelepb::BackupConfig config, MakeConfig(arguments[0], stored));
    STELE_TRY_ASSIGN(const stelepb::CheckBackupResponse checked,
                     CheckMembers(session, flags_->IsGiven("keep"), &config));
    STELE_TRY(CheckIsProtected(stored, config, checked.shares_disk()));
    STELE_TRY(DecideOnCas(stored, checked.has_cas(), &config));
    stored.config = config;
    if (stored.is_ending) STELE_TRY(MarkEnding(caller, false));
    STELE_TRY(WriteConfig(caller, &stored));
    if (!config.key_file().empty()) {
      std::cerr << "Keep a copy of the key elsewhere: without it, nothing can be restored.\n";
    }
    return AwaitFirstCheckpoint(session, caller, stored);
  }

 private:
  // The operator is asked once for each URL, so a later change of another flag needs neither.
  absl::Status CheckIsProtected(const StoredConfig& stored, const stelepb::BackupConfig& config,
                                bool shares_disk) const {
    const bool is_known = stored.progress.url() == config.url();
    const bool ends_encryption = flags_->IsGiven("key-file") && is_confirmed_;
    std::vector<std::string> dangers;
    if (config.key_file().empty() && !allows_plain_ && !ends_encryption &&
        !(is_known && stored.progress.key_id().empty())) {
      dangers.emplace_back("would not be encrypted; give --key-file, or add --unencrypted");
    }
    if (shares_disk && !allows_same_disk_ && !is_known) {
      dangers.emplace_back(
          "would be lost with the disk of a member's data; choose another, or add --same-disk");
    }
    if (dangers.empty()) return absl::OkStatus();
    return cli::Failure(cli::kExitError,
                        "nothing was changed: the archive " + absl::StrJoin(dangers, ". It "));
  }

  // The chart's job runs at every sync, and must declare a cluster production only once.
  bool TakesOver(const StoredConfig& stored) const {
    const bool is_sync = std::getenv("HELM_SYNC") != nullptr;  // NOLINT(concurrency-mt-unsafe)
    return takes_over_ && !(is_sync && stored.progress.origin().owner() == stored.cluster_id);
  }

  // Whoever has the key of an existing backup must not gain the CAs without the operator's consent.
  absl::Status DecideOnCas(const StoredConfig& stored, bool has_cas,
                           stelepb::BackupConfig* config) const {
    const bool is_possible = has_cas && !config->key_file().empty();
    if (includes_cas_ && !is_possible) {
      return cli::Failure(cli::kExitError,
                          "nothing was changed: --include-cas needs --key-file, and a cluster "
                          "that was made with --init");
    }
    const bool by_default = stored.config ? stored.config->includes_cas()
                                          : is_possible && (stored.progress.archive_id().empty() ||
                                                            stored.progress.holds_cas());
    config->set_includes_cas(!config->key_file().empty() &&
                             (flags_->IsGiven("include-cas") ? includes_cas_ : by_default));
    if (has_cas && config->includes_cas()) {
      std::cerr
          << "The archive holds the CAs, so anyone with it and the key controls the cluster.\n";
    } else if (has_cas && !flags_->IsGiven("include-cas")) {
      cli::Warn(
          "the archive lacks the CAs, so clients need new certificates after a restore; to change "
          "that, give --key-file and --include-cas");
    }
    return absl::OkStatus();
  }

  void SetGivenFlags(const StoredConfig& stored, stelepb::BackupConfig* config) const {
    if (flags_->IsGiven("checkpoint-bytes")) config->set_checkpoint_bytes(checkpoint_bytes_);
    if (flags_->IsGiven("verify-every")) {
      config->set_verify_ms(absl::ToInt64Milliseconds(verify_period_));
    }
    // For the members' check. DecideOnCas has the last word.
    const bool had_cas =
        stored.config ? stored.config->includes_cas() : stored.progress.holds_cas();
    config->set_includes_cas(flags_->IsGiven("include-cas") ? includes_cas_ : had_cas);
    if (flags_->IsGiven("s3-encryption")) config->set_s3_encryption(s3_encryption_);
    if (flags_->IsGiven("s3-virtual-hosted")) {
      config->set_s3_virtual_hosted(access_.s3_virtual_hosted);
    }
    if (flags_->IsGiven("s3-instance-role")) config->set_s3_instance_role(access_.s3_instance_role);
    config->set_takes_over_from(TakesOver(stored) ? stored.progress.archive_id() : "");
    config->set_takes_over_cluster_id(TakesOver(stored) ? stored.cluster_id : 0);
    if (is_confirmed_) config->set_confirmed_cluster_id(stored.cluster_id);
    if (accepts_loss_) *config->mutable_accepted_losses() = stored.progress.proof().losses();
    // What was written while the backup was off was not meant to be kept.
    if (!stored.config && stored.progress.url() == config->url()) {
      config->add_unpromised_revisions(stored.progress.newest_revision() + 1);
    }
  }

  // For the same URL, what is not given stays: a forgotten flag must not expire or expose the data.
  absl::StatusOr<stelepb::BackupConfig> MakeConfig(const std::string& url,
                                                   const StoredConfig& stored) const {
    stelepb::BackupConfig config;
    config.set_url(url);
    STELE_TRY(access_.Fill(&config));
    const bool continues = stored.config && stored.config->url() == config.url();
    if (continues) {
      config = *stored.config;
      config.clear_key_id();
      if (flags_->IsGiven("s3-credentials-file")) config.clear_s3_credentials_file();
      if (flags_->IsGiven("key-file")) config.clear_key_file();
      STELE_TRY(access_.Fill(&config));
    }
    // These two also outlast `disable` and a change of the URL.
    const stelepb::BackupConfig& former = stored.config ? *stored.config : stored.progress.access();
    const auto given_or = [&](const char* flag, absl::Duration given, std::int64_t former_ms) {
      return flags_->IsGiven(flag) || former_ms == 0 ? absl::ToInt64Milliseconds(given) : former_ms;
    };
    config.set_keep_ms(given_or("keep", keep_, former.keep_ms()));
    config.set_interval_ms(given_or("interval", interval_, former.interval_ms()));
    SetGivenFlags(stored, &config);
    if (is_confirmed_) return config;
    const std::int64_t held_ms =
        stored.progress.newest_time_ms() - stored.progress.oldest_time_ms();
    const bool is_shorter = former.keep_ms() == 0 || config.keep_ms() < former.keep_ms();
    if (stored.progress.url() == config.url() && is_shorter && config.keep_ms() < held_ms) {
      return cli::Failure(
          cli::kExitError,
          absl::StrCat("nothing was changed: the archive reaches back to ",
                       cli::OutputTime(absl::FromUnixMillis(stored.progress.oldest_time_ms())),
                       ", and --keep would delete a part of it; add --yes to do so"));
    }
    return config;
  }

  const cli::FlagSet* flags_ = nullptr;
  cli::ArchiveFlags access_;
  absl::Duration keep_ = absl::Hours(7 * 24);
  absl::Duration interval_ = absl::Seconds(10);
  std::int64_t checkpoint_bytes_ = 0;
  bool is_confirmed_ = false;
  absl::Duration verify_period_;
  bool includes_cas_ = false;
  bool takes_over_ = false;
  bool accepts_loss_ = false;
  bool allows_plain_ = false;
  bool allows_same_disk_ = false;
  std::string s3_encryption_;
};

}  // namespace

cli::Runner PrepareEnable(cli::FlagSet& flags) { return cli::Prepare<EnableCommand>(flags); }

}  // namespace stele::backup
