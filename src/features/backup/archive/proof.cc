#include "src/features/backup/archive/proof.h"

#include <algorithm>
#include <set>
#include <utility>

#include "src/base/status_macros.h"
#include "src/features/backup/archive/retention.h"

namespace stele::archive {
namespace {

constexpr std::int64_t kProofPeriodMs = std::int64_t{12} * 3600 * 1000;
constexpr std::size_t kLossesMax = 32;

// Tests the newest state.
class Prover {
 public:
  Prover(const Archive& archive, const ProofRequest& request, const Catalog& catalog)
      : archive_(archive),
        request_(request),
        catalog_(catalog),
        start_(*catalog_.checkpoints.rbegin()),
        result_{archive.id(), request.progress.proof()} {}

  absl::StatusOr<ProofResult> Run() {
    result_.is_listing = !FindLog();
    if (result_.is_listing) return result_;
    absl::Status status = CheckCheckpoint(archive_, catalog_, start_, &needed_);
    if (status.ok() && request_.disk != nullptr) status = Restore();
    if (!status.ok() && !absl::IsDataLoss(status)) return status;
    if (!status.ok() || request_.disk == nullptr) {
      for (const std::string& name : needed_) STELE_TRY(Check(name));
    }
    if (!status.ok() && result_.damaged.empty()) {
      // Every object is intact, so the failure has passed, or the checkpoint itself is wrong.
      if (request_.disk != nullptr) status = Restore();
      if (!status.ok() && !absl::IsDataLoss(status)) return status;
      if (!status.ok()) result_.damaged.push_back(NameOf(start_));
      damage_ = status;
    }
    result_.proof.set_error(std::string(damage_.message()));
    if (!damage_.ok()) return result_;
    result_.proof.set_checkpoint_index(start_.at.index);
    result_.proof.set_config_version(request_.config_version);
    return result_;
  }

 private:
  // Returns whether the log leads from the checkpoint to the last uploaded entry.
  bool FindLog() {
    needed_ = {NameOf(start_)};
    for (std::uint64_t index = start_.at.index; index < request_.progress.index();
         index = log_.back().last.index) {
      const std::vector<Segment> next = catalog_.SegmentsWith(index + 1);
      if (next.empty()) return false;
      log_.push_back(next.front());
      needed_.insert(NameOf(next.front()));
    }
    return true;
  }

  absl::Status Restore() {
    STELE_TRY_ASSIGN(const auto replay, Replay::Open(archive_, {&start_, 1}, request_.disk,
                                                     request_.dir, request_.options));
    for (const Segment& segment : log_) {
      STELE_TRY(request_.options.progress("replaying log", 0, 0));
      STELE_TRY_ASSIGN(const SegmentContent content, archive_.Get(segment));
      const auto applied = replay->Apply(content, {Point::Kind::kIndex, INT64_MAX});
      if (!applied.ok()) return applied.status();
    }
    // This reads the tables, which may have been damaged before they were uploaded.
    STELE_TRY(replay->View()->HashKv(0).status());
    result_.proof.set_time_ms(request_.now_ms);
    result_.proof.set_revision(replay->position().revision);
    return absl::OkStatus();
  }

  absl::Status Check(const std::string& name) {
    if (std::ssize(result_.damaged) > kDamagedObjectsMax) return absl::OkStatus();
    absl::Status read = TestObject(archive_, name, request_.options.progress).status();
    if (!absl::IsDataLoss(read)) return read;
    damage_.Update(read);
    result_.damaged.push_back(name);
    return absl::OkStatus();
  }

  const Archive& archive_;
  const ProofRequest& request_;
  const Catalog& catalog_;
  const Checkpoint start_;
  std::vector<Segment> log_;      // after start_
  std::set<std::string> needed_;  // for the newest state
  absl::Status damage_;           // the first
  ProofResult result_;
};

bool LacksRecorded(const CheckResult& checked, const stelepb::BackupProgress& record) {
  if (!checked.reaches_end) return true;
  const Catalog& catalog = checked.readable.front().catalog;
  const std::vector<Interval> intervals = catalog.Intervals();
  return intervals.front().first.revision > record.oldest_revision() ||
         std::ssize(intervals) - 1 != record.gaps() ||
         catalog.checkpoints.rbegin()->at.index < record.checkpoint_index() ||
         (record.holds_cas() && catalog.authorities.empty()) ||
         (record.promised_revision() > 0 && catalog.promises.empty());
}

absl::Status AddCheck(const Archive& archive, const ProofRequest& request, ProofResult* result) {
  const auto& reported = request.config.reported_damage();
  STELE_TRY_ASSIGN(
      CheckResult checked,
      CheckArchive(archive, {request.progress,
                             std::max<std::int64_t>(request.now_ms, 0) - request.config.keep_ms(),
                             result->is_listing ? 0 : kOlderBytesMax,
                             {reported.begin(), reported.end()},
                             request.options.progress}));
  // While a mount is away, everything seems to be missing.
  STELE_TRY(ReadMarker(archive.location().storage.get(), /*creates=*/false).status());
  result->needs_relisting = LacksRecorded(checked, request.progress);
  stelepb::ArchiveProof& proof = result->proof;
  // Otherwise the extent of the loss is known only once a new checkpoint is complete.
  if (checked.reaches_end) {
    checked.losses.resize(std::min(checked.losses.size(), kLossesMax));
    proof.mutable_losses()->Assign(checked.losses.begin(), checked.losses.end());
  }
  proof.set_cursor(checked.cursor);
  proof.clear_damaged_earlier();
  const std::string folder = archive.id() + "/";
  for (const std::string& path : checked.damaged) {
    if (!path.starts_with(folder)) {
      if (proof.damaged_earlier_size() < kDamagedObjectsMax) proof.add_damaged_earlier(path);
    } else if (std::ssize(result->damaged) <= kDamagedObjectsMax) {
      result->damaged.push_back(path.substr(folder.size()));
    }
  }
  return absl::OkStatus();
}

}  // namespace

std::int64_t ProofPeriodMs(const stelepb::BackupConfig& config) {
  if (config.verify_ms() > 0) return config.verify_ms();
  return std::clamp<std::int64_t>(config.keep_ms() / 2, 1000, kProofPeriodMs);
}

absl::StatusOr<ProofResult> Prove(const Archive& archive, const ProofRequest& request) {
  ProofResult result{archive.id(), request.progress.proof(), {}, /*is_listing=*/true};
  if (!request.only_lists) {
    STELE_TRY_ASSIGN(Catalog catalog, archive.List());
    for (const std::string& name : request.progress.damaged()) catalog.Remove(name);
    if (!catalog.checkpoints.empty()) {
      STELE_TRY_ASSIGN(result, Prover(archive, request, catalog).Run());
    }
    if (!result.is_listing && !result.proof.error().empty()) return result;
  }
  STELE_TRY(AddCheck(archive, request, &result));
  return result;
}

}  // namespace stele::archive
