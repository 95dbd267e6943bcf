#include "src/server/peer/snapshot_sender.h"

#include <algorithm>
#include <optional>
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
        dir_(fmt::format("{}/outgoing-{}", sender->options_.store_dir, number)),
        record_(sender->surroundings_.record(peer)) {}

  ~Transfer() override {
    if (stream_ != nullptr) stream_->Cancel();
    sender_->loop_->CancelTimer(&timer_);
    sender_->work_->Post([fs = sender_->fs_, dir = dir_] { (void)fs->RemoveTree(dir); });
  }

  raft::NodeId peer() const { return peer_; }
  std::uint64_t number() const { return number_; }
  const std::string& dir() const { return dir_; }
  TransferRecord& record() { return *record_; }

  void Begin(const Made& made) {
    sender_->surroundings_.sending(peer_, made.meta.last);
    sender_->Work<absl::StatusOr<FileList>>(
        *this, [fs = sender_->fs_, dir = dir_] { return ListFiles(fs, dir); },
        [made](Transfer* self, absl::StatusOr<FileList> files) {
          self->EndIfFailed(files.ok() ? self->SendHeader(made, *std::move(files))
                                       : files.status());
        });
  }

  void OnMessage(std::string_view bytes) override {
    stelepb::SnapshotReceipt receipt;
    if (!receipt.ParseFromArray(bytes.data(), static_cast<int>(bytes.size()))) {
      return EndLater(absl::InternalError("malformed receipt"));
    }
    --under_way_;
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
  absl::Status SendHeader(const Made& made, FileList files) {
    PeerLink* link = sender_->surroundings_.link(peer_);
    if (link != nullptr) stream_ = link->Open("/stelepb.Peer/InstallSnapshot", this);
    if (stream_ == nullptr) return absl::UnavailableError("the member cannot be reached");
    stelepb::SnapshotChunk first;
    stelepb::SnapshotHeader* header = first.mutable_header();
    header->set_cluster_id(sender_->identity_.cluster_id);
    header->set_from(sender_->identity_.self.value);
    header->set_to(peer_.value);
    header->set_term(made.term.value);
    EncodeSnapshotMeta(made.meta, header->mutable_meta());
    *header->mutable_files() = files;
    files_ = std::move(files);
    std::uint64_t bytes = 0;
    for (const stelepb::SnapshotFile& file : files_) bytes += file.size();
    spdlog::info("sending a snapshot at index {} to member {:x}: {} files, {} bytes",
                 made.meta.last.index.value, peer_.value, files_.size(), bytes);
    pace_.emplace(sender_->options_.bytes_per_second, Now());
    ++under_way_;
    return Write(first.SerializeAsString());
  }

  // Asks for chunks as long as the bounds allow; a timer goes on when it was the pace that did not.
  void ReadMore() {
    while (!ended_ && under_way_ < kChunksUnderWay && file_number_ < files_.size()) {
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
  const std::string dir_;
  const std::unique_ptr<TransferRecord> record_;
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
void SnapshotSender::Work(const Transfer& transfer, std::function<Result()> job,
                          std::function<void(Transfer*, Result)> done) {
  work_->Post([this, peer = transfer.peer(), number = transfer.number(), job = std::move(job),
               done = std::move(done)]() mutable {
    auto result = std::make_shared<Result>(job());
    loop_->Post([this, peer, number, result, done = std::move(done)] {
      if (Transfer* found = Find(peer, number)) done(found, std::move(*result));
    });
  });
}

void SnapshotSender::Send(raft::NodeId peer) {
  if (transfers_.contains(peer)) return;
  const std::uint64_t number = next_number_++;
  auto transfer = std::make_unique<Transfer>(this, peer, number);
  const std::string dir = transfer->dir();
  transfers_[peer] = std::move(transfer);
  surroundings_.make(dir, [this, peer, number](const absl::StatusOr<Made>& made) {
    loop_->Post([this, peer, number, made] { OnMade(peer, number, made); });
  });
}

void SnapshotSender::OnMade(raft::NodeId peer, std::uint64_t number,
                            const absl::StatusOr<Made>& made) {
  Transfer* transfer = Find(peer, number);
  if (transfer == nullptr) return;
  if (!made.ok()) return End(peer, number, made.status());
  transfer->Begin(*made);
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
