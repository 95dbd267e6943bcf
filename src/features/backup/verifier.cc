#include "src/features/backup/verifier.h"

#include <algorithm>
#include <cstdlib>
#include <utility>

#include "absl/strings/str_cat.h"
#include "spdlog/spdlog.h"
#include "src/base/status_macros.h"
#include "src/features/backup/archive/pace.h"

namespace stele::server {
namespace {

constexpr absl::Duration kProbePeriod = absl::Hours(12);
constexpr std::uint64_t kProofSpareBytes = std::uint64_t{32} << 20U;
// A proof rests three times as long as it works. A nice value would be inherited by the threads
// that RocksDB shares with the live store, and would not limit the reads.
constexpr int kRestFactor = 3;

// When this changes, so may the losses.
std::array<std::int64_t, 3> ShapeOf(const stelepb::BackupProgress& progress) {
  const bool has_losses = !progress.proof().losses().empty();
  return {progress.gaps(), progress.oldest_revision(),
          has_losses ? static_cast<std::int64_t>(progress.checkpoint_index()) : 0};
}

}  // namespace

void Verifier::Attempts::Note(const absl::Status& result, absl::Duration next_at) {
  status = result;
  failures = result.ok() ? 0 : failures + 1;
  due = next_at;
}

bool Verifier::Attempts::HasFailed() const {
  return failures >= (absl::IsUnavailable(status) ? 3 : 1);
}

void Verifier::Stop() {
  is_stopping_ = true;
  Wake();
}

std::optional<archive::ProofResult> Verifier::TakeResult() {
  const std::lock_guard lock(mutex_);
  return std::exchange(result_, std::nullopt);
}

bool Verifier::HasResult() const {
  const std::lock_guard lock(mutex_);
  return result_.has_value();
}

std::string Verifier::problem() const {
  const std::lock_guard lock(mutex_);
  return problem_;
}

void Verifier::Run() {
  while (!is_stopping_) {
    const BackupSettings settings = BackupSettings::Of(*member_.reader->Serializable());
    const std::string found = settings.config ? Check(settings) : "";
    if (is_stopping_) return;
    {
      const std::lock_guard lock(mutex_);
      if (std::exchange(problem_, found).empty() && !found.empty()) {
        spdlog::warn("backup: {}", settings.LogText(found));
      }
    }
    changed_->Wait(settings.config ? std::min(absl::Seconds(1),
                                              absl::Milliseconds(settings.config->interval_ms()))
                                   : absl::Hours(1));
  }
}

std::string Verifier::Check(const BackupSettings& settings) {
  if (std::exchange(config_version_, settings.config_version) != settings.config_version) {
    access_ = proof_ = {};
    TakeResult();
    passed_checks_ = 0;
  }
  const Host& host = *member_.host;
  const archive::Pace pace(*settings.config);
  const absl::Duration pause = absl::Milliseconds(pace.watch_ms);
  const absl::StatusOr<archive::Location> location = member_.open_location(
      *settings.config, {.attempts = 4,
                         .is_cancelled = [this] { return is_stopping_.load(); },
                         .data_dir = member_.data_dir});
  if (!location.ok()) {
    access_.Note(location.status(), host.Now());
  } else if (host.Now() >= access_.due) {
    const absl::Status status = CheckAccess(settings, *location);
    passed_checks_ = status.ok() ? passed_checks_ + 1 : 0;
    access_.Note(status, host.Now() + (status.ok() ? absl::Milliseconds(pace.round_ms) : pause));
  }
  if (access_.HasFailed()) return absl::StrCat("cannot use the backup: ", access_.status.message());
  if (!member_.raft->facts().is_leader || !settings.is_progress_current ||
      settings.progress.oldest_revision() == 0 ||
      settings.progress.stop() != stelepb::BackupProgress::NONE) {
    proof_ = {};
    TakeResult();
  } else if (access_.status.ok() && !HasResult()) {
    CheckArchive(settings, *location);
  }
  return proof_.HasFailed() ? absl::StrCat("cannot prove a restore: ", proof_.status.message())
                            : "";
}

void Verifier::CheckArchive(const BackupSettings& settings, const archive::Location& location) {
  const Host& host = *member_.host;
  const archive::Pace pace(*settings.config);
  const absl::Duration pause = absl::Milliseconds(pace.watch_ms);
  const absl::Duration began = host.Now();
  if (!IsProofDue(settings)) proof_ = {};
  const bool proves = IsProofDue(settings) && began >= proof_.due;
  const bool is_reshaped = ShapeOf(settings.progress) != listed_shape_;
  if (!proves && began < listing_due_ && !is_reshaped) return;
  const absl::Status status = Prove(settings, location, /*only_lists=*/!proves);
  if (absl::IsCancelled(status)) return;
  listed_shape_ = ShapeOf(settings.progress);
  listing_due_ = host.Now() + absl::Milliseconds(status.ok() ? pace.listing_ms : pace.round_ms);
  // A proof that keeps failing must not keep the member busy.
  const absl::Duration rest = (pause + host.Now() - began) * (1 << std::min(proof_.failures, 6));
  if (proves) proof_.Note(status, host.Now() + rest);
}

absl::Status Verifier::CheckAccess(const BackupSettings& settings,
                                   const archive::Location& location) {
  // The leader's uploads show the rest.
  const bool leads = member_.raft->facts().is_leader;
  // While all is well, a check is one request: it reads and lists in turn.
  const bool lists = !leads && settings.is_progress_current &&
                     settings.progress.oldest_revision() > 0 &&
                     (passed_checks_ == 0 || passed_checks_ % 2 == 1);
  absl::Status status;
  if (!lists || passed_checks_ == 0) {
    status = archive::ReadMarker(location.storage.get(), /*creates=*/false).status();
  }
  if (!status.ok() || leads) return status;
  if (lists) {
    STELE_TRY_ASSIGN(
        const auto catalog,
        archive::Archive(location, settings.progress.archive_id()).List("checkpoints/"));
    if (catalog.checkpoints.empty()) {
      return absl::UnavailableError(
          "it does not see the leader's archive; all members need the same storage");
    }
  }
  // A restored cluster writes nothing to the URL.
  const bool is_restored =
      !settings.is_progress_current && settings.progress.url() == settings.config->url();
  if (member_.host->Now() < probe_due_ || is_restored) return status;
  status = archive::Probe(location.storage.get()).status();
  if (status.ok()) probe_due_ = member_.host->Now() + kProbePeriod;
  return status;
}

bool Verifier::IsProofDue(const BackupSettings& settings) const {
  const stelepb::ArchiveProof& last = settings.progress.proof();
  return settings.progress.checkpoint_index() >= settings.config->checkpoint_index() &&
         (last.config_version() != settings.config_version || !last.error().empty() ||
          std::abs(member_.host->UnixMilliseconds() - last.time_ms()) >=
              archive::ProofPeriodMs(*settings.config));
}

absl::Status Verifier::Prove(const BackupSettings& settings, const archive::Location& location,
                             bool only_lists) {
  Host& host = *member_.host;
  const auto has_room = [this](std::uint64_t stores) {
    return !member_.is_disk_short() &&
           member_.disk->Measure(member_.store_dir).value_or(DiskSize()).available >=
               stores * member_.apply->store_bytes() + kProofSpareBytes;
  };
  const absl::Status no_room =
      absl::ResourceExhaustedError("it needs free disk space of twice the store's size");
  archive::ProofRequest request{
      *settings.config,
      settings.config_version,
      settings.progress,
      host.UnixMilliseconds(),
      only_lists,
      has_room(2) ? member_.disk : nullptr,
      absl::StrCat(member_.store_dir, "/proof-", absl::Hex(host.RandomBits())),
      archive::SmallReplayOptions()};
  absl::Duration resumed = host.Now();
  request.options.progress = [&](const char*, std::int64_t, std::int64_t) -> absl::Status {
    if (!is_stopping_) {
      changed_->Wait(std::min(kRestFactor * (host.Now() - resumed), absl::Seconds(2)));
    }
    resumed = host.Now();
    if (is_stopping_ || !member_.raft->facts().is_leader ||
        BackupSettings::Of(*member_.reader->Serializable()).config_version !=
            settings.config_version) {
      return absl::CancelledError();
    }
    return request.disk == nullptr || has_room(0) ? absl::OkStatus() : no_room;
  };
  absl::StatusOr<archive::ProofResult> result =
      archive::Prove(archive::Archive(location, settings.progress.archive_id()), request);
  member_.disk->files()->RemoveTree(request.dir).IgnoreError();
  if (!result.ok()) return result.status();
  // Damage is reported through the uploader's record, and counts here only to delay the next try.
  absl::Status status = result->proof.error().empty()
                            ? absl::OkStatus()
                            : absl::UnavailableError(result->proof.error());
  if (request.disk == nullptr) status = no_room;
  if (result->is_listing) {
    status = only_lists ? absl::OkStatus()
                        : absl::UnavailableError("the archive waits for a new checkpoint");
  }
  const std::lock_guard lock(mutex_);
  result_ = *std::move(result);
  return status;
}

}  // namespace stele::server
