#include "src/server/api/snapshot.h"

#include <atomic>
#include <deque>
#include <memory>
#include <mutex>
#include <string>
#include <utility>

#include "src/base/snapshot_format.h"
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
// A client that has read nothing for so long loses its place if another needs it, or its files.
constexpr absl::Duration kPatience = absl::Seconds(30);
constexpr absl::Duration kLookAgainEvery = absl::Seconds(1);

// The few places for backups, and the calls that wait for one. Thread-safe.
class Places : public std::enable_shared_from_this<Places> {
 public:
  // Goes to the next call when it is destroyed.
  using Place = std::shared_ptr<Places>;
  using Start = absl::AnyInvocable<void(Place)>;

  Places(SnapshotLimits limits, std::shared_ptr<LimitHits> hits)
      : limits_(std::move(limits)), hits_(std::move(hits)) {}

  void Ask(const CallPtr& call, Start start) {
    {
      const std::lock_guard lock(mutex_);
      if (taken_ >= limits_.streams_max) {
        hits_->Note(Limit::kSnapshots);
        // Now and then, so that a flood of cancelled calls takes neither memory nor time.
        if (waiting_.size() > 2 * live_calls_) DropEnded();
        waiting_.push_back({call, std::move(start)});
        return;
      }
      ++taken_;
    }
    start(NewPlace());
  }

  // Why a stalled backup must end; OK if it harms nobody.
  absl::Status Shortage() {
    const std::lock_guard lock(mutex_);
    DropEnded();
    if (waiting_.empty() && !limits_.disk_is_short()) return absl::OkStatus();
    return absl::UnavailableError(
        "stele: the client does not read the snapshot, and its place or disk space is needed");
  }

 private:
  struct Waiting {
    CallPtr call;
    Start start;
  };

  Place NewPlace() {
    return {this, [self = shared_from_this()](const Places* /*this*/) { self->PassOn(); }};
  }

  void PassOn() {
    Start start;
    {
      const std::lock_guard lock(mutex_);
      DropEnded();
      if (waiting_.empty()) {
        --taken_;
        return;
      }
      start = std::move(waiting_.front().start);
      waiting_.pop_front();
    }
    start(NewPlace());
  }

  void DropEnded() {
    std::erase_if(waiting_, [](const Waiting& each) { return each.call->ended(); });
    live_calls_ = waiting_.size();
  }

  const SnapshotLimits limits_;
  const std::shared_ptr<LimitHits> hits_;
  std::mutex mutex_;  // guards all below
  int taken_ = 0;
  std::deque<Waiting> waiting_;
  std::size_t live_calls_ = 0;  // after the last DropEnded
};

// One call: a few pieces at a time, as fast as the client and the pace allow.
class SnapshotStream : public std::enable_shared_from_this<SnapshotStream> {
 public:
  SnapshotStream(const SnapshotLimits& limits, ClientPorts ports, CallPtr call, Places::Place place,
                 std::unique_ptr<storage::SnapshotContent> source)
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
    WatchStall(turn_, kPatience);
    call_->NotifyDrained(kQueuedBytesMax, [self = shared_from_this()] { self->Go(); });
  }

  void WatchStall(std::uint64_t turn, absl::Duration delay) {
    ports_.after(delay, [weak = weak_from_this(), turn] {
      const std::shared_ptr<SnapshotStream> self = weak.lock();
      if (self != nullptr) self->ports_.with_files([self, turn] { self->CheckStall(turn); });
    });
  }

  // On the thread of SendTurn.
  void CheckStall(std::uint64_t turn) {
    if (turn_ != turn || place_ == nullptr) return;
    const absl::Status shortage = place_->Shortage();
    if (shortage.ok()) return WatchStall(turn, kLookAgainEvery);
    call_->Finish(shortage);
    // The call keeps this object until the client has read what is queued, which may be never.
    source_.reset();
    place_.reset();
  }

  void SendTurn() {
    if (source_ == nullptr) return;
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
  Places::Place place_;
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
      [limits, ports, places = std::make_shared<Places>(limits, ports.hits)](
          const CallPtr& call, std::unique_ptr<pb::SnapshotRequest>) {
        places->Ask(call, [limits, ports, call](Places::Place place) {
          ports.make_backup(
              call->Metadata(kSnapshotFormatMetadata) == kOwnSnapshotFormat,
              [limits, ports, call, place = std::move(place)](
                  absl::StatusOr<std::unique_ptr<storage::SnapshotContent>> source) mutable {
                if (!source.ok()) return call->Finish(source.status());
                std::make_shared<SnapshotStream>(limits, ports, call, std::move(place),
                                                 *std::move(source))
                    ->Prepare();
              });
        });
      });
}

}  // namespace stele::server
