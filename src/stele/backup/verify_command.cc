// stele backup verify.
#include <algorithm>
#include <cstdint>
#include <iterator>
#include <ranges>
#include <set>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "absl/time/clock.h"
#include "src/base/status_macros.h"
#include "src/base/text/printable.h"
#include "src/command/runner.h"
#include "src/features/backup/archive/checker.h"
#include "src/features/backup/archive/key_chain.h"
#include "src/features/backup/archive/retention.h"
#include "src/features/backup/archive/succession.h"
#include "src/stele/backup/commands.h"
#include "src/stele/backup/result_output.h"
#include "src/stele/backup/scratch_store.h"
#include "src/stele/backup/stored_config.h"
#include "src/stele/offline/archive_flags.h"

namespace stele::backup {
namespace {

// What the command has found so far.
struct Outcome {
  bool prints_text = true;
  std::string archive_id = {};
  nlohmann::json restores = nlohmann::json::array();
  std::vector<std::string> damaged = {};  // the paths of objects that could not be read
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

absl::Status CheckCas(const archive::Lineage& lineage, const archive::ChosenArchive& from,
                      bool were_uploaded) {
  if (!from.catalog.authorities.empty()) {
    return from.archive.Read(archive::AuthoritiesName(*from.catalog.authorities.rbegin())).status();
  }
  // Before archives had promises, a cluster without CAs also published that setting.
  const bool are_promised = !from.catalog.promises.empty() &&
                            archive::NewestSettings(lineage, from.archive.id()).includes_cas;
  if (!were_uploaded && !are_promised) return absl::OkStatus();
  return absl::DataLossError(
      "the archive lacks the CAs despite --include-cas, so clients need new certificates after a "
      "restore");
}

absl::Status CheckKeyOpensAncestors(const archive::Inventory& inventory, const std::string& id) {
  for (const archive::Origin& child : inventory.lineage.Ancestry(id)) {
    if (!inventory.IsRestorable(child.parent())) continue;
    const absl::StatusOr<archive::ChosenArchive> parent = inventory.Choose(child.parent());
    STELE_TRY_ASSIGN(const bool fits,
                     parent.ok() ? archive::FitsKey(parent->archive) : parent.status());
    if (fits) continue;
    if (!child.is_encrypted()) {  // it cannot hold a key
      cli::Warn(absl::StrCat("the earlier archive ", child.parent(),
                             " is not read; verify it with --archive-id and its own --key-file"));
      break;
    }
    return absl::FailedPreconditionError(absl::StrCat(
        "the key does not open the earlier archive ", child.parent(),
        "; keep that archive's own key for its history, or remove it with `stele backup prune ",
        inventory.location.arguments, " --archive-id ", child.parent(), " --yes`"));
  }
  return absl::OkStatus();
}

// Restores each checkpoint from `first` on, and replays the log up to the next one or to a gap.
absl::Status VerifyReplays(const archive::ChosenArchive& from, const archive::Checkpoint& first,
                           Outcome* outcome) {
  const std::set<archive::Checkpoint>& checkpoints = from.catalog.checkpoints;
  const std::vector<archive::Interval> intervals = from.catalog.Intervals();
  for (auto start = checkpoints.lower_bound(first); start != checkpoints.end(); ++start) {
    std::uint64_t end = std::ranges::find_if(intervals, [&](const archive::Interval& each) {
                          return each.last.index >= start->at.index;
                        })->last.index;
    if (std::next(start) != checkpoints.end()) end = std::min(end, std::next(start)->at.index);
    STELE_TRY(VerifyReplay(from, *start, end, outcome));
  }
  return absl::OkStatus();
}

// A checkpoint that lacks a chunk costs no revision if an earlier one and the log replace it.
absl::Status VerifyOlder(archive::ChosenArchive part, Outcome* outcome) {
  for (const archive::Checkpoint& each : std::set(part.catalog.checkpoints)) {
    std::set<std::string> chunks;
    const absl::Status whole = archive::CheckCheckpoint(part.archive, part.catalog, each, &chunks);
    if (!whole.ok() && !absl::IsDataLoss(whole)) return whole;
    if (!whole.ok()) part.catalog.checkpoints.erase(each);
  }
  return VerifyReplays(part, {}, outcome);
}

absl::Status ShortfallOf(const archive::CheckResult& checked) {
  const std::vector<archive::Interval> intervals = checked.readable.front().catalog.Intervals();
  if (!checked.reaches_end && !intervals.empty()) {
    return absl::DataLossError(
        "the archive lacks entries that were uploaded; the last good point is " +
        archive::Describe(intervals.back().last));
  }
  if (checked.losses.empty()) return absl::OkStatus();
  const std::string cause =
      checked.damaged.empty() ? "" : text::Printable(checked.damaged.front()) + " is damaged, and ";
  return absl::DataLossError(
      absl::StrCat(cause, archive::Describe(checked.losses), " cannot be restored"));
}

// Makes the leader prove a restore at once, and read the objects that this command could not.
void RequestProof(const client::Caller& caller, const std::vector<std::string>& damaged) {
  absl::StatusOr<StoredConfig> stored = ReadStoredConfig(caller);
  absl::Status status = stored.status();
  if (status.ok() && stored->config) {
    const auto some = damaged | std::views::take(archive::kDamagedObjectsMax);
    stored->config->mutable_reported_damage()->Assign(some.begin(), some.end());
    status = WriteConfig(caller, &*stored);
  }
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
    const bool is_damaged = absl::IsDataLoss(status);  // as opposed to unreadable for this user
    if (arguments.empty() && (is_damaged || !outcome.damaged.empty())) {
      RequestProof(caller, outcome.damaged);
    }
    if (arguments.empty() && is_damaged) {
      cli::Warn("the leader now tests the archive too; `stele backup status` will say what to do");
    }
    const std::string error = WithUrlOf(*stored.config, std::string(status.message()));
    nlohmann::json json = {{"url", stored.config->url()},
                           {"archive_id", outcome.archive_id},
                           {"intact", status.ok()},
                           {"damaged", is_damaged},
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
    STELE_TRY(CheckCas(inventory.lineage, *from, config.includes_cas() && progress.holds_cas()));
    STELE_TRY(CheckKeyOpensAncestors(inventory, from->archive.id()));
    STELE_TRY_ASSIGN(const archive::CheckResult checked,
                     Check(from->archive, progress,
                           archive::NewestSettings(inventory.lineage, from->archive.id()).keep_ms));
    outcome->damaged = checked.damaged;
    const archive::Checkpoint& newest = *from->catalog.checkpoints.rbegin();
    const bool is_newest_whole = checked.readable.front().catalog.checkpoints.contains(newest);
    if (!reads_all_ || !is_newest_whole) STELE_TRY(VerifyReplays(*from, newest, outcome));
    for (const archive::ChosenArchive& part : checked.readable) {
      if (reads_all_) STELE_TRY(VerifyOlder(part, outcome));
    }
    if (!checked.cursor.empty()) cli::Warn("some older objects were not read; --all reads them");
    return ShortfallOf(checked);
  }

  absl::StatusOr<archive::CheckResult> Check(const archive::Archive& archive,
                                             stelepb::BackupProgress record,
                                             std::int64_t keep_ms) const {
    record.mutable_proof()->clear_cursor();
    const bool is_unlimited = reads_all_ || keep_ms == 0;
    return archive::CheckArchive(
        archive, {std::move(record), is_unlimited ? 0 : absl::ToUnixMillis(absl::Now()) - keep_ms,
                  reads_all_ ? INT64_MAX : archive::kOlderBytesMax});
  }

  cli::ArchiveFlags access_;
  std::string archive_id_;
  bool reads_all_ = false;
};

}  // namespace

cli::Runner PrepareVerify(cli::FlagSet& flags) { return cli::Prepare<VerifyCommand>(flags); }

}  // namespace stele::backup
