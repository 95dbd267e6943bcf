#include "src/features/backup/archive/succession.h"

#include <algorithm>
#include <map>
#include <vector>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/time/time.h"
#include "src/base/status_macros.h"
#include "src/features/backup/archive/key_chain.h"

namespace stele::archive {
namespace {

absl::Status UploadsNothing(const std::string& reason) {
  return absl::FailedPreconditionError(
      absl::StrCat("this cluster uploads nothing, because ", reason,
                   ". If it is production, run `stele backup enable URL --take-over`; otherwise "
                   "give it another URL, or run `stele backup disable`"));
}

absl::Status NeedsConfirmation(const std::string& reason) {
  return absl::FailedPreconditionError(reason + ", or add --yes");
}

// The last archive of the family that is no copy and has objects, or null.
const Origin* LastOf(const Lineage& lineage, const std::string& family) {
  const Origin* last = nullptr;
  for (const auto& [id, standing] : lineage.Standings()) {
    const Origin& each = lineage.origins.at(id);
    if (each.family() == family && standing != Standing::kCopy && lineage.folders.contains(id) &&
        (last == nullptr || each.generation() > last->generation())) {
      last = &each;
    }
  }
  return last;
}

}  // namespace

std::string LastSuccessor(const Inventory& inventory, const std::string& id) {
  const std::map<std::string, Standing> standings = inventory.lineage.Standings();
  const Origin& origin = inventory.lineage.origins.at(id);
  if (standings.at(id) != Standing::kSuperseded || origin.generation() == kUnrelatedGeneration) {
    return id;
  }
  std::string last = id;
  for (const Origin& each : inventory.lineage.Family(origin.family())) {
    if (standings.at(each.id()) != Standing::kCopy && inventory.IsRestorable(each.id())) {
      last = each.id();
    }
  }
  return last;
}

std::string NameOf(const PublishedSettings& settings, const std::string& id) {
  return absl::StrCat(kLineageFolder, id, "-settings-", settings.number, "-", settings.keep_ms, "-",
                      settings.includes_cas ? 1 : 0);
}

PublishedSettings NewestSettings(const Lineage& lineage, const std::string& id) {
  PublishedSettings newest;
  for (const std::string& name : lineage.names) {
    const std::vector<std::string> words = absl::StrSplit(name, '-');
    PublishedSettings found = {.includes_cas = words.back() == "1"};
    if (words.size() == 5 && absl::SimpleAtoi(words[2], &found.number) &&
        absl::SimpleAtoi(words[3], &found.keep_ms) && name == NameOf(found, id) &&
        found.number > newest.number && found.number < INT64_MAX) {
      newest = found;
    }
  }
  return newest;
}

bool Applicant::IsRestored() const {
  return !progress.archive_id().empty() && progress.history_id() != history_id;
}

bool Applicant::TakesOver() const {
  const bool is_own_record = !progress.archive_id().empty() && !IsRestored();
  return config.takes_over_from() == progress.archive_id() &&
         (is_own_record || (cluster_id != 0 && config.takes_over_cluster_id() == cluster_id));
}

absl::Status Applicant::CheckRecord() const {
  if (TakesOver() || progress.url() != config.url()) return absl::OkStatus();
  if (IsRestored()) {
    return UploadsNothing(
        absl::StrCat("it was restored, or started with --force-new-cluster; its former archive ",
                     progress.archive_id(), " may have writes that it lacks"));
  }
  switch (progress.stop()) {
    case stelepb::BackupProgress::NONE:
      return absl::OkStatus();
    case stelepb::BackupProgress::MOVED:
      return UploadsNothing("its data directory was moved or copied");
    default:
      return UploadsNothing("another copy of this cluster, or another cluster, has used its URL");
  }
}

absl::Status Applicant::CheckUrl(const Lineage& lineage) const {
  if (TakesOver() || lineage.folders.empty()) return absl::OkStatus();
  const auto is_rival = [&](const auto& each) {
    const auto& [id, standing] = each;
    return id != progress.archive_id() && lineage.folders.contains(id) &&
           (standing == Standing::kProduction || standing == Standing::kDisputed);
  };
  if (IsRestored() || progress.stop() != stelepb::BackupProgress::NONE ||
      !lineage.origins.contains(progress.archive_id()) ||
      std::ranges::any_of(lineage.Standings(), is_rival)) {
    return UploadsNothing("the URL has another archive");
  }
  return absl::OkStatus();
}

absl::Status Applicant::CheckTakeOver(const Location& location, const Lineage& lineage,
                                      std::uint64_t forced_index) const {
  const Origin* const last = LastOf(lineage, progress.origin().family());
  const bool may_be_stale = IsRestored() || progress.stop() != stelepb::BackupProgress::NONE;
  if (!TakesOver() || !may_be_stale || last == nullptr ||
      config.confirmed_cluster_id() == cluster_id) {
    return absl::OkStatus();
  }
  const Archive archive(location, last->id());
  if (last->is_encrypted() && !location.key) {
    return NeedsConfirmation(
        "this cluster has settings from before its backup was encrypted; give the --key-file");
  }
  STELE_TRY_ASSIGN(const bool fits, FitsKey(archive));
  if (!fits && location.key && location.key->id() == progress.key_id()) {
    return NeedsConfirmation(
        "this cluster has a backup key that was replaced later; give the newest --key-file");
  }
  const PublishedSettings newest = NewestSettings(lineage, last->id());
  if (newest.number > 0 && !newest.includes_cas && config.includes_cas() && progress.holds_cas()) {
    return NeedsConfirmation(
        "this cluster would upload its CAs, which its backup last left out; give "
        "--include-cas=false");
  }
  if (config.keep_ms() > 0 && config.keep_ms() < newest.keep_ms) {
    return NeedsConfirmation("this cluster would keep less than its backup last did; give --keep " +
                             absl::FormatDuration(absl::Milliseconds(newest.keep_ms)));
  }
  if (forced_index == 0 || !IsRestored()) return absl::OkStatus();
  STELE_TRY_ASSIGN(const Catalog catalog, archive.List());
  if (last->id() == progress.archive_id() && catalog.Newest().index <= forced_index) {
    return absl::OkStatus();
  }
  return NeedsConfirmation(absl::StrCat(
      "the URL goes up to revision ", catalog.Newest().revision,
      " and has entries that the member lacked at --force-new-cluster; restore it with "
      "--archive-id ",
      last->id()));
}

}  // namespace stele::archive
