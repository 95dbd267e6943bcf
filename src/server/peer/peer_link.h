// One connection to one other member: kept up, retried, and honest about being down.
//
// Everything happens on the loop's thread.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "src/server/metrics/meter.h"
#include "src/server/peer/peer_network.h"
#include "src/server/peer/transfer_meter.h"
#include "src/server/runtime/task_loop.h"
#include "src/storage/member/identity.h"

namespace stele::server {

// What is counted of one other member, whatever connection it was. Any thread reads.
struct PeerMeter {
  std::atomic<bool> connected{false};
  Counter disconnects;
  Counter sent_bytes;
  Counter sent_failures;
  Counter received_bytes;  // by the thread of the peer port
  Histogram round_trip_seconds{kRoundTripSeconds};
  TransferMeter snapshots_sent;
  TransferMeter snapshots_received;
};

class PeerLink final : public ConnectionOwner, public ClientStream::Events {
 public:
  struct Surroundings {
    // The connection or its stream broke.
    std::function<void(raft::NodeId)> unreachable;
    // The other member says that this one was removed from the cluster.
    std::function<void()> removed;
    PeerNetwork* network;
    // This member's own peer URLs, for members that do not know them yet.
    std::function<std::string()> own_urls;
    std::function<std::string()> introduction;  // see HistoryGuard
  };

  // `around` outlives the link.
  PeerLink(TaskLoop* loop, const PeerIdentity& identity, PeerAddress address,
           const Surroundings* around, std::shared_ptr<PeerMeter> meter);
  ~PeerLink() override;

  void Start();
  const PeerAddress& address() const { return address_; }
  // Where to connect from now on. A connection that works stays, and with it what is asked on it.
  void SetUrls(std::vector<std::string> urls);
  bool connected() const { return connection_ != nullptr && connection_->connected(); }
  // Queues one encoded PeerFrame; false, and dropped, when the link is down or too much is queued.
  bool Send(std::string frame);
  // A unary call; `done` exactly once.
  void Ask(const std::string& path, std::string request, absl::Duration timeout,
           const std::function<void(absl::StatusOr<std::string>)>& done);
  // A streaming call; null when the link is down.
  std::shared_ptr<ClientStream> Open(const std::string& path, ClientStream::Events* events);

 private:
  void OnConnected() override;
  void OnConnectionLost(const absl::Status& reason) override;
  void OnRoundTrip(absl::Duration took) override { meter_->round_trip_seconds.Observe(took); }
  void OnMessage(std::string_view message) override;
  void OnEnd(const absl::Status& status) override;

  void MakeConnection();
  void RetryLater(const absl::Status& reason);
  PeerConnection::Metadata Metadata() const;
  PeerConnection::Metadata StreamMetadata() const;

  TaskLoop* const loop_;
  const PeerIdentity identity_;
  PeerAddress address_;
  const Surroundings* const around_;
  const std::shared_ptr<PeerMeter> meter_;
  std::size_t next_address_ = 0;
  std::unique_ptr<PeerConnection> connection_;
  std::shared_ptr<ClientStream> exchange_;
  TaskLoop::TimerId retry_timer_;
  TaskLoop::TimerId settled_timer_;
  bool retry_pending_ = false;
  std::set<std::string> told_reasons_;  // logged once, not at every attempt
};

}  // namespace stele::server
