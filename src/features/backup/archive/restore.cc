#include "src/features/backup/archive/restore.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "src/base/pki/private_file.h"
#include "src/base/pki/setting_names.h"
#include "src/base/status_macros.h"
#include "src/features/backup/archive/access.h"
#include "src/features/backup/archive/sealed_authorities.h"
#include "src/features/backup/archive/succession.h"

namespace stele::archive {
namespace {

absl::Status SuggestNewCas(const absl::Status& status) {
  if (absl::IsPermissionDenied(status) || absl::IsUnavailable(status)) return status;
  return {status.code(), absl::StrCat(status.message(), "; --new-cas restores without the CAs")};
}

template <class Message>
Message SettingOf(const storage::ReadView& view, const char* name) {
  Message message;
  for (const stelepb::Setting& setting : view.Settings(name)) {
    message.ParseFromString(setting.value());
  }
  return message;
}

// Without the requests and confirmations that were meant for the former cluster.
stelepb::BackupConfig LastingConfig(const storage::ReadView& view) {
  auto config = SettingOf<stelepb::BackupConfig>(view, kConfigSetting);
  config.clear_checkpoint_index();
  config.clear_takes_over_from();
  config.clear_takes_over_cluster_id();
  config.clear_confirmed_cluster_id();
  config.clear_accepted_losses();
  config.clear_reported_damage();
  return config;
}

struct NewestState {
  std::optional<stelepb::BackupConfig> config;  // none: that of the point; empty: backup is off
  std::string note;
  std::optional<AccessState> access = {};  // none: that of the point
  std::string access_note = {};
  bool was_disabled = false;  // only known together with `access`
};

bool IsEnding(const storage::ReadView& view) { return !view.Settings(kEndingSetting).empty(); }

NewestState TurnedOff(const std::string& reason) {
  return {stelepb::BackupConfig(),
          absl::StrCat("Warning: the restored cluster's backup is off, because ", reason,
                       "; enable it again with its present URL and key.")};
}

std::string AccessWarning(const std::string& since) {
  return absl::StrCat("Changes to users, roles and certificates after ", since, " are unknown.");
}

// The operator's last word is in the newest state of the last archive. `dir` is scratch space.
absl::StatusOr<NewestState> ReadNewestState(const Inventory& inventory, const std::string& id,
                                            const ReplayPlan& plan, server::Disk* disk,
                                            const std::string& dir, const ReplayOptions& options) {
  const std::string last_id = LastSuccessor(inventory, id);
  NewestState newest;
  if (inventory.lineage.names.contains(DepartureName(last_id))) {
    newest = TurnedOff("the backup had moved to another URL, which may have newer data");
    newest.access_note = AccessWarning("the backup left this URL");
  }
  STELE_TRY_ASSIGN(const ChosenArchive last, inventory.Choose(last_id));
  const bool is_at_end = plan.point.kind == Point::Kind::kLatest ||
                         (plan.point.kind == Point::Kind::kIndex &&
                          std::cmp_equal(plan.point.value, last.catalog.Newest().index));
  if (last_id == plan.from->archive.id() && is_at_end) return newest;
  const std::vector<Checkpoint> starts(last.catalog.checkpoints.rbegin(),
                                       last.catalog.checkpoints.rend());
  const auto replay = Replay::Open(last.archive, starts, disk, dir, options);
  const absl::Status status =
      replay.ok() ? (*replay)->AdvanceTo({}, last.catalog) : replay.status();
  if (status.ok()) {
    if (!newest.config) newest.config = LastingConfig(*(*replay)->View());
    newest.access = AccessState::Of(*(*replay)->View());
    newest.was_disabled = IsEnding(*(*replay)->View());
    return newest;
  }
  if (absl::IsUnavailable(status) || absl::IsCancelled(status)) return status;
  if (!newest.config) {
    newest = TurnedOff(absl::StrCat("its newest settings cannot be read from archive ", last_id,
                                    " (", status.message(), ")"));
  }
  newest.access_note = AccessWarning("this point");
  return newest;
}

// Returns what the new cluster's ID must depend on, so that all its members have the same users.
absl::StatusOr<std::string> KeepNewestAccess(const NewestState& newest,
                                             const RestoreChoices& choices, Replay* replay,
                                             RestoredPoint* restored) {
  restored->access_note = newest.access_note;
  if (newest.access ? newest.was_disabled : IsEnding(*replay->View())) {
    restored->access_note = AccessWarning("`stele backup disable`");
  }
  const AccessState point = AccessState::Of(*replay->View());
  const bool has_access = !point.users.users().empty() || !point.certificates.empty();
  if (!restored->access_note.empty() && has_access && !choices.wants_old_users) {
    return absl::FailedPreconditionError(
        restored->access_note +
        " Access that was removed since would be back. To restore the users of the point and "
        "review them yourself, add --old-users");
  }
  if (!newest.access) return "";
  if (choices.wants_cas) {
    STELE_TRY(replay->ChangeSettings(CertificateChanges(point, *newest.access)));
    STELE_TRY(replay->Refresh());
  }
  const stelepb::CopiedUsers users =
      choices.wants_old_users ? point.users : UsersAfterRestore(point.users, newest.access->users);
  restored->kept_changes = DescribeChanges(point.users, users);
  restored->undone_changes = DescribeChanges(users, newest.access->users);
  if (restored->kept_changes.empty()) return "";
  STELE_TRY(replay->ReplaceUsers(users));
  return absl::StrCat(" users ", users.revision(), users.enabled() ? " on" : " off");
}

void ReplaceConfig(const stelepb::BackupConfig& config, const storage::ReadView& view,
                   std::vector<stelepb::SettingChange>* changes) {
  changes->emplace_back().set_name(kConfigSetting);
  changes->back().set_value(config.SerializeAsString());
  changes->back().set_remove(config.url().empty());
  // `backup enable` takes its defaults from here, and a new key is linked to this one.
  auto progress = SettingOf<stelepb::BackupProgress>(view, kProgressSetting);
  progress.set_holds_cas(config.includes_cas());
  if (!config.url().empty()) {
    progress.set_key_id(config.key_id());
    progress.set_key_file(config.key_file());
  }
  changes->emplace_back().set_name(kProgressSetting);
  changes->back().set_value(progress.SerializeAsString());
}

// Gives the new cluster its configuration, and tells it where it forked. Returns what its ID must
// depend on, so that members with different settings cannot form a cluster.
std::string AddBackupSettings(const NewestState& newest, const std::string& drill_url,
                              const storage::ReadView& view, RestoredPoint* restored,
                              std::vector<stelepb::SettingChange>* changes) {
  stelepb::BackupRestored record;
  record.set_archive_id(restored->archive_id);
  record.set_index(restored->position.index);
  record.set_revision(restored->position.revision);
  const stelepb::BackupConfig former = LastingConfig(view);
  std::string variant;
  if (!drill_url.empty()) {
    record.add_forbidden_urls(drill_url);
    record.add_forbidden_urls(former.url());
    ReplaceConfig({}, view, changes);
    variant = " drill";
  } else if (newest.config && newest.config->SerializeAsString() != former.SerializeAsString()) {
    ReplaceConfig(*newest.config, view, changes);
    variant = " " + newest.config->SerializeAsString();
    restored->backup_note =
        newest.note.empty()
            ? "The backup settings changed after this point; the cluster gets the newest ones."
            : newest.note;
  }
  if (IsEnding(view)) {
    changes->emplace_back().set_name(kEndingSetting);
    changes->back().set_remove(true);
  }
  changes->emplace_back().set_name(kRestoredSetting);
  changes->back().set_value(record.SerializeAsString());
  return variant;
}

}  // namespace

absl::StatusOr<RestoredPoint> RestoreArchive(const Inventory& inventory, ArchiveChain* line,
                                             const RestoreChoices& choices, server::Disk* disk,
                                             const server::RestoreRequest& request,
                                             const ReplayOptions& options) {
  const absl::StatusOr<ReplayPlan> plan =
      line->Plan(choices.point, ArchiveChain::Purpose::kRestore);
  if (!plan.ok()) return plan.status();
  const ChosenArchive& from = *plan->from;
  absl::StatusOr<std::optional<SealedAuthorities>> sealed = std::nullopt;
  if (choices.wants_cas) sealed = ReadAuthorities(inventory, line->newest().archive.id());
  if (!sealed.ok()) return SuggestNewCas(sealed.status());
  const std::string pki_directory = request.data_dir + "/pki";
  RestoredPoint restored;
  restored.archive_id = from.archive.id();
  const auto fill = [&](const std::string& dir) -> absl::StatusOr<server::FilledStore> {
    STELE_TRY_ASSIGN(
        const NewestState config,
        ReadNewestState(inventory, line->newest().archive.id(), *plan, disk, dir, options));
    STELE_TRY_ASSIGN(const auto replay,
                     Replay::Open(from.archive, plan->starts, disk, dir, options));
    STELE_TRY(replay->AdvanceTo(plan->point, from.catalog));
    restored.position = replay->position();
    restored.had_managed_tls = !replay->View()->Settings(pki::kAuthoritiesSetting).empty();
    STELE_TRY_ASSIGN(const auto users, KeepNewestAccess(config, choices, replay.get(), &restored));
    auto changes =
        *sealed ? SettingsFor(**sealed, *replay->View()) : std::vector<stelepb::SettingChange>();
    if (!changes.ok()) return SuggestNewCas(changes.status());
    const std::string variant =
        AddBackupSettings(config, choices.drill_url, *replay->View(), &restored, &*changes);
    absl::Status status = replay->ChangeSettings(*changes);
    if (status.ok()) status = replay->Finish();
    // Before the store is in place, so that no crash leaves a member that makes new CAs.
    restored.has_cas = status.ok() && *sealed && !disk->files()->Exists(pki_directory);
    if (restored.has_cas) {
      status =
          pki::WritePrivateFile(pki_directory + "/state", (*sealed)->state.SerializeAsString());
    }
    if (!status.ok()) return status;
    const std::int64_t revision = restored.position.revision;
    const storage::RevisionJump jump =
        request.raises ? storage::JumpAbove(revision, inventory.NewestRevision()) : request.jump;
    return server::FilledStore{
        absl::StrCat(from.archive.id(), "@", restored.position.index, variant, users), revision,
        jump};
  };
  const absl::StatusOr<server::RestoredMember> member = server::RestoreStore(disk, request, fill);
  if (!member.ok()) {
    if (restored.has_cas) disk->files()->RemoveTree(pki_directory).IgnoreError();
    return member.status();
  }
  restored.member = *member;
  return restored;
}

}  // namespace stele::archive
