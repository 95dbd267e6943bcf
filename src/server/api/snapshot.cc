#include "src/server/api/snapshot.h"

#include <atomic>
#include <memory>
#include <string>
#include <utility>

#include "src/server/api/maintenance.h"
#include "src/server/rpc/headers.h"
#include "src/storage/transfer_pace.h"

namespace stele::server {
namespace {

namespace pb = etcdserverpb;
using CallPtr = std::shared_ptr<Call>;

constexpr std::size_t kBlobBytes = std::size_t{32} << 10;  // as etcd's
constexpr std::size_t kTurnBytes = 8 * kBlobBytes;         // read between two looks at the client
constexpr std::size_t kQueuedBytesMax = 2 * kTurnBytes;
// A client that reads nothing for so long would keep the disk from forgetting what was deleted.
constexpr absl::Duration kPatience = absl::Minutes(2);

// One of the few places for backups; free again when it is destroyed.
class Place {
 public:
  explicit Place(std::shared_ptr<std::atomic<int>> taken) : taken_(std::move(taken)) {}
  ~Place() { --*taken_; }
  Place(const Place&) = delete;
  Place& operator=(const Place&) = delete;

 private:
  const std::shared_ptr<std::atomic<int>> taken_;
};

// One call: a few pieces at a time, as fast as the client and the pace allow.
class SnapshotStream : public std::enable_shared_from_this<SnapshotStream> {
 public:
  SnapshotStream(const SnapshotLimits& limits, ClientPorts ports, CallPtr call,
                 std::unique_ptr<Place> place, std::unique_ptr<storage::SnapshotContent> source)
      : ports_(std::move(ports)),
        call_(std::move(call)),
        place_(std::move(place)),
        source_(std::move(source)),
        pace_(limits.bytes_per_second, ports_.now()) {
    message_.set_version(kStorageVersion);
  }

  // Its files are removed where that harms nobody.
  ~SnapshotStream() {
    ports_.with_files([source = std::move(source_), place = std::move(place_)]() mutable {
      source.reset();
      place.reset();
    });
  }
  SnapshotStream(const SnapshotStream&) = delete;
  SnapshotStream& operator=(const SnapshotStream&) = delete;

  // In steps, so that the files of other transfers get their turns.
  void Prepare() {
    if (call_->ended()) return;
    const absl::StatusOr<bool> is_ready = source_->Prepare();
    if (!is_ready.ok()) return call_->Finish(is_ready.status());
    if (!*is_ready) return ports_.with_files([self = shared_from_this()] { self->Prepare(); });
    bytes_left_ = source_->content_bytes();
    FillHeader(*ports_.facts, source_->revision(), message_.mutable_header());
    Go();
  }

  void Go() {
    if (call_->queued_bytes() > kQueuedBytesMax) return AwaitClient();
    const absl::Duration wait = pace_.Wait(ports_.now());
    if (wait > absl::ZeroDuration()) {
      return ports_.after(wait, [self = shared_from_this()] { self->Go(); });
    }
    ports_.with_files([self = shared_from_this()] { self->SendTurn(); });
  }

 private:
  void AwaitClient() {
    const std::uint64_t turn = turn_;
    ports_.after(kPatience, [weak = weak_from_this(), turn] {
      const std::shared_ptr<SnapshotStream> self = weak.lock();
      if (self == nullptr || self->turn_ != turn) return;
      self->call_->Finish(absl::UnavailableError("stele: the client does not read the snapshot"));
    });
    call_->NotifyDrained(kQueuedBytesMax, [self = shared_from_this()] { self->Go(); });
  }

  void SendTurn() {
    ++turn_;
    std::size_t bytes = 0;
    while (bytes < kTurnBytes && bytes_left_ > 0) {
      if (call_->ended()) return;
      absl::StatusOr<std::string> blob = source_->Read(kBlobBytes);
      if (!blob.ok()) return call_->Finish(blob.status());
      bytes += blob->size();
      bytes_left_ -= blob->size();
      Write(*std::move(blob));
    }
    pace_.OnTaken(bytes);
    if (bytes_left_ > 0) return Go();
    Write(source_->Hash());
    call_->Finish(absl::OkStatus());
  }

  void Write(std::string blob) {
    message_.set_remaining_bytes(bytes_left_);
    message_.set_blob(std::move(blob));
    call_->Write(message_.SerializeAsString());
  }

  const ClientPorts ports_;
  const CallPtr call_;
  std::unique_ptr<Place> place_;
  std::unique_ptr<storage::SnapshotContent> source_;
  std::uint64_t bytes_left_ = 0;
  storage::TransferPace pace_;
  pb::SnapshotResponse message_;  // the next one
  std::atomic<std::uint64_t> turn_ = 0;
};

}  // namespace

void AddSnapshotMethod(const SnapshotLimits& limits, const ClientPorts& ports, MethodRows* rows) {
  rows->AddServerStream<pb::SnapshotRequest>(
      "/etcdserverpb.Maintenance/Snapshot", ports.facts,
      [limits, ports, taken = std::make_shared<std::atomic<int>>(0)](
          const CallPtr& call, std::unique_ptr<pb::SnapshotRequest>) {
        auto place = ++*taken <= limits.streams_max ? std::make_unique<Place>(taken) : nullptr;
        if (place == nullptr) {
          --*taken;
          ports.hits->Note(Limit::kSnapshots);
          return call->Finish(
              absl::ResourceExhaustedError("stele: too many snapshots in progress"));
        }
        ports.make_backup(
            [limits, ports, call, place = std::move(place)](
                absl::StatusOr<std::unique_ptr<storage::SnapshotContent>> source) mutable {
              if (!source.ok()) return call->Finish(source.status());
              std::make_shared<SnapshotStream>(limits, ports, call, std::move(place),
                                               *std::move(source))
                  ->Prepare();
            });
      });
}

}  // namespace stele::server
