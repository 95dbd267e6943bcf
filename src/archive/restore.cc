#include "src/archive/restore.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "src/archive/sealed_authorities.h"
#include "src/pki/private_file.h"
#include "src/pki/setting_names.h"

namespace stele::archive {
namespace {

absl::Status SuggestNewCas(const absl::Status& status) {
  if (absl::IsPermissionDenied(status) || absl::IsUnavailable(status)) return status;
  return {status.code(), absl::StrCat(status.message(), "; --new-cas restores without the CAs")};
}

// Tells the new cluster where it forked, and turns the backup of a drill off.
void AddBackupSettings(const RestoredPoint& restored, bool has_cas, const std::string& drill_url,
                       const storage::ReadView& view,
                       std::vector<stelepb::SettingChange>* changes) {
  stelepb::BackupRestored record;
  record.set_archive_id(restored.archive_id);
  record.set_index(restored.position.index);
  record.set_revision(restored.position.revision);
  stelepb::BackupConfig config;
  for (const stelepb::Setting& setting : view.Settings(kConfigSetting)) {
    config.ParseFromString(setting.value());
  }
  // The point may be from before the operator's consent.
  if (has_cas && !config.url().empty()) {
    config.set_includes_cas(true);
    changes->emplace_back().set_name(kConfigSetting);
    changes->back().set_value(config.SerializeAsString());
  }
  if (!drill_url.empty()) {
    record.add_forbidden_urls(drill_url);
    record.add_forbidden_urls(config.url());
    changes->emplace_back().set_name(kConfigSetting);
    changes->back().set_remove(true);
  }
  changes->emplace_back().set_name(kRestoredSetting);
  changes->back().set_value(record.SerializeAsString());
}

}  // namespace

absl::StatusOr<RestoredPoint> RestoreArchive(const Inventory& inventory, Line* line,
                                             const RestoreChoices& choices, server::Disk* disk,
                                             const server::RestoreRequest& request,
                                             const ReplayOptions& options) {
  const absl::StatusOr<ReplayPlan> plan = line->Plan(choices.point, Line::Purpose::kRestore);
  if (!plan.ok()) return plan.status();
  const ChosenArchive& from = *plan->from;
  absl::StatusOr<std::optional<SealedAuthorities>> sealed = std::nullopt;
  if (choices.wants_cas) sealed = ReadAuthorities(inventory, line->newest().archive.id());
  if (!sealed.ok()) return SuggestNewCas(sealed.status());
  const std::string pki_directory = request.data_dir + "/pki";
  RestoredPoint restored;
  restored.archive_id = from.archive.id();
  const auto fill = [&](const std::string& dir) -> absl::StatusOr<server::FilledStore> {
    const auto replay = Replay::Open(from.archive, plan->starts, disk, dir, options);
    if (!replay.ok()) return replay.status();
    absl::Status status = (*replay)->AdvanceTo(plan->point, from.catalog);
    if (!status.ok()) return status;
    restored.position = (*replay)->position();
    restored.had_managed_tls = !(*replay)->View()->Settings(pki::kAuthoritiesSetting).empty();
    auto changes =
        *sealed ? SettingsFor(**sealed, *(*replay)->View()) : std::vector<stelepb::SettingChange>();
    if (!changes.ok()) return SuggestNewCas(changes.status());
    AddBackupSettings(restored, sealed->has_value(), choices.drill_url, *(*replay)->View(),
                      &*changes);
    status = (*replay)->ChangeSettings(*changes);
    if (status.ok()) status = (*replay)->Finish();
    // Before the store is in place, so that no crash leaves a member that makes new CAs.
    restored.has_cas = status.ok() && *sealed && !disk->files()->Exists(pki_directory);
    if (restored.has_cas) {
      status =
          pki::WritePrivateFile(pki_directory + "/state", (*sealed)->state.SerializeAsString());
    }
    if (!status.ok()) return status;
    const std::int64_t revision = restored.position.revision;
    // Rounding gives all members the same result, also if the old cluster still adds to the
    // archive.
    const std::int64_t newest = std::max(revision, inventory.NewestRevision());
    const storage::RevisionJump jump =
        choices.bumps
            ? storage::RevisionJump{(newest / kRevisionBump + 2) * kRevisionBump - revision, true}
            : request.jump;
    restored.new_revision = revision + jump.by;
    return server::FilledStore{absl::StrCat(from.archive.id(), "@", restored.position.index,
                                            choices.drill_url.empty() ? "" : " drill"),
                               revision, jump};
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
