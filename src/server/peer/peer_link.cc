#include "src/server/peer/peer_link.h"

#include <utility>

#include "fmt/format.h"
#include "spdlog/spdlog.h"
#include "src/server/rpc/errors.h"

namespace stele::server {
namespace {

constexpr absl::Duration kRetryInterval = absl::Milliseconds(100);
// Told of one loss: addresses are tried in turn, and each may have its own.
constexpr std::size_t kReasonsMax = 8;
constexpr absl::Duration kSettledAfter = absl::Seconds(1);

// Collects the one answer of a unary call; deletes itself after the end.
class UnaryAnswer final : public ClientStream::Events {
 public:
  explicit UnaryAnswer(std::function<void(absl::StatusOr<std::string>)> done)
      : done_(std::move(done)) {}

  void OnMessage(std::string_view message) override { answer_ = std::string(message); }

  void OnEnd(const absl::Status& status) override {
    if (status.ok()) {
      done_(std::move(answer_));
    } else {
      done_(status);
    }
    delete this;
  }

 private:
  const std::function<void(absl::StatusOr<std::string>)> done_;
  std::string answer_;
};

}  // namespace

PeerLink::PeerLink(TaskLoop* loop, const PeerIdentity& identity, PeerAddress address,
                   const Surroundings* around, std::shared_ptr<PeerMeter> meter)
    : loop_(loop),
      identity_(identity),
      address_(std::move(address)),
      around_(around),
      meter_(std::move(meter)) {}

PeerLink::~PeerLink() {
  loop_->CancelTimer(&retry_timer_);
  loop_->CancelTimer(&settled_timer_);
  if (exchange_ != nullptr) exchange_->Cancel();
  meter_->connected = false;
}

void PeerLink::Start() { MakeConnection(); }

void PeerLink::SetUrls(std::vector<std::string> urls) {
  if (urls == address_.urls) return;
  address_.urls = std::move(urls);
  next_address_ = 0;
  if (connected()) return;
  loop_->CancelTimer(&retry_timer_);
  retry_pending_ = false;
  MakeConnection();
}

bool PeerLink::Send(std::string frame) {
  const std::size_t bytes = frame.size();
  // Refused when too much is queued: the core sends again.
  const bool sent = exchange_ != nullptr && exchange_->Write(std::move(frame));
  sent ? meter_->sent_bytes.Add(bytes) : meter_->sent_failures.Add();
  return sent;
}

void PeerLink::Ask(const std::string& path, std::string request, absl::Duration timeout,
                   const std::function<void(absl::StatusOr<std::string>)>& done) {
  if (connection_ == nullptr || !connection_->connected()) {
    return done(absl::UnavailableError("not connected to the member"));
  }
  auto* answer = new UnaryAnswer(done);
  std::shared_ptr<ClientStream> call = connection_->Open(path, Metadata(), timeout, answer);
  if (call == nullptr) {
    delete answer;
    return done(absl::UnavailableError("the member is going away"));
  }
  (void)call->Write(std::move(request));
  call->HalfClose();
}

std::shared_ptr<ClientStream> PeerLink::Open(const std::string& path,
                                             ClientStream::Events* events) {
  if (connection_ == nullptr || !connection_->connected()) return nullptr;
  return connection_->Open(path, StreamMetadata(), absl::InfiniteDuration(), events);
}

void PeerLink::MakeConnection() {
  const std::string& url = address_.urls[next_address_ % address_.urls.size()];
  ++next_address_;
  connection_ = around_->network->NewConnection(url, this);
  connection_->Connect();
}

void PeerLink::OnConnected() {
  exchange_ = connection_->Open("/stelepb.Peer/Exchange", StreamMetadata(),
                                absl::InfiniteDuration(), static_cast<ClientStream::Events*>(this));
  if (exchange_ == nullptr) return RetryLater(absl::UnavailableError("the member is going away"));
  meter_->connected = true;
  // Who does not want this member says so at once, each time.
  settled_timer_ = loop_->SetTimer(kSettledAfter, [this] {
    // Etcd's words: start scripts wait for them.
    spdlog::info("established TCP streaming connection with remote peer {:x}", address_.id.value);
    told_reasons_.clear();
  });
}

void PeerLink::OnConnectionLost(const absl::Status& reason) { RetryLater(reason); }

void PeerLink::OnMessage(std::string_view) {}  // nothing comes back on this stream

void PeerLink::OnEnd(const absl::Status& status) {
  if (IsMemberRemoved(status)) around_->removed();
  RetryLater(status);
}

void PeerLink::RetryLater(const absl::Status& reason) {
  exchange_.reset();
  loop_->CancelTimer(&settled_timer_);
  if (meter_->connected.exchange(false)) meter_->disconnects.Add();
  if (retry_pending_) return;
  retry_pending_ = true;
  around_->unreachable(address_.id);
  const std::string text(reason.message());
  if (told_reasons_.size() < kReasonsMax && told_reasons_.insert(text).second) {
    spdlog::warn("cannot reach member {:x} at {}: {}; retrying", address_.id.value,
                 fmt::join(address_.urls, ","), text);
  }
  retry_timer_ = loop_->SetTimer(kRetryInterval, [this] {
    retry_pending_ = false;
    MakeConnection();
  });
}

PeerConnection::Metadata PeerLink::Metadata() const {
  return {{"stele-cluster-id", fmt::format("{:x}", identity_.cluster_id)},
          {"stele-from", fmt::format("{:x}", identity_.self.value)},
          {"stele-to", fmt::format("{:x}", address_.id.value)},
          {"stele-peer-urls", around_->own_urls()}};
}

PeerConnection::Metadata PeerLink::StreamMetadata() const {
  PeerConnection::Metadata metadata = Metadata();
  metadata.emplace_back("stele-history", around_->introduction());
  return metadata;
}

}  // namespace stele::server
