#include "tests/sim/recovery/wire.h"

#include <algorithm>
#include <optional>
#include <span>
#include <utility>

#include "src/raft/check.h"

namespace stele::sim {

// Both ends of one call.
class Wire::Stream final : public server::ClientStream,
                           public std::enable_shared_from_this<Stream> {
 public:
  Stream(std::weak_ptr<Wire> wire, server::PeerConnection::Metadata metadata, Events* events)
      : wire_(std::move(wire)), metadata_(std::move(metadata)), events_(events) {}

  bool is_over() const { return events_ == nullptr && has_ended_at_server_ && handler_ == nullptr; }

  // The client's end.
  bool Write(std::string message) override {
    if (events_ == nullptr) return false;
    if (const std::shared_ptr<Wire> wire = wire_.lock()) wire->Carry(std::ssize(message));
    ToServer([message = std::move(message)](Stream* self) { self->Receive(message); });
    return true;
  }
  void HalfClose() override {
    ToServer([](Stream* self) { self->OnHalfClose(); });
  }
  void Cancel() override {
    events_ = nullptr;
    ToServer([](Stream* self) { self->Abort(); });
  }
  void End(const absl::Status& status) {
    if (Events* const events = std::exchange(events_, nullptr)) events->OnEnd(status);
  }
  void Expire() {
    if (events_ == nullptr) return;
    ToServer([](Stream* self) { self->Abort(); });
    End(absl::DeadlineExceededError("no answer in time"));
  }

  // The server's end.
  void Begin(const server::Method* method);
  void Abort() {
    const std::unique_ptr<server::CallHandler> handler = std::move(handler_);
    const std::function<void()> cancelled = std::exchange(cancelled_, nullptr);
    if (std::exchange(has_ended_at_server_, true)) return;
    if (handler != nullptr) handler->OnCancel();
    if (cancelled) cancelled();
  }

 private:
  friend class ServerCall;

  void Receive(const std::string& message) {
    if (has_ended_at_server_) return;
    if (handler_ != nullptr) return handler_->OnMessage(message);
    request_ = message;
  }
  void OnHalfClose();

  template <class Action>
  void ToServer(Action action) {
    if (const std::shared_ptr<Wire> wire = wire_.lock()) {
      wire->ToServer([self = shared_from_this(), action = std::move(action)] { action(&*self); });
    }
  }

  const std::weak_ptr<Wire> wire_;
  const server::PeerConnection::Metadata metadata_;
  Events* events_;  // null once the client's end is over
  const server::Method* method_ = nullptr;
  std::unique_ptr<server::CallHandler> handler_;
  std::function<void()> cancelled_;
  std::string request_;
  bool has_ended_at_server_ = false;
};

class Wire::ServerCall final : public server::Call {
 public:
  explicit ServerCall(std::shared_ptr<Stream> stream) : stream_(std::move(stream)) {}

  std::optional<std::string> Metadata(std::string_view name) const override {
    for (const auto& [key, value] : stream_->metadata_) {
      if (key == name) return value;
    }
    return std::nullopt;
  }
  absl::Time deadline() const override { return absl::InfiniteFuture(); }
  std::string peer() const override { return "a peer"; }
  bool ended() const override { return stream_->has_ended_at_server_; }
  std::size_t queued_bytes() const override { return 0; }
  void NotifyDrained(std::size_t /*threshold*/, std::function<void()> drained) override {
    drained();
  }
  void NotifyCancelled(std::function<void()> cancelled) override {
    stream_->cancelled_ = std::move(cancelled);
  }

  void Write(std::span<const Bytes> parts) override {
    const std::shared_ptr<Wire> wire = stream_->wire_.lock();
    if (ended() || wire == nullptr) return;
    std::string message;
    for (const Bytes& part : parts) message += *part;
    wire->ToClient([stream = stream_, message = std::move(message)] {
      if (stream->events_ != nullptr) stream->events_->OnMessage(message);
    });
  }
  void Finish(const absl::Status& status) override {
    const std::shared_ptr<Wire> wire = stream_->wire_.lock();
    if (std::exchange(stream_->has_ended_at_server_, true) || wire == nullptr) return;
    // Only the code and the text travel.
    wire->ToClient([stream = stream_, sent = absl::Status(status.code(), status.message())] {
      stream->End(sent);
    });
    wire->server_.scheduler->After(0, [stream = stream_] { stream->Abort(); });
  }
  void Reply(std::string message) override {
    Call::Write(std::move(message));
    Finish(absl::OkStatus());
  }

 private:
  const std::shared_ptr<Stream> stream_;
};

void Wire::Stream::Begin(const server::Method* method) {
  if (method == nullptr) {  // the port of a member without data has only one
    return ServerCall(shared_from_this()).Finish(absl::UnimplementedError("unknown method"));
  }
  method_ = method;
  if (!has_ended_at_server_ && method->kind == server::MethodKind::kBidiStream) {
    handler_ = method->on_stream(std::make_shared<ServerCall>(shared_from_this()));
  }
}

void Wire::Stream::OnHalfClose() {
  if (has_ended_at_server_) return;
  if (handler_ != nullptr) return handler_->OnHalfClose();
  method_->on_request(std::make_shared<ServerCall>(shared_from_this()), request_);
}

Wire::Wire(Endpoint client, Endpoint server, Micros latency, const LinkShape* shape)
    : client_(std::move(client)), server_(std::move(server)), latency_(latency), shape_(*shape) {}

void Wire::Carry(std::int64_t bytes) {
  if (shape_.packet_bytes_max > 0 && bytes > shape_.packet_bytes_max) return Break(10 * kSecond);
  if (shape_.bytes_per_second == 0) return;
  busy_until_ =
      std::max(busy_until_, client_.scheduler->now()) + bytes * kSecond / shape_.bytes_per_second;
}

void Wire::ToServer(Scheduler::Task task) const {
  if (is_broken_ || !client_.scheduler->is_alive()) return;
  const Micros queued = std::max<Micros>(0, busy_until_ - client_.scheduler->now());
  server_.scheduler->After(queued + latency_, std::move(task));
}

void Wire::ToClient(Scheduler::Task task) const {
  if (is_broken_ || !server_.scheduler->is_alive()) return;
  client_.scheduler->After(latency_, std::move(task));
}

std::shared_ptr<server::ClientStream> Wire::Open(const std::string& path,
                                                 const server::PeerConnection::Metadata& metadata,
                                                 absl::Duration timeout,
                                                 server::ClientStream::Events* events) {
  std::erase_if(streams_, [](const auto& stream) { return stream->is_over(); });
  auto stream = std::make_shared<Stream>(weak_from_this(), metadata, events);
  streams_.push_back(stream);
  if (is_closed_at_server_) stream->Abort();
  ToServer([stream, path, methods = server_.methods, is_open = server_.is_open] {
    if (*is_open) stream->Begin(methods->Find(path));
  });
  if (timeout != absl::InfiniteDuration()) {
    client_.scheduler->After(absl::ToInt64Microseconds(timeout), [stream] { stream->Expire(); });
    if (client_.machine == kClientMachine) {
      ToServer([stream, timeout, server = server_.scheduler.get()] {
        server->After(absl::ToInt64Microseconds(timeout), [stream] { stream->Abort(); });
      });
    }
  }
  return stream;
}

void Wire::Close() {
  lost_ = nullptr;
  if (std::exchange(is_closed_, true)) return;
  for (const auto& stream : std::vector(streams_)) {
    stream->End(absl::UnavailableError("the connection broke"));
  }
  if (client_.scheduler->is_alive()) Break(0);
}

void Wire::Break(Micros delay) {
  if (std::exchange(is_broken_, true)) return;
  server_.scheduler->After(latency_ + delay,
                           [self = shared_from_this()] { self->CloseAtServer(); });
  client_.scheduler->After(latency_ + delay, [self = shared_from_this()] {
    if (const std::function<void()> lost = self->lost_) lost();
  });
}

void Wire::CloseAtServer() {
  is_closed_at_server_ = true;
  for (const auto& stream : std::vector(streams_)) stream->Abort();
}

}  // namespace stele::sim
