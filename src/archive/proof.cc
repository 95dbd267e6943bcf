#include "src/archive/proof.h"

#include <algorithm>
#include <set>
#include <utility>

#include "src/archive/retention.h"

namespace stele::archive {
namespace {

constexpr std::int64_t kProofPeriodMs = std::int64_t{12} * 3600 * 1000;
constexpr std::int64_t kOlderBytesMax = std::int64_t{1} << 30U;
// So that a test reads at most 16,384 older objects.
constexpr std::int64_t kRequestCostBytes = std::int64_t{64} << 10U;

class Prover {
 public:
  Prover(const Archive& archive, const ProofRequest& request, Catalog catalog)
      : archive_(archive),
        request_(request),
        catalog_(std::move(catalog)),
        start_(*catalog_.checkpoints.rbegin()),
        result_{archive.id(), request.progress.proof()} {}

  absl::StatusOr<ProofResult> Run() {
    absl::Status status = FindNeeded();
    if (status.ok() && request_.disk != nullptr) status = Restore();
    if (!status.ok() && !absl::IsDataLoss(status)) return status;
    if (!status.ok() || request_.disk == nullptr) {
      for (const std::string& name : needed_) {
        if (const auto read = Check(name); !read.ok()) return read.status();
      }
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
    if (absl::Status read = CheckOlder(); !read.ok()) return read;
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
    const auto replay =
        Replay::Open(archive_, {&start_, 1}, request_.disk, request_.dir, request_.options);
    if (!replay.ok()) return replay.status();
    for (const Segment& segment : log_) {
      if (absl::Status go = request_.options.progress("replaying log", 0, 0); !go.ok()) return go;
      const absl::StatusOr<SegmentContent> content = archive_.Get(segment);
      if (!content.ok()) return content.status();
      const auto applied = (*replay)->Apply(*content, {Point::Kind::kIndex, INT64_MAX});
      if (!applied.ok()) return applied.status();
    }
    // This reads the tables, which may have been damaged before they were uploaded.
    if (const auto hash = (*replay)->View()->HashKv(0); !hash.ok()) return hash.status();
    result_.proof.set_time_ms(request_.now_ms);
    result_.proof.set_revision((*replay)->position().revision);
    return absl::OkStatus();
  }

  // Returns the object's size.
  absl::StatusOr<std::int64_t> Check(const std::string& name) {
    if (std::ssize(result_.damaged) > kDamagedObjectsMax) return 0;
    for (bool is_repeated = false;; is_repeated = true) {
      if (absl::Status go = request_.options.progress("reading", 0, 0); !go.ok()) return go;
      const absl::StatusOr<std::string> bytes = archive_.Read(name);
      if (bytes.ok()) return std::ssize(*bytes);
      if (!absl::IsDataLoss(bytes.status())) return bytes.status();
      // While a mount is away, everything seems to be missing.
      const auto marker = ReadMarker(archive_.location().storage.get(), /*creates=*/false);
      if (!marker.ok()) return marker.status();
      if (!is_repeated) continue;
      damage_.Update(bytes.status());
      result_.damaged.push_back(name);
      return 0;
    }
  }

  absl::Status CheckOlder() {
    std::set<std::string> names = catalog_.chunks;
    for (const Checkpoint& each : catalog_.checkpoints) names.insert(NameOf(each));
    for (const Segment& each : catalog_.segments) names.insert(NameOf(each));
    auto name = names.upper_bound(result_.proof.cursor());
    for (std::int64_t bytes = 0; name != names.end() && bytes < kOlderBytesMax; ++name) {
      if (needed_.contains(*name)) continue;
      const absl::StatusOr<std::int64_t> size = Check(*name);
      if (!size.ok()) return size.status();
      bytes += std::max(*size, kRequestCostBytes);
    }
    result_.proof.set_cursor(name == names.end() ? "" : *std::prev(name));
    return absl::OkStatus();
  }

  const Archive& archive_;
  const ProofRequest& request_;
  const Catalog catalog_;
  const Checkpoint start_;
  std::vector<Segment> log_;      // after start_
  std::set<std::string> needed_;  // for the newest state
  absl::Status damage_;           // the first
  ProofResult result_;
};

}  // namespace

std::int64_t ProofPeriodMs(const stelepb::BackupConfig& config) {
  if (config.verify_ms() > 0) return config.verify_ms();
  return std::clamp<std::int64_t>(config.keep_ms() / 2, 1000, kProofPeriodMs);
}

absl::StatusOr<ProofResult> Prove(const Archive& archive, const ProofRequest& request) {
  absl::StatusOr<Catalog> catalog = archive.List();
  if (!catalog.ok()) return catalog.status();
  for (const std::string& name : request.progress.damaged()) catalog->Remove(name);
  if (catalog->checkpoints.empty()) {
    return absl::UnavailableError("the archive waits for a new checkpoint");
  }
  return Prover(archive, request, *std::move(catalog)).Run();
}

}  // namespace stele::archive
