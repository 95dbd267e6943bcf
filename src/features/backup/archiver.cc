#include "src/features/backup/archiver.h"

#include <algorithm>
#include <cstdlib>
#include <optional>
#include <utility>

#include "absl/strings/str_cat.h"
#include "proto/stele.pb.h"
#include "spdlog/spdlog.h"
#include "src/base/status_macros.h"
#include "src/base/text/printable.h"
#include "src/features/backup/archive/losses.h"
#include "src/features/backup/archive/source_time.h"
#include "src/features/backup/leader_source.h"
#include "src/raft/check.h"

namespace stele::server {
namespace {

constexpr absl::Duration kPollInterval = absl::Milliseconds(200);
constexpr absl::Duration kRetryPauseMax = absl::Seconds(5);
constexpr absl::Duration kLastUploadTime = absl::Seconds(2);

// Uploads the last writes if the new settings begin another archive. Only the running uploader can,
// because the key file may have been overwritten. Each step sets the `deadline` of its requests.
void FinishArchive(const BackupMember& member, archive::Uploader* uploader,
                   std::optional<absl::Duration>* deadline) {
  constexpr int kStepsMax = 16;
  constexpr absl::Duration kStepTime = absl::Seconds(10);
  const BackupSettings next = BackupSettings::Of(*member.reader->Serializable());
  if (!next.config || !uploader->is_owner() || next.progress.oldest_revision() == 0 ||
      (next.is_progress_current && next.config->takes_over_from() != next.progress.archive_id())) {
    return;
  }
  absl::StatusOr<bool> more = true;
  for (int i = 0; i < kStepsMax && more.value_or(false); ++i) {
    *deadline = member.host->Now() + kStepTime;
    more = uploader->Step(/*hurries=*/true);
  }
  if (!more.value_or(true)) return;
  spdlog::warn(
      "backup: the former archive lacks the last writes: {}",
      more.ok() ? "too many were waiting" : text::Printable(std::string(more.status().message())));
}

// Without a successor, the writes since the last upload would stay on the members' disks alone.
void LeaveArchive(const BackupMember& member, archive::Uploader* uploader) {
  const Reader::View view = member.reader->Serializable();
  const absl::Status status =
      uploader->UploadWithoutQuorum({view->applied_index().value, 0, view->current_revision()});
  if (status.ok()) return;
  spdlog::warn("backup: the archive lacks the last writes until a leader uploads them: {}",
               text::Printable(std::string(status.message())));
}

}  // namespace

void Archiver::OnSettings() {
  const BackupSettings settings = BackupSettings::Of(*member_.reader->Serializable());
  const std::uint64_t index = settings.is_progress_current ? settings.progress.index() : 0;
  const std::lock_guard lock(mutex_);
  if (std::exchange(held_index_, index) != index) {
    member_.raft->Post(ArchiveHoldInput{raft::Index{index}, index == 0 ? 0 : member_.hold_bytes});
  }
  if (config_version_.exchange(settings.config_version) == settings.config_version) return;
  if (thread_ == nullptr && give_up_at_ns_ == 0) {
    thread_ = member_.host->StartWorker("backup", [this] { Run(); });
    verifier_thread_ = member_.host->StartWorker("backup-proof", [this] { verifier_.Run(); });
  }
  verifier_.Wake();
  changed_->Notify();
}

void Archiver::Stop() {
  std::unique_ptr<Worker> thread;
  std::unique_ptr<Worker> verifier_thread;
  verifier_.Stop();
  {
    const std::lock_guard lock(mutex_);
    give_up_at_ns_ = absl::ToInt64Nanoseconds(member_.host->Now() + kLastUploadTime);
    thread = std::move(thread_);
    verifier_thread = std::move(verifier_thread_);
  }
  changed_->Notify();
  if (thread != nullptr) thread->Join();
  if (verifier_thread != nullptr) verifier_thread->Join();
}

bool Archiver::IsCancelled() const {
  return give_up_at_ns_ != 0 && absl::ToInt64Nanoseconds(member_.host->Now()) >= give_up_at_ns_;
}

void Archiver::Pause(absl::Duration duration) {
  if (give_up_at_ns_ == 0) changed_->Wait(config_version_ == 0 ? absl::Hours(1) : duration);
}

void Archiver::RememberKey(const std::string& path) {
  if (path.empty()) return;
  const absl::StatusOr<archive::ArchiveKey> key = archive::ArchiveKey::Read(path);
  if (key.ok() && !std::ranges::contains(process_.keys, key->id(), &archive::ArchiveKey::id)) {
    process_.keys.push_back(*key);
  }
}

void Archiver::Run() {
  process_.self.set_run(absl::StrCat(absl::Hex(member_.host->RandomId())));
  process_.self.set_member_id(member_.facts->member_id());
  StorePlace place(member_.disk->files(), member_.store_dir);
  process_.self.set_place(place.id());
  const std::int64_t started_ms = member_.host->UnixMilliseconds();
  process_.cluster_id = member_.facts->cluster_id();
  for (bool is_last = false; !is_last;) {
    is_last = give_up_at_ns_ != 0;
    if (config_version_ != 0 && member_.raft->facts().is_leader) {
      const BackupSettings settings = BackupSettings::Of(*member_.reader->Serializable());
      process_.is_drill = !settings.restored.forbidden_urls().empty();
      if (settings.config) is_last |= Lead(settings, &place);
    }
    // An upload since this start shows that a leader has settled whose archive it is.
    if (!place.is_recorded() &&
        BackupSettings::Of(*member_.reader->Serializable()).progress.newest_time_ms() >
            started_ms) {
      place.Record();
    }
    if (config_version_ == 0 || !member_.raft->facts().is_leader) {
      const std::lock_guard lock(mutex_);
      leads_ = false;
      covered_ms_ = 0;
      error_.clear();
      problems_.clear();
      is_stopped_ = false;
    }
    Pause(kPollInterval);
  }
}

bool Archiver::Lead(const BackupSettings& settings, StorePlace* place) {
  process_.has_moved = place->has_changed();
  // The upload without a quorum outlasts a stop and the leadership, and FinishArchive does not.
  std::optional<absl::Duration> leave_by;
  const auto is_cancelled = [&] {
    return leave_by ? member_.host->Now() > *leave_by : IsCancelled();
  };
  LeaderSource source(&member_, is_cancelled, settings.progress_version);
  std::optional<absl::Duration> finish_by;
  const auto is_over = [&] {
    if (leave_by) return is_cancelled();
    return IsCancelled() || !source.Leads() ||
           (finish_by ? member_.host->Now() > *finish_by
                      : config_version_ != settings.config_version);
  };
  {
    const std::lock_guard lock(mutex_);
    if (!std::exchange(leads_, true)) leads_since_ms_ = source.NowMs();
    if (!settings.is_progress_current) covered_ms_ = 0;
  }
  std::optional<archive::Uploader> uploader;
  const auto step = [&](bool hurries) -> absl::StatusOr<bool> {
    if (!uploader) {
      STELE_TRY_ASSIGN(archive::Location location,
                       member_.open_location(*settings.config, {.is_cancelled = is_over,
                                                                .data_dir = member_.data_dir,
                                                                .hides_cold_objects = true}));
      RememberKey(settings.progress.key_file());
      RememberKey(settings.config->key_file());
      uploader.emplace(
          &source, &process_, std::move(location),
          archive::Uploader::Settings{
              *settings.config, settings.progress,
              settings.is_newly_restored ? std::optional(settings.restored) : std::nullopt});
    }
    if (auto result = verifier_.TakeResult()) uploader->Accept(*std::move(result));
    absl::StatusOr<bool> more = uploader->Step(hurries);
    if (more.ok() && uploader->is_owner()) place->Record();
    return more;
  };
  const absl::Duration interval = absl::Milliseconds(settings.config->interval_ms());
  absl::Duration retry_pause = absl::Milliseconds(50);
  bool works = true;  // a storage that is gone must not delay the change to another
  while (!is_over()) {
    const bool is_stopping = give_up_at_ns_ != 0;
    const absl::StatusOr<bool> more = step(is_stopping);
    if (absl::IsAborted(more.status()) && source.Leads()) return false;
    if (is_over()) break;
    works = more.ok();
    Note(settings, more.status(), uploader);
    if (is_stopping && !more.ok()) break;
    if (is_stopping && !*more) return true;
    if (more.ok()) {
      retry_pause = absl::Milliseconds(50);
      if (!*more) Pause(std::min(kPollInterval, interval / 10));
    } else {
      Pause(retry_pause);
      retry_pause = std::min({2 * retry_pause, kRetryPauseMax, interval});
    }
  }
  if (!uploader) return false;
  if (config_version_ != settings.config_version) {
    if (works && source.Leads()) FinishArchive(member_, &*uploader, &finish_by);
  } else if (source.Leads() || member_.raft->facts().leader == 0) {
    leave_by = member_.host->Now() + kLastUploadTime;
    LeaveArchive(member_, &*uploader);
  }
  return false;
}

// An error stands until the archive has caught up, because a retry begins with steps that succeed.
void Archiver::Note(const BackupSettings& settings, const absl::Status& status,
                    const std::optional<archive::Uploader>& uploader) {
  const std::int64_t covered_ms = uploader ? uploader->covered_ms() : 0;
  std::vector<std::string> problems = uploader ? uploader->Problems() : std::vector<std::string>();
  const std::lock_guard lock(mutex_);
  if (problems.size() > problems_.size()) {
    for (const std::string& problem : problems) {
      spdlog::warn("backup: {}", settings.LogText(problem));
    }
  }
  problems_ = std::move(problems);
  is_stopped_ = uploader && uploader->is_stopped();
  const bool has_advanced = covered_ms != 0 && covered_ms != covered_ms_;
  // The clock may have been set back.
  leads_since_ms_ = std::min(leads_since_ms_, member_.host->UnixMilliseconds());
  covered_ms_ = covered_ms == 0 ? covered_ms_ : covered_ms;
  if (status.ok()) {
    if (has_advanced && !std::exchange(error_, "").empty()) spdlog::info("backup: works again");
    return;
  }
  ++failures_;
  const bool is_first = error_.empty();
  error_ = std::string(status.message());
  if (is_first || failures_ % 100 == 0) {
    spdlog::warn("backup: {}; retrying", settings.LogText(error_));
  }
}

void Archiver::Report(stelepb::BackupReport* report) const {
  const BackupSettings settings = BackupSettings::Of(*member_.reader->Serializable());
  if (!settings.config) return;
  report->set_interval_ms(settings.config->interval_ms());
  if (settings.is_progress_current) {
    report->set_archive_id(settings.progress.archive_id());
    report->set_oldest_revision(settings.progress.oldest_revision());
    report->set_oldest_time_ms(settings.progress.oldest_time_ms());
    report->set_newest_revision(settings.progress.newest_revision());
    report->set_newest_time_ms(settings.progress.newest_time_ms());
    report->set_gaps(settings.progress.gaps());
    report->set_proven_time_ms(settings.progress.proof().time_ms());
    report->set_proven_revision(settings.progress.proof().revision());
    report->set_holds_cas(settings.progress.holds_cas());
  }
  if (const std::string problem = verifier_.problem(); !problem.empty()) {
    report->add_problems(settings.LogText(problem));
  }
  const std::lock_guard lock(mutex_);
  report->set_failures(failures_);
  if (!leads_) return;
  report->set_uploads(true);
  report->set_error(is_stopped_ ? "the uploads have stopped" : settings.LogText(error_));
  for (const std::string& problem : problems_) report->add_problems(settings.LogText(problem));
  if (settings.is_progress_current && !settings.progress.proof().error().empty()) {
    report->add_problems(
        absl::StrCat("the last test of a restore failed: ", settings.progress.proof().error(),
                     "; a new checkpoint replaces it"));
  }
  if (const std::string lost = archive::LossProblem(*settings.config, settings.progress.proof());
      settings.is_progress_current && !lost.empty()) {
    report->add_problems(settings.LogText(lost));
  }
  const absl::Status current = archive::CheckConfirmed(
      *member_.reader->Serializable(), *member_.source_seen_ms, member_.host->UnixMilliseconds());
  if (report->error().empty() && !current.ok()) {
    report->set_error(absl::StrCat(current.message(), "; see `stele follow status`"));
  }
  // Until its first attempt has ended, a new leader of an idle cluster would report hours.
  const bool is_known =
      covered_ms_ != 0 && (covered_ms_ >= leads_since_ms_ || !report->error().empty());
  const std::int64_t since_ms = is_known ? covered_ms_ : leads_since_ms_;
  report->set_lag_ms(std::abs(member_.host->UnixMilliseconds() - since_ms));
}

void Archiver::CheckInvariants() const {
  const std::lock_guard lock(mutex_);
  STELE_CHECK((thread_ == nullptr) == (verifier_thread_ == nullptr));
  STELE_CHECK_IMPLIES(give_up_at_ns_ != 0, thread_ == nullptr);
  STELE_CHECK_IMPLIES(!leads_,
                      covered_ms_ == 0 && error_.empty() && problems_.empty() && !is_stopped_);
}

}  // namespace stele::server
