// stele backup list and prune, which need no cluster.
#include <algorithm>
#include <string>
#include <tuple>
#include <vector>

#include "absl/strings/str_cat.h"
#include "src/base/status_macros.h"
#include "src/base/text/columns.h"
#include "src/base/text/json_fields.h"
#include "src/command/runner.h"
#include "src/features/backup/archive/prune.h"
#include "src/stele/backup/commands.h"
#include "src/stele/backup/result_output.h"
#include "src/stele/backup/scratch_store.h"

namespace stele::backup {
namespace {

absl::Status OnlyTheUrl() { return cli::Failure(cli::kExitBadArguments, "name only one URL"); }

class ListArchivesCommand {
 public:
  void Register(cli::FlagSet& flags) { access_.Register(flags); }

  absl::Status Run(cli::Session& session, const std::string& url,
                   const cli::Arguments& more) const {
    if (!more.empty()) return OnlyTheUrl();
    STELE_TRY_ASSIGN(const archive::Inventory inventory, cli::ReadInventory(url, access_));
    if (inventory.catalogs.empty()) return inventory.Choose("").status();
    std::vector<archive::Origin> origins;
    for (const std::string& id : inventory.lineage.folders) {
      origins.push_back(inventory.lineage.origins.at(id));
    }
    std::ranges::stable_sort(origins, {}, [](const archive::Origin& each) {
      return std::tuple(each.family(), each.generation());
    });
    const auto standings = inventory.lineage.Standings();
    std::vector<text::Strings> rows = {
        {"ARCHIVE", "STATE", "REVISIONS", "FROM", "TO", "CAS", "ORIGIN"}};
    text::Json all = text::Json::array();
    for (const archive::Origin& origin : origins) {
      const archive::Catalog& catalog = inventory.catalogs.at(origin.id());
      const char* const state = archive::Describe(standings.at(origin.id()));
      const char* const cas = catalog.authorities.empty() ? "no" : "yes";
      text::Json intervals = text::Json::array();
      for (const archive::Interval& each : catalog.Intervals()) {
        rows.push_back({origin.id(), state,
                        absl::StrCat(each.first.revision, "-", each.last.revision),
                        cli::OutputTime(absl::FromUnixMillis(each.first.time_ms)),
                        cli::OutputTime(absl::FromUnixMillis(each.last.time_ms)), cas,
                        intervals.empty() ? archive::Describe(origin) : "after a gap"});
        intervals.push_back({{"oldest_revision", each.first.revision},
                             {"oldest_time_ms", each.first.time_ms},
                             {"newest_revision", each.last.revision},
                             {"newest_time_ms", each.last.time_ms}});
      }
      if (intervals.empty()) {
        rows.push_back({origin.id(), state, "none", "-", "-", cas, archive::Describe(origin)});
      }
      all.push_back({{"archive_id", origin.id()},
                     {"state", state},
                     {"owner", absl::StrCat(absl::Hex(origin.owner()))},
                     {"origin", archive::Describe(origin)},
                     {"parent", origin.parent()},
                     {"fork_revision", origin.fork_revision()},
                     {"holds_cas", !catalog.authorities.empty()},
                     {"intervals", intervals}});
    }
    cli::Session::Write(session.format() == cli::Format::kJson ? text::JsonText(all) + "\n"
                                                               : text::Columns(rows));
    return absl::OkStatus();
  }

 private:
  cli::ArchiveFlags access_;
};

class PruneCommand {
 public:
  void Register(cli::FlagSet& flags) {
    flags_ = &flags;
    flags.Add("archive-id", &archive_id_, "The archive to remove or, with --keep, to shorten");
    flags.AddDuration("keep", &keep_, "Remove what a restore of this last period does not need");
    flags.Add("yes", &is_confirmed_, "Remove the objects; otherwise they are only counted");
    flags.Shorthand('y');
    access_.Register(flags);
  }

  absl::Status Run(cli::Session& session, const std::string& url,
                   const cli::Arguments& more) const {
    if (!more.empty()) return OnlyTheUrl();
    if (flags_->IsGiven("keep") ? keep_ < absl::Seconds(1) : archive_id_.empty()) {
      return cli::Failure(
          cli::kExitBadArguments,
          "give --keep with at least 1s, or the --archive-id of an archive to remove");
    }
    STELE_TRY_ASSIGN(const archive::Inventory inventory, cli::ReadInventory(url, access_));
    STELE_TRY_ASSIGN(const archive::PrunePlan plan, Plan(inventory));
    const std::string what = absl::StrCat(
        plan.names.size(), " objects: ",
        flags_->IsGiven("keep") ? absl::StrCat("archive ", plan.kept_archive_id, " before ",
                                               archive::Describe(plan.kept_checkpoint.at))
                                : "all of archive " + archive_id_);
    nlohmann::json result = PlanJson(plan);
    if (plan.names.empty()) {
      PrintResult(session, result, "Nothing to remove.\n");
      return absl::OkStatus();
    }
    if (const absl::Status kept = RestoreWhatStays(inventory, plan); !kept.ok()) {
      return cli::Failure(
          cli::kExitError,
          absl::StrCat("nothing was removed, because what would stay cannot be restored: ",
                       kept.message()));
    }
    if (!is_confirmed_) {
      PrintResult(session, result, absl::StrCat("--yes would remove ", what, ".\n"));
      return absl::OkStatus();
    }
    if (plan.promise) {
      STELE_TRY_ASSIGN(const archive::ChosenArchive kept, inventory.Choose(plan.kept_archive_id));
      STELE_TRY(kept.archive.Write(archive::NameOf(*plan.promise), {}, /*compresses=*/false));
    }
    cli::Progress progress("removing objects", std::ssize(plan.names),
                           cli::Progress::Unit::kPieces);
    for (const std::string& name : plan.names) {
      STELE_TRY(inventory.location.storage->Remove(name));
      progress.Advance(1);
    }
    progress.Clear();
    result["removed"] = true;
    PrintResult(session, result, absl::StrCat("Removed ", what, ".\n"));
    return absl::OkStatus();
  }

 private:
  absl::StatusOr<archive::PrunePlan> Plan(const archive::Inventory& inventory) const {
    if (!flags_->IsGiven("keep")) return archive::PlanRemoval(inventory, archive_id_);
    STELE_TRY_ASSIGN(const archive::ChosenArchive from, inventory.Choose(archive_id_));
    return archive::PlanExpiry(from, absl::ToInt64Milliseconds(keep_));
  }

  nlohmann::json PlanJson(const archive::PrunePlan& plan) const {
    const bool shortens = flags_->IsGiven("keep");
    nlohmann::json json = {{"archive_id", shortens ? plan.kept_archive_id : archive_id_},
                           {"whole_archive", !shortens},
                           {"objects", plan.names.size()},
                           {"removed", false}};
    if (shortens) {
      json.update({{"oldest_revision", plan.kept_checkpoint.at.revision},
                   {"oldest_time_ms", plan.kept_checkpoint.at.time_ms}});
    }
    return json;
  }

  static absl::Status RestoreWhatStays(const archive::Inventory& inventory,
                                       const archive::PrunePlan& plan) {
    STELE_TRY_ASSIGN(const archive::ChosenArchive kept, inventory.Choose(plan.kept_archive_id));
    ScratchStore scratch;
    const archive::Point oldest = {archive::Point::Kind::kRevision,
                                   plan.kept_checkpoint.at.revision};
    const archive::Checkpoint& newest = *kept.catalog.checkpoints.rbegin();
    absl::Status status = scratch.Build({&kept, {newest}, {}}, /*removes_compacted=*/true).status();
    if (!status.ok() || newest == plan.kept_checkpoint) return status;
    return scratch.Build({&kept, {plan.kept_checkpoint}, oldest}, /*removes_compacted=*/true)
        .status();
  }

  const cli::FlagSet* flags_ = nullptr;
  cli::ArchiveFlags access_;
  std::string archive_id_;
  absl::Duration keep_;
  bool is_confirmed_ = false;
};

}  // namespace

cli::Runner PrepareList(cli::FlagSet& flags) { return PrepareForUrl<ListArchivesCommand>(flags); }
cli::Runner PreparePrune(cli::FlagSet& flags) { return PrepareForUrl<PruneCommand>(flags); }

}  // namespace stele::backup
