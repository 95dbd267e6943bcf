#include "src/fleet/transfer/backup_run.h"

#include <fcntl.h>
#include <sys/stat.h>

#include <algorithm>
#include <array>
#include <filesystem>
#include <fstream>
#include <functional>
#include <memory>
#include <optional>

#include "absl/strings/ascii.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "src/base/status_macros.h"
#include "src/client/boot_time.h"
#include "src/client/session.h"
#include "src/command/records/client_calls.h"
#include "src/command/system/files.h"
#include "src/fleet/engine/exec_session.h"
#include "src/fleet/engine/file_tree.h"
#include "src/fleet/model/cron.h"
#include "src/fleet/model/data.h"
#include "src/fleet/model/keys.h"
#include "src/fleet/model/records.h"
#include "src/fleet/transfer/known_repository.h"
#include "src/fleet/transfer/repository_check.h"
#include "src/fleet/transfer/restic.h"
#include "src/fleet/transfer/tree_stream.h"

namespace stele::fleet {
namespace {

namespace fs = std::filesystem;

constexpr int64_t kBackupLockTtlSeconds = 20;
// The containers start again after this time plus that of the upload before, whatever the bucket
// does.
constexpr absl::Duration kMaxBackupPause = absl::Minutes(2);

// A write through a mapping may not have raised the ctime again, by which restic skips files.
absl::Status TouchChangedFiles(const fs::path& place, absl::Time since) {
  const auto touch = [since](const fs::path& path) {
    struct stat about = {};
    if (lstat(path.c_str(), &about) != 0 || !S_ISREG(about.st_mode) ||
        absl::TimeFromTimespec(about.st_ctim) < since) {
      return;
    }
    const std::array<timespec, 2> times = {about.st_atim, about.st_mtim};
    utimensat(AT_FDCWD, path.c_str(), times.data(), AT_SYMLINK_NOFOLLOW);
  };
  touch(place);
  std::error_code error;
  if (!fs::is_directory(place, error)) return absl::OkStatus();
  for (fs::recursive_directory_iterator next(place, error), end; !error && next != end;
       next.increment(error)) {
    touch(next->path());
  }
  return error ? absl::UnknownError(error.message()) : absl::OkStatus();
}

class BackupRun {
 public:
  BackupRun(const TransferContext& context, const std::vector<Volume>& volumes,
            const OnProgress& progress)
      : context_(context),
        volumes_(volumes),
        policy_(volumes.front().backup.value_or(BackupPolicy{.keep = absl::InfiniteDuration()})),
        progress_([this, &progress](const std::string& step, int64_t done, int64_t total) {
          STELE_TRY(MayGoOn());
          return progress(step, done, total);
        }),
        restic_(context, progress_) {
    for (const Volume& volume : volumes) names_.push_back(volume.name);
  }

  absl::StatusOr<int64_t> Run(bool is_by_command) {
    absl::Status status = context_.backups.Environment().status();
    if (status.ok()) status = Lock();
    if (status.ok()) {
      status = Open(is_by_command || volumes_.front().backup_at == absl::InfinitePast());
    }
    if (status.ok() && !is_new_repository_) check_.Prepare(is_by_command);
    if (status.ok()) status = policy_.dump.empty() ? BackUpFiles() : BackUpDump();
    Strings made;
    for (const Snapshot& each : snapshots_) {
      if (each.number == number_ && each.kind != Snapshot::Kind::kDraft) made.push_back(each.id);
    }
    if (status.ok()) status = check_.Prove(made);
    if (status.ok()) return number_;
    // restic also saves a snapshot that lacks files.
    std::erase_if(snapshots_, [this](const Snapshot& each) { return each.number != number_; });
    Forget(snapshots_);
    return status;
  }

  // Deletes the expired backups. Returns what is wrong with the repository then, if anything.
  std::string Tidy() {
    Snapshots expired;
    for (const Volume& volume : volumes_) {
      std::ranges::copy(ExpiredSnapshots(snapshots_, volume, absl::Now() - policy_.keep),
                        std::back_inserter(expired));
    }
    const std::string failure = Forget(expired);
    const std::string damage = check_.RemainingDamage();
    return damage.empty() ? failure : damage;
  }

 private:
  absl::Status MayGoOn() const {
    if (client::BootTime() > pause_ends_at_) {
      return absl::DeadlineExceededError(
          "the upload took too long while the containers were stopped");
    }
    return context_.CheckCurrent(names_);
  }

  // It is not interrupted, because restic would leave the repository locked. Returns the problem.
  std::string Forget(const Snapshots& snapshots) const {
    const Restic restic(context_, [this](const std::string& step, int64_t done, int64_t total) {
      progress_(step, done, total).IgnoreError();
      return absl::OkStatus();
    });
    const absl::Status status = restic.Forget(snapshots);
    if (status.ok()) return "";
    std::string problem =
        absl::StrCat("the agent cannot delete old backups: ", status.message().substr(0, 300));
    context_.warn(problem);
    return problem;
  }

  // restic can neither create a repository twice at once nor prune during a backup.
  absl::Status Lock() {
    STELE_TRY_ASSIGN(lock_, client::Session::Create(context_.client, {kBackupLockTtlSeconds}));
    for (;; absl::SleepFor(absl::Seconds(1))) {
      const auto taken = CommitTransaction(
          context_.client,
          {{{kBackupLockKey, Guard::Field::kLease, 0}},
           {{kBackupLockKey, EncodeSchedulerName(context_.host), lock_->lease_id()}}});
      if (!taken.ok() || taken->succeeded) return taken.status();
      if (auto going = progress_("waiting for another backup", 0, 0); !going.ok()) return going;
    }
  }

  absl::Status Create() const {
    STELE_TRY(CheckPlaceOfNewRepository(context_));
    STELE_TRY(restic_.Init());
    const absl::StatusOr<std::string> id = restic_.Id();
    return id.ok() ? RememberRepository(context_, *id) : id.status();
  }

  absl::Status Open(bool may_create) {
    STELE_TRY_ASSIGN(const std::string id, restic_.Id());
    STELE_TRY(CheckRepository(context_, id));
    if (id.empty()) {
      is_new_repository_ = true;
      if (may_create) return Create();
      return absl::NotFoundError(
          absl::StrCat("there are no backups of volumes at ", context_.backups.url,
                       " any more; if that is intended, run `stele fleet volumes backup`"));
    }
    STELE_TRY(RememberRepository(context_, id));
    const absl::StatusOr<std::string> listed = restic_.List();
    STELE_TRY_ASSIGN(const Snapshots all, listed.ok() ? DecodeSnapshots(*listed) : listed.status());
    snapshots_ = all;
    if (!all.empty()) number_ = all.back().number + 1;
    return absl::OkStatus();
  }

  absl::Status Upload(const Volume& volume, const fs::path& place, Snapshot::Kind kind,
                      bool may_change) {
    std::string parent;
    for (const Snapshot& each : snapshots_) {
      const bool is_sound =
          (each.kind == Snapshot::Kind::kFiles && !check_.found_damage()) || each.number == number_;
      if (is_sound && each.label.name == volume.name && each.label.origin == volume.origin) {
        parent = each.id;
      }
    }
    Snapshot snapshot = {kind,
                         number_,
                         kind == Snapshot::Kind::kDump ? 1 : std::ssize(with_files_),
                         LabelFrom(volume),
                         "",
                         absl::Now()};
    absl::Status status = restic_.BackUp(place, parent, may_change, snapshot);
    if (!snapshot.id.empty()) snapshots_.push_back(snapshot);
    return status;
  }

  absl::Status ForEachVolume(
      const std::function<absl::Status(const Volume&, const fs::path&)>& work) const {
    for (const Volume& volume : with_files_) {
      STELE_TRY_ASSIGN(const fs::path place, context_.docker.volumes().PlaceOf(volume.name));
      STELE_TRY(work(volume, place));
    }
    return absl::OkStatus();
  }

  absl::Status BackUpFiles() {
    const absl::Time since = absl::Now() - absl::Seconds(2);
    const absl::Duration start = client::BootTime();
    absl::Status status = ForEachVolume([this](const Volume& volume, const fs::path& place) {
      STELE_TRY(SyncFileSystem(place));
      return Upload(volume, place, policy_.stop ? Snapshot::Kind::kDraft : Snapshot::Kind::kFiles,
                    /*may_change=*/true);
    });
    if (!status.ok() || !policy_.stop) return status;
    pause_ends_at_ = 2 * client::BootTime() - start + kMaxBackupPause;
    status = context_.WhilePaused(names_, progress_, [&] {
      return ForEachVolume([&](const Volume& volume, const fs::path& place) {
        STELE_TRY(TouchChangedFiles(place, since));
        return Upload(volume, place, Snapshot::Kind::kFiles, /*may_change=*/false);
      });
    });
    pause_ends_at_ = kNever;
    return status;
  }

  // It also counts those that the job shares with another one, whose policy backs them up.
  bool HasSeveralVolumes() const {
    const Volume& own = volumes_.front();
    const auto is_sibling = [&own](const auto& entry) {
      const Volume& other = entry.second.volume;
      return other.name != own.name && other.backup &&
             std::ranges::find_first_of(other.users, own.users) != other.users.end();
    };
    bool has_sibling = true;
    context_.WithAgent([&](Agent& agent) {
      const FleetState* view = agent.FollowedView();
      if (view != nullptr) has_sibling = std::ranges::any_of(view->volumes, is_sibling);
    });
    return volumes_.size() > 1 || has_sibling;
  }

  // Through a file, because restic would also save the input from a command that has failed.
  absl::Status BackUpDump() {
    const fs::path file = fs::path(context_.state_directory) / "dump" / kDumpFile;
    absl::Status status = FileTree::Open(file.parent_path()).status();
    if (status.ok()) status = WriteDump(file);
    for (const Volume& volume : volumes_) {
      if (status.ok()) status = Upload(volume, file, Snapshot::Kind::kDump, /*may_change=*/false);
    }
    unlink(file.c_str());
    if (!status.ok() || !HasSeveralVolumes()) return status;
    // Nothing tells which of the volumes the dump stands for. `apply` warns of those with a driver.
    std::erase_if(with_files_, [this](const Volume& volume) {
      return absl::IsFailedPrecondition(context_.docker.volumes().PlaceOf(volume.name).status());
    });
    return BackUpFiles();
  }

  absl::Status WriteDump(const fs::path& path) const {
    ExecRequest request = {.job = volumes_.front().backup_job, .command = policy_.dump};
    STELE_TRY_ASSIGN(const std::vector<Container> containers, context_.docker.List());
    for (const Container& each : containers) {
      if (each.state == Container::State::kRunning && JobOfInstance(each.instance) == request.job) {
        request.instance = each.instance;
      }
    }
    if (request.instance.empty()) return absl::NotFoundError(request.job + " is not running");
    STELE_TRY_ASSIGN(const auto session, ExecSession::Start(context_.docker, request));
    std::ofstream file(path, std::ios::binary);
    std::string errors;
    absl::Duration advanced_at = client::BootTime();
    while (std::optional<std::string> frames = session->Read()) {
      while (const auto frame = TakeFrame(*frames)) {
        advanced_at = client::BootTime();
        if (frame->first == FrameKind::kOutput) file << frame->second;
        if (frame->first == FrameKind::kErrors) {
          errors.append(frame->second, 0, 300 - errors.size());
        }
      }
      absl::Status going = CheckFreeSpace(path);
      going.Update(progress_("dumping", 0, 0));
      if (!going.ok()) return going;
      if (client::BootTime() > advanced_at + absl::Hours(1)) {
        return absl::DeadlineExceededError("the dump has printed nothing for an hour");
      }
    }
    absl::StripAsciiWhitespace(&errors);
    if (!file.flush()) return SystemError("cannot write " + path.string());
    if (session->Result() != Frame(FrameKind::kExitCode, "0")) {
      return absl::UnknownError("the dump failed: " + errors);
    }
    return file.tellp() > 0 ? absl::OkStatus() : absl::UnknownError("the dump printed nothing");
  }

  const TransferContext& context_;
  const std::vector<Volume>& volumes_;
  std::vector<Volume> with_files_ = volumes_;
  const BackupPolicy policy_;
  const OnProgress progress_;
  const Restic restic_;
  RepositoryCheck check_{context_, restic_};
  Strings names_;
  std::unique_ptr<client::Session> lock_;
  Snapshots snapshots_;
  int64_t number_ = 1;
  bool is_new_repository_ = false;
  Uptime pause_ends_at_ = kNever;
};

// A copy that replaces the volume has another file, because the backup is not of its data.
fs::path BackupTimeFile(const TransferContext& context, const Volume& volume) {
  return fs::path(context.state_directory) / "backup-times" /
         Sha256Hex(absl::StrCat(volume.name, "/", volume.origin, "/", volume.content));
}

}  // namespace

void RecoverBackupTime(const TransferContext& context, const Volume& volume) {
  int64_t seconds = 0;
  if (!absl::SimpleAtoi(ContentOf(BackupTimeFile(context, volume)), &seconds)) return;
  const absl::Time saved = absl::FromUnixSeconds(seconds);
  if (saved <= volume.backup_at) return;
  const auto note = [&](Volume& record) {
    if (record.content == volume.content) record.backup_at = std::max(record.backup_at, saved);
  };
  context.EditRecord(volume.name, note).IgnoreError();
}

absl::StatusOr<int64_t> BackUpVolumes(const TransferContext& context,
                                      const std::vector<Volume>& volumes, bool is_by_command,
                                      const OnProgress& progress) {
  BackupRun run(context, volumes, progress);
  absl::StatusOr<int64_t> number = run.Run(is_by_command);
  const std::string problem(number.status().message().substr(0, 500));
  const int64_t seconds = absl::ToUnixSeconds(absl::Now());
  for (const Volume& volume : volumes) {
    if (number.ok()) {
      WriteAtomically(BackupTimeFile(context, volume), absl::StrCat(seconds)).IgnoreError();
    }
    number.ok() ? context.info(absl::StrCat("made backup ", *number, " of ", volume.name))
                : context.warn(absl::StrCat("cannot back up ", volume.name, ": ", problem));
    const auto note = [&](Volume& record) {
      if (record.backup) record.backup_problem = problem;
      if (!number.ok()) return;
      record.backup_at = absl::FromUnixSeconds(seconds);
      if (!record.backup) return;
      record.backup_due =
          NextRun(record.backup->schedule, absl::Now()).value_or(absl::InfiniteFuture());
    };
    context.EditRecord(volume.name, note).IgnoreError();
  }
  if (!number.ok()) return number;
  const std::string left = run.Tidy();
  if (!left.empty()) progress("warning: " + left, 0, 0).IgnoreError();
  for (const Volume& volume : volumes) {
    context.EditRecord(volume.name, [&left](Volume& record) { record.repository_problem = left; })
        .IgnoreError();
  }
  return number;
}

}  // namespace stele::fleet
