#include "src/storage/archive/succession.h"

#include <algorithm>
#include <map>
#include <vector>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "src/base/status_macros.h"
#include "src/storage/archive/key_chain.h"

namespace stele::archive {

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

std::string PredecessorOf(const Lineage& lineage, const Origin& origin) {
  const std::map<std::string, Standing> standings = lineage.Standings();
  std::string last;
  for (const Origin& each : lineage.Family(origin.family())) {
    if (each.generation() < origin.generation() && standings.at(each.id()) != Standing::kCopy &&
        lineage.folders.contains(each.id())) {
      last = each.id();
    }
  }
  return last;
}

absl::Status CheckSettingsAreCurrent(const Location& location, const Lineage& lineage,
                                     const Origin& origin, const stelepb::BackupConfig& config,
                                     const stelepb::BackupProgress& before) {
  const std::string last = PredecessorOf(lineage, origin);
  if (last.empty()) return absl::OkStatus();
  if (origin.cause() != Origin::TAKEN_OVER && before.url() == config.url() &&
      lineage.names.contains(DepartureName(last))) {
    return absl::FailedPreconditionError(
        "this cluster has a backup URL that was replaced later, and uploads nothing; enable the "
        "backup with the newest URL, or run `stele backup enable URL --yes` to keep this one");
  }
  if (const PublishedSettings newest = NewestSettings(lineage, last);
      newest.number > 0 && before.holds_cas() && config.includes_cas() && !newest.includes_cas) {
    return absl::FailedPreconditionError(
        "this cluster would upload its CAs, which its backup last left out, and uploads nothing; "
        "run `stele backup enable URL --include-cas=false`, or `stele backup enable URL --yes` to "
        "include them");
  }
  if (!origin.is_encrypted() || before.key_id() != config.key_id() || last == origin.parent()) {
    return absl::OkStatus();
  }
  const absl::StatusOr<bool> fits = FitsKey(Archive(location, last));
  if (!fits.ok() || *fits) return fits.status();
  return absl::FailedPreconditionError(
      "this cluster has a backup key that was replaced later, and uploads nothing; enable the "
      "backup with the newest --key-file, or run `stele backup enable URL --yes` to keep this one");
}

absl::StatusOr<bool> HasAllOfProduction(const Location& location, const Lineage& lineage,
                                        const stelepb::BackupProgress& progress) {
  const std::map<std::string, Standing> standings = lineage.Standings();
  for (const Origin& each : lineage.Family(progress.origin().family())) {
    const Standing standing = standings.at(each.id());
    if (standing != Standing::kProduction && standing != Standing::kDisputed) continue;
    STELE_TRY_ASSIGN(const Catalog catalog, Archive(location, each.id()).List());
    std::uint64_t uploaded = 0;
    for (const stelepb::ArchiveDeparture& departure : progress.departures()) {
      if (departure.archive_id() == each.id()) uploaded = departure.index();
    }
    if (catalog.Newest().index > uploaded) return false;
  }
  return true;
}

}  // namespace stele::archive
