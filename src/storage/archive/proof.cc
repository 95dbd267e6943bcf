#include "src/storage/archive/proof.h"

#include <algorithm>
#include <map>
#include <set>
#include <utility>

#include "src/base/status_macros.h"
#include "src/storage/archive/archive_chain.h"
#include "src/storage/archive/audit.h"
#include "src/storage/archive/key_chain.h"
#include "src/storage/archive/losses.h"
#include "src/storage/archive/retention.h"

namespace stele::archive {
namespace {

constexpr std::int64_t kProofPeriodMs = std::int64_t{12} * 3600 * 1000;
constexpr std::int64_t kOlderBytesMax = std::int64_t{1} << 30U;
// So that a test reads at most 16,384 older objects.
constexpr std::int64_t kRequestCostBytes = std::int64_t{64} << 10U;
constexpr int kLossesMax = 32;

// Tests the history before the newest state, as far back as it is retained.
class HistoryProver {
 public:
  // `wanted` is what the archive should be able to restore.
  HistoryProver(ChosenArchive own, const Interval& wanted, const ProofRequest& request,
                ProofResult* result)
      : request_(request),
        since_ms_(std::max<std::int64_t>(request.now_ms, 0) - request.keep_ms),
        result_(*result) {
    parts_.push_back({std::move(own), wanted});
  }

  // The objects in `tested` are not read again.
  absl::Status Run(const std::set<std::string>& tested) {
    absl::Status status = AddAncestors();
    if (status.ok()) status = ReadObjects(tested);
    if (!status.ok()) return status;
    result_.proof.clear_losses();
    for (Part& part : parts_) {
      if (status = DropBrokenCheckpoints(part.archive, &part.catalog); !status.ok()) return status;
      for (auto& loss : FindLosses(part.wanted, part.catalog.Intervals(), since_ms_)) {
        loss.set_archive_id(part.archive.id());
        if (result_.proof.losses_size() < kLossesMax) *result_.proof.add_losses() = loss;
      }
    }
    return ReadMarker(parts_[0].archive.location().storage.get(), /*creates=*/false).status();
  }

 private:
  struct Part : ChosenArchive {
    Interval wanted;
  };

  absl::Status AddAncestors() {
    const Location location = parts_[0].archive.location();
    STELE_TRY_ASSIGN(const Lineage lineage, Lineage::Read(location));
    for (const Origin& child : lineage.Ancestry(result_.archive_id)) {
      if (child.parent().empty() || child.time_ms() <= since_ms_) break;
      absl::StatusOr<ChosenArchive> parent = OpenParent(location, child);
      STELE_TRY_ASSIGN(const bool fits, parent.ok() ? FitsKey(parent->archive) : parent.status());
      // It needs a key that only the operator has, or it was pruned.
      if (!fits || parent->catalog.checkpoints.empty()) continue;
      std::erase_if(parent->catalog.segments, [&child](const Segment& each) {
        return each.first_index > child.fork_index();
      });
      const Interval wanted = {parent->catalog.checkpoints.begin()->at,
                               {child.fork_index(), child.time_ms(), child.fork_revision()}};
      parts_.push_back({*std::move(parent), wanted});
    }
    return absl::OkStatus();
  }

  absl::Status ReadObjects(const std::set<std::string>& tested) {
    std::map<std::string, Part*> objects;  // by path
    for (Part& part : parts_) {
      const std::string folder = part.archive.id() + "/";
      for (const std::string& each : part.catalog.chunks) objects[folder + each] = &part;
      for (const Checkpoint& each : part.catalog.checkpoints) {
        objects[folder + NameOf(each)] = &part;
      }
      for (const Segment& each : part.catalog.segments) objects[folder + NameOf(each)] = &part;
    }
    for (const std::string& name : tested) objects.erase(result_.archive_id + "/" + name);
    // These are read each time, because the operator may have put them back.
    result_.proof.clear_damaged_earlier();
    for (const std::string& path : request_.progress.proof().damaged_earlier()) {
      const auto found = objects.extract(path);
      if (!found) continue;
      STELE_TRY(Read(path, *found.mapped()));
    }
    auto next = objects.upper_bound(result_.proof.cursor());
    for (bytes_ = 0; next != objects.end() && bytes_ < kOlderBytesMax; ++next) {
      STELE_TRY(Read(next->first, *next->second));
    }
    result_.proof.set_cursor(next == objects.end() ? "" : std::prev(next)->first);
    return absl::OkStatus();
  }

  absl::Status Read(const std::string& path, Part& part) {
    const std::string name = path.substr(part.archive.id().size() + 1);
    const absl::StatusOr<std::int64_t> size = TestObject(part.archive, name, request_.options);
    bytes_ += std::max(size.value_or(0), kRequestCostBytes);
    if (!absl::IsDataLoss(size.status())) return size.status();
    part.catalog.Remove(name);
    if (part.archive.id() == result_.archive_id) {
      if (std::ssize(result_.damaged) <= kDamagedObjectsMax) result_.damaged.push_back(name);
    } else if (result_.proof.damaged_earlier_size() < kDamagedObjectsMax) {
      result_.proof.add_damaged_earlier(path);
    }
    return absl::OkStatus();
  }

  const ProofRequest& request_;
  const std::int64_t since_ms_;
  ProofResult& result_;
  std::vector<Part> parts_;  // the archive, then its ancestors
  std::int64_t bytes_ = 0;
};

// Tests the newest state.
class Prover {
 public:
  Prover(const Archive& archive, const ProofRequest& request, const Catalog& catalog)
      : archive_(archive),
        request_(request),
        catalog_(catalog),
        start_(*catalog_.checkpoints.rbegin()),
        result_{archive.id(), request.progress.proof()} {}

  const std::set<std::string>& needed() const { return needed_; }

  absl::StatusOr<ProofResult> Run() {
    absl::Status status = FindNeeded();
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
  absl::Status FindNeeded() {
    needed_ = {NameOf(start_)};
    for (std::uint64_t index = start_.at.index; index < request_.progress.index();
         index = log_.back().last.index) {
      const std::vector<Segment> next = catalog_.SegmentsWith(index + 1);
      if (next.empty()) return absl::UnavailableError("the archive waits for a new checkpoint");
      log_.push_back(next.front());
      needed_.insert(NameOf(next.front()));
    }
    return CheckCheckpoint(archive_, catalog_, start_, &needed_);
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
    absl::Status read = TestObject(archive_, name, request_.options).status();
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

}  // namespace

absl::StatusOr<std::int64_t> TestObject(const Archive& archive, const std::string& name,
                                        const ReplayOptions& options) {
  for (bool is_repeated = false;; is_repeated = true) {
    STELE_TRY(options.progress("reading", 0, 0));
    const absl::StatusOr<std::string> bytes = archive.Read(name);
    if (bytes.ok()) return std::ssize(*bytes);
    if (!absl::IsDataLoss(bytes.status())) return bytes.status();
    // While a mount is away, everything seems to be missing.
    const auto marker = ReadMarker(archive.location().storage.get(), /*creates=*/false);
    if (!marker.ok()) return absl::UnavailableError(marker.status().message());
    if (is_repeated) return bytes.status();
  }
}

std::int64_t ProofPeriodMs(const stelepb::BackupConfig& config) {
  if (config.verify_ms() > 0) return config.verify_ms();
  return std::clamp<std::int64_t>(config.keep_ms() / 2, 1000, kProofPeriodMs);
}

absl::StatusOr<ProofResult> Prove(const Archive& archive, const ProofRequest& request) {
  STELE_TRY_ASSIGN(Catalog catalog, archive.List());
  const std::set<Checkpoint> listed = catalog.checkpoints;
  for (const std::string& name : request.progress.damaged()) catalog.Remove(name);
  if (catalog.checkpoints.empty()) {
    return absl::UnavailableError("the archive waits for a new checkpoint");
  }
  Prover prover(archive, request, catalog);
  absl::StatusOr<ProofResult> result = prover.Run();
  if (!result.ok() || !result->proof.error().empty()) return result;
  const Interval wanted = {listed.begin()->at, catalog.checkpoints.rbegin()->at};
  STELE_TRY(HistoryProver({archive, catalog}, wanted, request, &*result).Run(prover.needed()));
  return result;
}

}  // namespace stele::archive
