#include "src/fleet/transfer/operations.h"

#include <fcntl.h>

#include <deque>
#include <filesystem>
#include <functional>

#include "absl/strings/str_cat.h"
#include "src/base/status_macros.h"
#include "src/client/boot_time.h"
#include "src/command/records/client_calls.h"
#include "src/command/system/files.h"
#include "src/fleet/engine/other_writers.h"
#include "src/fleet/engine/seeding.h"
#include "src/fleet/model/data.h"
#include "src/fleet/model/keys.h"
#include "src/fleet/model/volume_label.h"
#include "src/fleet/model/volume_records.h"
#include "src/fleet/transfer/agent_client.h"
#include "src/fleet/transfer/backup_run.h"
#include "src/fleet/transfer/known_repository.h"
#include "src/fleet/transfer/restic.h"
#include "src/fleet/transfer/tar.h"
#include "src/fleet/transfer/tree_receiver.h"
#include "src/fleet/transfer/tree_sender.h"

namespace stele::fleet {
namespace {

namespace fs = std::filesystem;

constexpr size_t kMaxTransferVolumes = 60;  // their records change in one transaction
constexpr char kArchiveFile[] = "archive";

bool HasTicket(const Agent& agent, const std::string& key) {
  return agent.FollowedView() != nullptr && agent.FollowedView()->transfers.contains(key);
}

class Operation {
 public:
  Operation(const TransferContext& context, const std::string& secret, const Transfer& transfer,
            const std::function<bool(const std::string&)>& write)
      : context_(context),
        secret_(secret),
        key_(TransferKey(context.host, Sha256Hex(secret))),
        transfer_(transfer),
        volumes_(transfer.volumes),
        write_(write) {}

  void Run() {
    const absl::Status status = Perform();
    for (const fs::path& stage : stages_) {
      std::error_code ignored;
      if (!status.ok() || transfer_.action == Transfer::Action::kExport) {
        fs::remove_all(stage, ignored);
      }
    }
    Emit(status.ok() ? FrameKind::kExitCode : FrameKind::kFailure, std::string(status.message()))
        .IgnoreError();
  }

 private:
  absl::Status Perform() {
    using Action = Transfer::Action;
    const Restic restic(context_, progress_);
    switch (transfer_.action) {
      case Action::kSend:
        return WithoutOtherWriters([this] { return Send(); });
      case Action::kReceive:
        return Staged([this] { return Receive(); });
      case Action::kExport:
        return transfer_.live ? Export() : WithoutOtherWriters([this] { return Export(); });
      case Action::kImport:
        return Staged([this] { return Import(); });
      case Action::kBackUp:
        return BackUp();
      case Action::kListBackups:
        return ListBackups(restic);
      case Action::kRestore:
        return Staged([&] {
          absl::Status status;
          for (size_t i = 0; i < stages_.size() && status.ok(); ++i) {
            status = restic.Restore(transfer_.snapshots[i], stages_[i] / "data");
          }
          return status;
        });
      case Action::kCopy:
        return Staged([this] { return Copy(); });
      case Action::kDump:
        Begin("downloading", 0);
        return restic.ReadDump(transfer_.snapshots[0], output_);
    }
    return absl::UnimplementedError("unknown action");
  }

  absl::Status ListBackups(const Restic& restic) {
    STELE_TRY_ASSIGN(const std::string id, restic.Id());
    STELE_TRY(CheckRepository(context_, id));
    const absl::StatusOr<std::string> listed = restic.List();
    return listed.ok() ? Emit(FrameKind::kOutput, *listed) : listed.status();
  }

  absl::Status WithoutOtherWriters(const std::function<absl::Status()>& work) const {
    STELE_TRY(CheckNoOtherWriter(context_.docker.api(), context_.host, volumes_));
    STELE_TRY(work());
    return CheckNoOtherWriter(context_.docker.api(), context_.host, volumes_);
  }

  absl::Status Emit(FrameKind kind, std::string_view data) {
    constexpr size_t kBatchBytes = 64 << 10;
    unsent_ += Frame(kind, data);
    if (kind == FrameKind::kOutput && unsent_.size() < kBatchBytes) return absl::OkStatus();
    const bool is_written = write_(unsent_);
    unsent_.clear();
    return is_written ? absl::OkStatus() : absl::CancelledError("the command has ended");
  }

  absl::Status Report(const std::string& step, int64_t done, int64_t total) {
    if (step == reported_step_ && client::BootTime() < report_at_) return absl::OkStatus();
    reported_step_ = step;
    report_at_ = client::BootTime() + absl::Milliseconds(200);
    bool is_wanted = false;
    context_.WithAgent([&](Agent& agent) { is_wanted = HasTicket(agent, key_); });
    if (!is_wanted) return absl::CancelledError("the command's lease has ended");
    return Emit(FrameKind::kProgress, absl::StrCat(done, " ", total, " ", step));
  }

  void Begin(const std::string& step, int64_t total) {
    step_ = step;
    total_ = total;
    done_ = 0;
  }
  absl::Status Advance(int64_t bytes) { return Report(step_, done_ += bytes, total_); }

  absl::Status MakeStages() {
    for (const std::string& name : volumes_) {
      STELE_TRY_ASSIGN(const auto stage,
                       context_.docker.volumes().Stage(name, ContentId(key_, name)));
      stages_.push_back(stage);
    }
    return absl::OkStatus();
  }

  void WarnOfKeptFiles(const std::string& volume, const fs::path& copy) {
    const absl::StatusOr<fs::path> place = context_.docker.volumes().PlaceOf(volume);
    if (!place.ok()) return;
    for (const std::string& warning : KeptFileWarnings(*place, copy)) {
      progress_("warning: " + warning, 0, 0).IgnoreError();
    }
  }

  absl::Status Staged(const std::function<absl::Status()>& fill) {
    for (const std::string& name : volumes_) {
      absl::Status plain = context_.docker.volumes().PlaceOf(name).status();
      if (!plain.ok() && !absl::IsNotFound(plain)) return plain;
    }
    absl::Status status = CheckNoOtherWriter(context_.docker.api(), context_.host, volumes_);
    if (status.ok()) status = MakeStages();
    if (status.ok()) status = fill();
    for (size_t i = 0; i < stages_.size() && status.ok(); ++i) {
      if (transfer_.action == Transfer::Action::kReceive || !IsStandIn(volumes_[i])) continue;
      status = RecoverSentList(stages_[i] / "data", volumes_[i]);
      WarnOfKeptFiles(volumes_[i], stages_[i] / "data");
    }
    for (const fs::path& stage : stages_) {
      if (status.ok()) status = VolumeDisk::Complete(stage);
    }
    return status;
  }

  // Two passes, so that the last one has only the changes of a short time to send.
  absl::Status CopyWhileInUse(const std::function<absl::Status(size_t, const TreeMessage&)>& emit) {
    Begin("copying", 0);
    for (const std::string& name : volumes_) {
      STELE_TRY_ASSIGN(const fs::path place, context_.docker.volumes().PlaceOf(name));
      total_ += DiskUsageOf(place);
      StringMap tops = {{"data", place}};
      const std::string sent = place.string() + kSentSuffix;
      if (access(sent.c_str(), F_OK) == 0) tops[absl::StrCat("data", kSentSuffix)] = sent;
      senders_.emplace_back(tops, std::bind_front(emit, senders_.size()),
                            std::bind_front(&Operation::Advance, this));
    }
    const absl::Status status = SendPass(/*is_last=*/false);
    Begin("copying the changes", 0);
    return status.ok() ? SendPass(/*is_last=*/false) : status;
  }

  absl::Status SendPass(bool is_last) {
    if (is_last) Begin("copying the last changes", 0);
    for (TreeSender& sender : senders_) STELE_TRY(sender.SendPass(is_last));
    return absl::OkStatus();
  }

  absl::Status Send() {
    STELE_TRY(context_.CheckCurrent(volumes_));
    absl::Status status = CopyWhileInUse([this](size_t volume, const TreeMessage& message) {
      return Emit(FrameKind::kOutput, static_cast<char>(volume) + Encode(message));
    });
    if (status.ok()) status = Emit(FrameKind::kStarted, "");
    const auto is_held = [this](Agent& agent) {
      return HasTicket(agent, key_) && agent.FollowedView()->transfers.at(key_).holds &&
             agent.HasSurrendered(volumes_);
    };
    if (status.ok()) status = context_.AwaitAgent(is_held, "stopping the containers", progress_);
    return status.ok() ? SendPass(/*is_last=*/true) : status;
  }

  // A job must neither wait for its image while it is stopped nor be left without one.
  absl::Status PullImages(const FleetState& state) {
    const auto own = state.hosts.find(context_.host);
    for (const std::string& name : transfer_.jobs) {
      const auto stored = state.jobs.find(name);
      if (stored == state.jobs.end() || !stored->second.job || own == state.hosts.end()) continue;
      JobVersion version = stored->second.job->current;
      absl::Status status = Report("getting the images", 0, 0);
      status.Update(context_.docker.images()
                        .Get({.host = context_.host,
                              .id = "",
                              .job = name,
                              .container = version.spec.container,
                              .image = version.images[own->second.host.value_or(Host()).arch]})
                        .status());
      if (!status.ok()) return status;
    }
    return absl::OkStatus();
  }

  absl::Status Receive() {
    STELE_TRY_ASSIGN(const Changes records, ReadSnapshot(context_.client, kRoot));
    FleetState state;
    state.Apply(records);
    STELE_TRY(PullImages(state));
    STELE_TRY_ASSIGN(const auto sender, AgentClient::For(UrlOfAgent(state, transfer_.from),
                                                         context_.connection, secret_));
    std::deque<TreeReceiver> receivers;
    for (const fs::path& stage : stages_) receivers.emplace_back(stage);
    return sender->RunTransfer([&](FrameKind kind, const std::string& data) {
      for (const fs::path& stage : stages_) {
        if (kind == FrameKind::kStarted) STELE_TRY(SyncFileSystem(stage));
      }
      if (kind != FrameKind::kOutput) return Emit(kind, data);
      const auto volume = static_cast<unsigned char>(data[0]);
      if (data.empty() || volume >= receivers.size()) return absl::UnknownError("unknown volume");
      const auto message = DecodeTreeMessage(std::string_view(data).substr(1));
      return message.ok() ? receivers[volume].Take(*message) : message.status();
    });
  }

  // From a copy on this host, so that a slow reader does not keep the containers stopped.
  absl::Status Export() {
    absl::StatusOr<fs::path> place = context_.docker.volumes().PlaceOf(volumes_[0]);
    if (!place.ok()) return place.status();
    bool has_writers = false;
    context_.WithAgent([&](Agent& agent) { has_writers = agent.HasWriters(volumes_); });
    const auto pack = [&] {
      Begin("exporting", DiskUsageOf(*place));
      return PackTar(*place, transfer_.live, output_);
    };
    if (transfer_.live) return pack();
    if (!has_writers) {
      // A container that starts meanwhile is not held up, but makes the export fail.
      Begin("exporting", DiskUsageOf(*place));
      return PackTar(*place, /*may_change=*/false, [&](std::string_view bytes) {
        context_.WithAgent([&](Agent& agent) { has_writers = agent.HasWriters(volumes_); });
        return has_writers ? absl::AbortedError("a container has started; try again")
                           : output_(bytes);
      });
    }
    STELE_TRY(MakeStages());
    TreeReceiver receiver(stages_[0]);
    absl::Status status =
        CopyWhileInUse([&](size_t, const TreeMessage& message) { return receiver.Take(message); });
    if (status.ok()) {
      status =
          context_.WhilePaused(volumes_, progress_, [this] { return SendPass(/*is_last=*/true); });
    }
    if (absl::IsResourceExhausted(status)) {
      return absl::ResourceExhaustedError(absl::StrCat(status.message(), "; stop the job first"));
    }
    place = stages_[0] / "data";
    return status.ok() ? pack() : status;
  }

  absl::Status Copy() {
    for (size_t i = 0; i < stages_.size(); ++i) {
      STELE_TRY_ASSIGN(const fs::path place,
                       context_.docker.volumes().PlaceOf(transfer_.snapshots[i]));
      Begin("copying", DiskUsageOf(place));
      TreeReceiver receiver(stages_[i]);
      TreeSender sender(
          {{"data", place}},
          [&receiver](const TreeMessage& message) { return receiver.Take(message); },
          std::bind_front(&Operation::Advance, this));
      STELE_TRY(sender.SendPass(/*is_last=*/true));
    }
    return absl::OkStatus();
  }

  absl::Status Import() {
    const fs::path& stage = stages_[0];
    absl::Status status = UnpackTar(stage / kArchiveFile, stage / "data", [&](std::string_view) {
      STELE_TRY(CheckFreeSpace(stage));
      return Report("unpacking", 0, 0);
    });
    unlink((stage / kArchiveFile).c_str());
    if (std::error_code ignored;
        status.ok() && !IsStandIn(volumes_[0]) && !fs::is_directory(stage / "data", ignored)) {
      return absl::InvalidArgumentError(
          "the archive has a single file, and the volume is a directory");
    }
    return status;
  }

  absl::Status BackUp() {
    std::vector<Volume> records;
    for (const std::string& name : volumes_) {
      absl::Status read = context_.EditRecord(name, [&](Volume& each) { records.push_back(each); });
      if (!read.ok()) return read;
    }
    if (records.size() != volumes_.size()) return absl::AbortedError("the volume has just changed");
    const auto number = BackUpVolumes(context_, records, /*is_by_command=*/true, progress_);
    return number.ok() ? Emit(FrameKind::kOutput, absl::StrCat(*number)) : number.status();
  }

  const TransferContext& context_;
  const std::string& secret_;
  const std::string key_;
  const Transfer& transfer_;
  const Strings& volumes_;
  const std::function<bool(const std::string&)>& write_;
  const OnProgress progress_ = std::bind_front(&Operation::Report, this);
  const OnBytes output_ = [this](std::string_view bytes) {
    STELE_TRY(Emit(FrameKind::kOutput, bytes));
    return Advance(std::ssize(bytes));
  };
  std::vector<fs::path> stages_;
  std::deque<TreeSender> senders_;
  std::string unsent_;
  std::string step_;
  int64_t done_ = 0;
  int64_t total_ = 0;
  std::string reported_step_;
  Uptime report_at_ = absl::ZeroDuration();
};

bool IsWellFormed(const Transfer& transfer) {
  using Action = Transfer::Action;
  const size_t count = transfer.volumes.size();
  if (transfer.action == Action::kListBackups) return true;
  if (transfer.action == Action::kImport || transfer.action == Action::kExport) return count == 1;
  const bool has_snapshots = transfer.action == Action::kRestore ||
                             transfer.action == Action::kDump || transfer.action == Action::kCopy;
  return count > 0 && count <= kMaxTransferVolumes &&
         (!has_snapshots || transfer.snapshots.size() == count);
}

}  // namespace

absl::StatusOr<Transfer> TransferOf(const TransferContext& context, const std::string& secret) {
  const std::string key = TransferKey(context.host, Sha256Hex(secret));
  const absl::StatusOr<Entry> ticket = ReadEntry(context.client, key);
  if (!ticket.ok()) return absl::UnavailableError("the agent cannot ask the store for permission");
  absl::StatusOr<Transfer> transfer = DecodeTransfer(ticket->value.value_or(""));
  if (secret.empty() || !transfer.ok() || !IsWellFormed(*transfer)) {
    return absl::PermissionDeniedError("the ticket is not valid");
  }
  const client::TimeLimit limit(absl::Seconds(20));
  const absl::Status seen = context.AwaitAgent(
      [&key](Agent& agent) { return HasTicket(agent, key); }, "",
      [&limit](const std::string&, int64_t, int64_t) {
        return limit.IsOver() ? absl::UnavailableError("the agent does not follow the store")
                              : absl::OkStatus();
      });
  return seen.ok() ? transfer : seen;
}

void PerformTransfer(const TransferContext& context, const std::string& secret,
                     const Transfer& transfer,
                     const std::function<bool(const std::string&)>& write) {
  context.info("transfer: " + Encode(transfer));
  Operation(context, secret, transfer, write).Run();
}

absl::Status TakeUpload(const TransferContext& context, const std::string& secret, int64_t offset,
                        const std::string& bytes) {
  STELE_TRY_ASSIGN(const Transfer transfer, TransferOf(context, secret));
  if (transfer.action != Transfer::Action::kImport) {
    return absl::PermissionDeniedError("the ticket is not for an import");
  }
  const std::string& name = transfer.volumes[0];
  STELE_TRY_ASSIGN(const auto stage,
                   context.docker.volumes().Stage(
                       name, ContentId(TransferKey(context.host, Sha256Hex(secret)), name)));
  // Only the first piece creates the file, so that a stage which was removed meanwhile is noticed.
  const Descriptor file(open((stage / kArchiveFile).c_str(),
                             O_WRONLY | O_CLOEXEC | (offset == 0 ? O_CREAT : 0), 0600));
  if (!file || pwrite(file.get(), bytes.data(), bytes.size(), offset) != std::ssize(bytes)) {
    return SystemError("cannot store the archive");
  }
  return CheckFreeSpace(stage);
}

}  // namespace stele::fleet
