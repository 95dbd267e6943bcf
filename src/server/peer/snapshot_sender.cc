#include "src/server/peer/snapshot_sender.h"

#include <algorithm>
#include <optional>
#include <set>
#include <utility>

#include "fmt/format.h"
#include "proto/peer.pb.h"
#include "spdlog/spdlog.h"
#include "src/server/peer/codec.h"
#include "src/storage/transfer_pace.h"
#include "src/storage/wal/crc32c.h"

namespace stele::server {
namespace {

constexpr std::uint64_t kChunkBytes = std::uint64_t{256} << 10U;
constexpr absl::Duration kPauseAfterFailure = absl::Seconds(1);
constexpr int kChunksUnderWay = 8;  // being read, or sent and not acknowledged
// Beyond the pace. One is read while one is sent and one is written, so little waits in the
// network.
constexpr int kHurriedChunks = 3;
// Of one transfer. Each has fewer new bytes than the last, unless clients write faster than the
// link.
constexpr int kCheckpointsMax = 5;

using FileList = google::protobuf::RepeatedPtrField<stelepb::SnapshotFile>;

absl::StatusOr<FileList> ListFiles(storage::FileSystem* fs, const std::string& dir) {
  auto names = fs->List(dir);
  if (!names.ok()) return names.status();
  FileList files;
  for (const std::string& name : *names) {
    auto size = fs->FileSize(absl::StrCat(dir, "/", name));
    if (!size.ok()) return size.status();
    stelepb::SnapshotFile* file = files.Add();
    file->set_name(name);
    file->set_size(*size);
  }
  return files;
}

// One encoded chunk.
absl::StatusOr<std::string> ReadChunk(storage::FileSystem* fs, const std::string& path, int number,
                                      std::uint64_t offset, std::uint64_t size) {
  auto bytes = fs->ReadAt(path, offset, size);
  if (!bytes.ok()) return bytes.status();
  if (bytes->size() != size) return absl::DataLossError("a checkpoint file changed");
  stelepb::SnapshotChunk chunk;
  chunk.set_file_number(static_cast<std::uint32_t>(number));
  chunk.set_offset(offset);
  chunk.set_crc32c(storage::wal::Crc32c(*bytes));
  chunk.set_data(*std::move(bytes));
  return chunk.SerializeAsString();
}

}  // namespace

// One transfer, from the making of the checkpoint to the last receipt.
class SnapshotSender::Transfer final : public ClientStream::Events {
 public:
  Transfer(SnapshotSender* sender, raft::NodeId peer, std::uint64_t number)
      : sender_(sender),
        peer_(peer),
        number_(number),
        record_(sender->surroundings_.record(peer)) {}

  ~Transfer() override {
    if (stream_ != nullptr) stream_->Cancel();
    sender_->loop_->CancelTimer(&timer_);
    sender_->RemoveCheckpoint(dir_);
    sender_->RemoveCheckpoint(next_dir_);
  }

  raft::NodeId peer() const { return peer_; }
  std::uint64_t number() const { return number_; }
  TransferRecord& record() { return *record_; }

  void MakeCheckpoint() {
    const std::string dir =
        fmt::format("{}/outgoing-{}", sender_->options_.store_dir, sender_->next_number_++);
    ++checkpoints_;
    // The transfer may end before the checkpoint exists.
    sender_->surroundings_.make(dir, [sender = sender_, peer = peer_, number = number_,
                                      dir](const absl::StatusOr<Made>& made) {
      sender->loop_->Post([sender, peer, number, dir, made] {
        Transfer* const self = sender->Find(peer, number);
        self != nullptr ? self->OnMade(dir, made) : sender->RemoveCheckpoint(dir);
      });
    });
  }

  void OnMessage(std::string_view bytes) override {
    stelepb::SnapshotReceipt receipt;
    if (!receipt.ParseFromArray(bytes.data(), static_cast<int>(bytes.size()))) {
      return EndLater(absl::InternalError("malformed receipt"));
    }
    --under_way_;
    takes_newer_ = receipt.takes_newer();
    if (receipt.complete()) {
      complete_ = true;
      return EndLater(absl::OkStatus());
    }
    ReadMore();
  }

  void OnEnd(const absl::Status& status) override {
    stream_.reset();
    if (!complete_) {
      EndLater(status.ok() ? absl::UnavailableError("the member ended the transfer") : status);
    }
  }

 private:
  enum class Stage : std::uint8_t { kTables, kDeciding, kRest };

  // Within one term, this member has one store, in which the name of a table file is never reused.
  void OnMade(const std::string& dir, const absl::StatusOr<Made>& made) {
    const bool is_first = checkpoints_ == 1;
    if (!made.ok() || (!is_first && made->term != made_.term)) {
      sender_->RemoveCheckpoint(dir);
      return is_first ? sender_->End(peer_, number_, made.status()) : SendRest();
    }
    next_dir_ = dir;
    if (!can_continue_) sender_->surroundings_.sending(peer_, made->meta.last);
    sender_->Work<absl::StatusOr<FileList>>(
        *this, [fs = sender_->fs_, dir] { return ListFiles(fs, dir); },
        [made = *made](Transfer* self, const absl::StatusOr<FileList>& files) {
          files.ok() ? self->OnListed(made, *files) : self->EndIfFailed(files.status());
        });
  }

  // Compactions may have rewritten the files that were sent. The transfer would then never end.
  void OnListed(const Made& made, const FileList& files) {
    std::uint64_t bytes = 0;
    for (const stelepb::SnapshotFile& file : files) {
      if (!sent_tables_.contains(file.name())) bytes += file.size();
    }
    const std::string dir = std::exchange(next_dir_, "");
    if (can_continue_ && bytes > bytes_ / 2) {
      sender_->RemoveCheckpoint(dir);
      return SendRest();
    }
    if (can_continue_) sender_->surroundings_.sending(peer_, made.meta.last);
    sender_->RemoveCheckpoint(std::exchange(dir_, dir));
    made_ = made;
    bytes_ = bytes;
    EndIfFailed(SendHeader(files));
  }

  // Table files come first, because their names begin with digits.
  void OnTablesSent() {
    if (!takes_newer_ || sent_tables_.empty() || checkpoints_ == kCheckpointsMax) return SendRest();
    stage_ = Stage::kDeciding;
    sender_->surroundings_.backlog(
        made_.meta.last, sender_->OnLoop<Backlog>(*this, [](Transfer* self, Backlog backlog) {
          self->can_continue_ = backlog != Backlog::kReleased;
          backlog != Backlog::kSmall ? self->MakeCheckpoint() : self->SendRest();
        }));
  }

  void SendRest() {
    stage_ = Stage::kRest;
    ReadMore();
  }

  absl::Status SendHeader(const FileList& files) {
    PeerLink* link = checkpoints_ == 1 ? sender_->surroundings_.link(peer_) : nullptr;
    if (link != nullptr) stream_ = link->Open("/stelepb.Peer/InstallSnapshot", this);
    if (stream_ == nullptr) return absl::UnavailableError("the member cannot be reached");
    stelepb::SnapshotChunk first;
    stelepb::SnapshotHeader* header = first.mutable_header();
    header->set_cluster_id(sender_->identity_.cluster_id);
    header->set_from(sender_->identity_.self.value);
    header->set_to(peer_.value);
    header->set_term(made_.term.value);
    EncodeSnapshotMeta(made_.meta, header->mutable_meta());
    for (const stelepb::SnapshotFile& file : files) {
      if (sent_tables_.contains(file.name())) {
        header->add_kept_files(file.name());
      } else {
        *header->add_files() = file;
      }
    }
    files_ = header->files();
    file_number_ = 0;
    stage_ = Stage::kTables;
    spdlog::info("sending a snapshot at index {} to member {:x}: {} files, {} bytes",
                 made_.meta.last.index.value, peer_.value, files_.size(), bytes_);
    pace_.emplace(sender_->options_.bytes_per_second, Now());
    ++under_way_;
    return Write(first.SerializeAsString());
  }

  // Asks for chunks as long as the bounds allow; a timer goes on when it was the pace that did not.
  void ReadMore() {
    if (stage_ == Stage::kDeciding) return;
    while (!ended_ && under_way_ < kChunksUnderWay && file_number_ < files_.size()) {
      if (stage_ == Stage::kTables) {
        if (!files_[file_number_].name().ends_with(".sst")) return OnTablesSent();
        sent_tables_.insert(files_[file_number_].name());
      }
      const std::uint64_t size = files_[file_number_].size();
      if (offset_ == size) {
        ++file_number_;
        offset_ = 0;
        continue;
      }
      const bool hurries = under_way_ < kHurriedChunks && sender_->options_.may_hurry();
      const bool is_early = MustWait();
      if (is_early && !hurries) return;
      const std::uint64_t chunk = std::min(kChunkBytes, size - offset_);
      ++under_way_;
      sender_->Work<absl::StatusOr<std::string>>(
          *this,
          [fs = sender_->fs_, path = dir_ + "/" + files_[file_number_].name(),
           number = file_number_, offset = offset_,
           chunk] { return ReadChunk(fs, path, number, offset, chunk); },
          [](Transfer* self, absl::StatusOr<std::string> bytes) {
            self->EndIfFailed(bytes.ok() ? self->Write(*std::move(bytes)) : bytes.status());
          });
      offset_ += chunk;
      if (!is_early) pace_->OnTaken(chunk);
    }
  }

  absl::Duration Now() const { return absl::Nanoseconds(sender_->loop_->now_ns()); }

  bool MustWait() {
    if (waiting_) return true;
    const absl::Duration wait = pace_->Wait(Now());
    if (wait == absl::ZeroDuration()) return false;
    waiting_ = true;
    timer_ = sender_->loop_->SetTimer(wait, [this] {
      waiting_ = false;
      ReadMore();
    });
    return true;
  }

  absl::Status Write(std::string chunk) {
    if (stream_ != nullptr && stream_->Write(std::move(chunk))) return absl::OkStatus();
    return absl::UnavailableError("the connection was lost");
  }

  void EndIfFailed(const absl::Status& status) {
    if (!status.ok()) EndLater(status);
  }

  // Not from within the connection's callback: ending destroys the stream's events.
  void EndLater(const absl::Status& status) {
    if (ended_) return;
    ended_ = true;
    sender_->loop_->Post([sender = sender_, peer = peer_, number = number_, status] {
      sender->End(peer, number, status);
    });
  }

  SnapshotSender* const sender_;
  const raft::NodeId peer_;
  const std::uint64_t number_;
  const std::unique_ptr<TransferRecord> record_;
  std::string dir_;       // of the checkpoint that is being sent
  std::string next_dir_;  // of one that is being listed
  Made made_;
  std::uint64_t bytes_ = 0;    // of `files_`
  bool can_continue_ = false;  // the log still has all entries after `made_`
  int checkpoints_ = 0;
  Stage stage_ = Stage::kTables;
  bool takes_newer_ = false;
  std::set<std::string> sent_tables_;
  std::shared_ptr<ClientStream> stream_;
  FileList files_;
  int file_number_ = 0;       // of the next chunk to be read
  std::uint64_t offset_ = 0;  // and its place
  int under_way_ = 0;
  std::optional<storage::TransferPace> pace_;  // once the header is sent
  TaskLoop::TimerId timer_;
  bool waiting_ = false;
  bool complete_ = false;
  bool ended_ = false;
};

SnapshotSender::SnapshotSender(Options options, TaskLoop* loop, TaskPump* work,
                               storage::FileSystem* fs, const PeerIdentity& identity,
                               Surroundings surroundings)
    : options_(std::move(options)),
      loop_(loop),
      work_(work),
      fs_(fs),
      identity_(identity),
      surroundings_(std::move(surroundings)) {}

SnapshotSender::~SnapshotSender() = default;

SnapshotSender::Transfer* SnapshotSender::Find(raft::NodeId peer, std::uint64_t number) {
  const auto found = transfers_.find(peer);
  return found != transfers_.end() && found->second->number() == number ? found->second.get()
                                                                        : nullptr;
}

template <class Result>
std::function<void(Result)> SnapshotSender::OnLoop(const Transfer& transfer,
                                                   std::function<void(Transfer*, Result)> done) {
  return [this, peer = transfer.peer(), number = transfer.number(),
          done = std::move(done)](Result result) {
    loop_->Post([this, peer, number, held = std::make_shared<Result>(std::move(result)), done] {
      if (Transfer* found = Find(peer, number)) done(found, std::move(*held));
    });
  };
}

template <class Result>
void SnapshotSender::Work(const Transfer& transfer, std::function<Result()> job,
                          std::function<void(Transfer*, Result)> done) {
  work_->Post([job = std::move(job), then = OnLoop(transfer, std::move(done))] { then(job()); });
}

void SnapshotSender::Send(raft::NodeId peer) {
  if (transfers_.contains(peer)) return;
  transfers_[peer] = std::make_unique<Transfer>(this, peer, next_number_++);
  transfers_[peer]->MakeCheckpoint();
}

void SnapshotSender::RemoveCheckpoint(const std::string& dir) {
  if (!dir.empty()) work_->Post([fs = fs_, dir] { (void)fs->RemoveTree(dir); });
}

void SnapshotSender::End(raft::NodeId peer, std::uint64_t number, const absl::Status& status) {
  Transfer* transfer = Find(peer, number);
  if (transfer == nullptr) return;
  if (status.ok()) transfer->record().Succeed();
  transfers_.erase(peer);
  if (status.ok()) {
    spdlog::info("member {:x} has the snapshot", peer.value);
    return surroundings_.report(peer, true);
  }
  spdlog::warn("failed to send the snapshot to member {:x}: {}", peer.value,
               std::string(status.message()));
  // The core asks for another as soon as it hears this, and each costs a copy of the store.
  loop_->RunAfter(kPauseAfterFailure, [this, peer] {
    if (!transfers_.contains(peer)) surroundings_.report(peer, false);
  });
}

}  // namespace stele::server
