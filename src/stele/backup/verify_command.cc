// stele backup verify.
#include <algorithm>
#include <cstdint>
#include <iterator>
#include <set>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "src/base/status_macros.h"
#include "src/base/text/printable.h"
#include "src/command/progress.h"
#include "src/command/runner.h"
#include "src/stele/backup/commands.h"
#include "src/stele/backup/result_output.h"
#include "src/stele/backup/scratch_store.h"
#include "src/stele/backup/stored_config.h"
#include "src/stele/offline/archive_flags.h"
#include "src/storage/archive/key_chain.h"
#include "src/storage/archive/retention.h"
#include "src/storage/archive/succession.h"

namespace stele::backup {
namespace {

// What the command has found so far.
struct Outcome {
  bool prints_text = true;
  std::string archive_id = {};
  nlohmann::json restores = nlohmann::json::array();
  bool is_damaged = false;  // as opposed to unreadable for this user
};

// Restores from the checkpoint to the index, and reads the whole result.
absl::Status VerifyReplay(const archive::ChosenArchive& from, const archive::Checkpoint& start,
                          std::uint64_t index, Outcome* outcome) {
  ScratchStore scratch;
  STELE_TRY_ASSIGN(
      const auto replay,
      scratch.Build(
          {&from, {start}, {archive::Point::Kind::kIndex, static_cast<std::int64_t>(index)}},
          /*removes_compacted=*/true));
  STELE_TRY_ASSIGN(const storage::KvHash hash, replay->View()->HashKv(0));
  const archive::Position end = replay->position();
  outcome->restores.push_back({{"archive_id", from.archive.id()},
                               {"from_revision", start.at.revision},
                               {"revision", end.revision},
                               {"time_ms", end.time_ms},
                               {"index", end.index},
                               {"digests_compared", replay->digests_compared()},
                               {"hash_kv", hash.hash}});
  if (!outcome->prints_text) return absl::OkStatus();
  cli::Session::Write(absl::StrFormat(
      "Restored %s from revision %d: %d state digests match, HashKV %d\n", archive::Describe(end),
      start.at.revision, replay->digests_compared(), hash.hash));
  return absl::OkStatus();
}

absl::Status CheckIsWhole(const archive::ChosenArchive& from,
                          const stelepb::BackupProgress& progress) {
  for (const archive::Checkpoint& checkpoint : from.catalog.checkpoints) {
    std::set<std::string> chunks;
    STELE_TRY(archive::CheckCheckpoint(from.archive, from.catalog, checkpoint, &chunks));
  }
  if (!progress.damaged().empty()) {
    return absl::DataLossError(absl::StrCat("the leader has found that ",
                                            text::Printable(progress.damaged(0)),
                                            " is damaged; see `stele backup status`"));
  }
  const std::vector<archive::Interval> intervals = from.catalog.Intervals();
  if (intervals.size() > 1) {
    return absl::DataLossError(absl::StrCat("the archive has a gap from ",
                                            archive::Describe(intervals[0].last), " to ",
                                            archive::Describe(intervals[1].first)));
  }
  if (intervals.back().last.index < std::max(progress.index(), from.catalog.Newest().index)) {
    return absl::DataLossError(
        absl::StrCat("the archive lacks entries that were uploaded; the last good point is ",
                     archive::Describe(intervals.back().last)));
  }
  return absl::OkStatus();
}

absl::Status CheckCas(const archive::Lineage& lineage, const archive::ChosenArchive& from,
                      bool were_uploaded) {
  if (!from.catalog.authorities.empty()) {
    return from.archive.Read(archive::AuthoritiesName(*from.catalog.authorities.rbegin())).status();
  }
  const std::string problem =
      "the archive lacks the CAs despite --include-cas, so clients need new certificates after a "
      "restore";
  if (were_uploaded) return absl::DataLossError(problem);
  // A cluster that was restored without managed TLS keeps the setting, and has no CAs to upload.
  if (archive::NewestSettings(lineage, from.archive.id()).includes_cas) cli::Warn(problem);
  return absl::OkStatus();
}

absl::Status CheckKeyOpensAncestors(const archive::Inventory& inventory, const std::string& id) {
  for (const archive::Origin& child : inventory.lineage.Ancestry(id)) {
    if (!child.is_encrypted()) break;  // it cannot hold a key
    if (!inventory.IsRestorable(child.parent())) continue;
    const absl::StatusOr<archive::ChosenArchive> parent = inventory.Choose(child.parent());
    STELE_TRY_ASSIGN(const bool fits,
                     parent.ok() ? archive::FitsKey(parent->archive) : parent.status());
    if (fits) continue;
    return absl::FailedPreconditionError(absl::StrCat(
        "the key does not open the earlier archive ", child.parent(),
        "; keep that archive's own key for its history, or remove it with `stele backup prune ",
        inventory.location.arguments, " --archive-id ", child.parent(), " --yes`"));
  }
  return absl::OkStatus();
}

absl::Status VerifyArchive(const archive::ChosenArchive& from,
                           const stelepb::BackupProgress& progress, bool reads_all,
                           Outcome* outcome) {
  absl::Status whole = CheckIsWhole(from, progress);
  const std::set<archive::Checkpoint>& checkpoints = from.catalog.checkpoints;
  // What is missing from a listing has not been read, so nothing has left a note of it.
  if (absl::IsDataLoss(whole)) from.archive.Doubt(archive::NameOf(*checkpoints.rbegin()));
  const std::vector<archive::Interval> intervals = from.catalog.Intervals();
  for (auto start = reads_all ? checkpoints.begin() : std::prev(checkpoints.end());
       start != checkpoints.end(); ++start) {
    std::uint64_t end = std::ranges::find_if(intervals, [&](const archive::Interval& each) {
                          return each.last.index >= start->at.index;
                        })->last.index;
    if (std::next(start) != checkpoints.end()) end = std::min(end, std::next(start)->at.index);
    STELE_TRY(VerifyReplay(from, *start, end, outcome));
  }
  return whole;
}

// Checks the objects that the restore of the newest state has not needed, the newest first, without
// replaying them. The limit is that of the leader's own test.
absl::Status ReadOlderObjects(const archive::ChosenArchive& from) {
  constexpr std::int64_t kBytesMax = std::int64_t{1} << 30U;
  constexpr std::int64_t kRequestCostBytes = std::int64_t{64} << 10U;
  const archive::Catalog& catalog = from.catalog;
  const archive::Checkpoint& newest = *catalog.checkpoints.rbegin();
  std::set<std::string> restored;
  absl::Status status = archive::CheckCheckpoint(from.archive, catalog, newest, &restored);
  std::vector<std::string> names;
  std::ranges::set_difference(catalog.chunks, restored, std::back_inserter(names));
  for (const archive::Segment& segment : catalog.segments) {
    if (segment.first_index <= newest.at.index) names.push_back(archive::NameOf(segment));
  }
  cli::Progress progress("reading older objects", std::ssize(names));
  for (std::int64_t bytes = 0; status.ok() && !names.empty() && bytes < kBytesMax;
       names.pop_back()) {
    const absl::StatusOr<std::string> content = from.archive.Read(names.back());
    bytes += std::max(content.ok() ? std::ssize(*content) : 0, kRequestCostBytes);
    progress.Advance(1);
    if (content.ok()) continue;
    // The leader may have expired the object since the listing.
    const absl::StatusOr<archive::Catalog> now = from.archive.List();
    if (!now.ok() || now->Has(names.back())) status = content.status();
  }
  progress.Clear();
  if (status.ok() && !names.empty()) {
    cli::Warn(absl::StrCat(names.size(),
                           " older objects are present, and were not read; --all reads them"));
  }
  return status;
}

// Reads the parent up to the fork, unless it was pruned.
absl::Status VerifyParent(const archive::Inventory& inventory, const archive::Origin& child,
                          Outcome* outcome) {
  if (!inventory.IsRestorable(child.parent())) return absl::OkStatus();
  absl::StatusOr<archive::ChosenArchive> parent = inventory.Choose(child.parent());
  STELE_TRY_ASSIGN(const bool fits,
                   parent.ok() ? archive::FitsKey(parent->archive) : parent.status());
  if (!fits) {  // encryption was turned off since
    cli::Warn(absl::StrCat("the earlier archive ", child.parent(),
                           " was not read; verify it with --archive-id and its own --key-file"));
    return absl::OkStatus();
  }
  stelepb::BackupProgress fork;
  fork.set_index(child.fork_index());
  archive::Catalog& catalog = parent->catalog;
  std::erase_if(catalog.checkpoints,
                [&](const auto& each) { return each.at.index > fork.index(); });
  std::erase_if(catalog.segments,
                [&](const auto& each) { return each.first_index > fork.index(); });
  catalog.quiet.clear();
  if (catalog.checkpoints.empty()) return absl::OkStatus();
  return VerifyArchive(*parent, fork, /*reads_all=*/true, outcome);
}

// Makes the leader look for notes and prove a restore at once. It does so even if this user could
// not leave a note, or the leader's release knows none.
void RequestProof(const client::Caller& caller) {
  absl::StatusOr<StoredConfig> stored = ReadStoredConfig(caller);
  absl::Status status = stored.status();
  if (status.ok() && stored->config) status = WriteConfig(caller, &*stored);
  if (!status.ok()) cli::Warn(absl::StrCat("cannot tell the cluster: ", status.message()));
}

class VerifyCommand {
 public:
  void Register(cli::FlagSet& flags) {
    flags.Add("all", &reads_all_, "Restore every checkpoint and replay the whole log");
    flags.Add("archive-id", &archive_id_, "Which archive at the URL (default: production's)");
    access_.Register(flags);
  }

  absl::Status Run(cli::Session& session, const client::Caller& caller,
                   const cli::Arguments& arguments) const {
    if (arguments.size() > 1) return cli::Failure(cli::kExitBadArguments, "name at most one URL");
    StoredConfig stored;
    if (arguments.empty()) {
      STELE_TRY_ASSIGN(stored, ReadStoredConfig(caller));
    } else {
      stored.config.emplace().set_url(arguments[0]);
    }
    if (!stored.config) {
      return cli::Failure(cli::kExitError, "backup is off; name the URL of an archive");
    }
    STELE_TRY(access_.Fill(&*stored.config));
    // A copy of the key is judged by the archive. The advice for a member's key would be wrong.
    if (!access_.key_file.empty()) stored.config->clear_key_id();
    if (!archive_id_.empty()) {
      stored.progress.Clear();
      stored.progress.set_archive_id(archive_id_);
    }
    Outcome outcome = {.prints_text = session.format() != cli::Format::kJson};
    const absl::Status status = Verify(*stored.config, stored.progress, &outcome);
    outcome.is_damaged |= absl::IsDataLoss(status);
    if (outcome.is_damaged && arguments.empty()) RequestProof(caller);
    if (absl::IsDataLoss(status) && arguments.empty()) {
      cli::Warn("`stele backup now` makes the present state restorable again");
    }
    const std::string error = WithUrlOf(*stored.config, std::string(status.message()));
    nlohmann::json json = {{"url", stored.config->url()},
                           {"archive_id", outcome.archive_id},
                           {"intact", status.ok()},
                           {"damaged", outcome.is_damaged},
                           {"restores", outcome.restores}};
    if (!status.ok()) json["error"] = error;
    PrintResult(session, json, status.ok() ? "The archive is intact.\n" : "");
    // The archive's errors are not those of a call to the cluster.
    return status.ok() ? status : cli::Failure(cli::kExitError, error);
  }

 private:
  absl::Status Verify(const stelepb::BackupConfig& config, const stelepb::BackupProgress& progress,
                      Outcome* outcome) const {
    STELE_TRY_ASSIGN(const auto inventory,
                     cli::ReadInventory(config, !access_.s3_credentials_file.empty()));
    STELE_TRY_ASSIGN(const archive::ArchiveChain line,
                     cli::ChooseLine(inventory, progress.archive_id()));
    const archive::ChosenArchive* const from = &line.newest();
    outcome->archive_id = from->archive.id();
    absl::Status status =
        CheckCas(inventory.lineage, *from, config.includes_cas() && progress.holds_cas());
    if (status.ok()) status = VerifyArchive(*from, progress, reads_all_, outcome);
    if (status.ok()) status = CheckKeyOpensAncestors(inventory, from->archive.id());
    if (status.ok() && !reads_all_) status = ReadOlderObjects(*from);
    if (!status.ok() || !reads_all_) return status;
    for (const archive::Origin& child : inventory.lineage.Ancestry(from->archive.id())) {
      status = VerifyParent(inventory, child, outcome);
      if (status.ok()) continue;
      outcome->is_damaged = absl::IsDataLoss(status);
      // It is not DataLoss, because a new checkpoint does not help.
      return absl::FailedPreconditionError(
          absl::StrCat("the newest state can be restored, but not all of the earlier archive ",
                       child.parent(), ": ", status.message()));
    }
    return status;
  }

  cli::ArchiveFlags access_;
  std::string archive_id_;
  bool reads_all_ = false;
};

}  // namespace

cli::Runner PrepareVerify(cli::FlagSet& flags) { return cli::Prepare<VerifyCommand>(flags); }

}  // namespace stele::backup
