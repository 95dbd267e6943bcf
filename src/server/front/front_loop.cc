#include "src/server/front/front_loop.h"

#include <algorithm>
#include <functional>
#include <optional>
#include <utility>

#include "src/server/front/socket_stream.h"

namespace stele::server {

FrontLoop::FrontLoop(const std::string& name, const FrontOptions& options,
                     const MethodTable& methods, HttpRoutes& routes,
                     ConnectionCount* connection_count, Secured secured)
    : options_(options),
      connection_count_(connection_count),
      secured_(std::move(secured)),
      loop_(name),
      state_{options, methods, routes, loop_} {}

FrontLoop::~FrontLoop() { loop_.Stop(); }

void FrontLoop::Begin() {
  state_.relieve = [this] { Relieve(); };
}

void FrontLoop::Adopt(std::unique_ptr<ByteStream> stream, std::string peer) {
  TuneTcpSocket(stream->fd(), absl::ZeroDuration());
  auto connection =
      std::make_unique<ServerConnection>(this, &state_, std::move(stream), std::move(peer));
  connection->slot = connections_.size();
  if (draining_ || !connection->Start()) {
    --expected_connections_;
    connection_count_->Decrement();
    return;
  }
  connections_.push_back(std::move(connection));
  if (!sweeps_) Sweep();
}

void FrontLoop::Drain() {
  draining_ = true;
  for (const auto& connection : connections_) connection->Drain();
}

void FrontLoop::CloseAll() {
  draining_ = true;
  for (const auto& connection : connections_) connection->Close();
}

std::size_t FrontLoop::CloseIdle(std::size_t most) {
  std::vector<std::pair<Idleness, ServerConnection*>> idle;
  // Whoever has just come, or was just served, is about to ask for something.
  const std::int64_t before_ns =
      loop_.now_ns() - absl::ToInt64Nanoseconds(options_.client_memory_patience);
  for (const auto& connection : connections_) {
    const std::optional<Idleness> since = connection->Idle();
    if (since && since->since_ns <= before_ns) idle.emplace_back(*since, connection.get());
  }
  most = std::min(most, idle.size());
  std::partial_sort(idle.begin(), idle.begin() + static_cast<std::ptrdiff_t>(most), idle.end());
  idle.resize(most);
  for (const auto& [since, connection] : idle) {
    // A client that means to go on is told, so that it sends its next call elsewhere.
    since.has_served ? connection->Drain() : connection->Close();
  }
  options_.hits->Note(Limit::kConnections, most);
  return most;
}

// Those who keep most and do not move go first, until a quarter is free again.
void FrontLoop::Relieve() {
  const std::size_t kept = state_.kept_bytes();
  if (kept < options_.client_memory_bytes) return;
  // The more there is, the less time, down to a quarter when the limit is met twice over: a single
  // answer may be much larger than that, and whoever reads it may pause for a moment.
  const double fullness =
      std::min(static_cast<double>(kept) / static_cast<double>(options_.client_memory_bytes), 2.0);
  const absl::Duration patience = options_.client_memory_patience / (fullness * fullness);
  // All that keep less fit into half of the limit.
  const std::size_t least =
      options_.client_memory_bytes / 2 / std::max<std::size_t>(connection_count_->value(), 1);
  std::vector<std::pair<std::size_t, ServerConnection*>> stalled;
  for (const auto& connection : connections_) {
    const std::size_t bytes = connection->StalledBytes(patience);
    if (bytes > least) stalled.emplace_back(bytes, connection.get());
  }
  std::sort(stalled.begin(), stalled.end(), std::greater<>());
  const std::size_t wanted = kept - options_.client_memory_bytes / 4 * 3;
  std::size_t freed = 0;
  for (const auto& [bytes, connection] : stalled) {
    if (freed >= wanted) break;
    freed += bytes;
    connection->Close();
    options_.hits->Note(Limit::kMemory);
  }
  state_.WantRelief();  // looks again, until there is enough
}

void FrontLoop::OnConnectionClosed(ServerConnection* connection) {
  const std::size_t slot = connection->slot;
  const std::unique_ptr<ServerConnection> closed = std::move(connections_[slot]);
  if (slot + 1 != connections_.size()) {
    connections_[slot] = std::move(connections_.back());
    connections_[slot]->slot = slot;
  }
  connections_.pop_back();
  --expected_connections_;
  if (std::unique_ptr<ByteStream> stream = closed->TakeSecuredStream()) {
    return secured_(std::move(stream), closed->peer()->address);
  }
  connection_count_->Decrement();
}

void FrontLoop::MeasureLoad() {
  const absl::Duration elapsed = absl::Nanoseconds(loop_.now_ns() - measured_ns_);
  if (elapsed < absl::Milliseconds(500) && !connections_.empty()) return;
  measured_ns_ = loop_.now_ns();
  const absl::Duration cpu = loop_.CpuTime();
  const double share = absl::FDivDuration(cpu - std::exchange(measured_cpu_, cpu), elapsed);
  busy_ = connections_.empty() ? 0 : (busy_ + share) / 2;
  unmeasured_ = 0;
}

void FrontLoop::Sweep() {
  MeasureLoad();
  sweeps_ = !connections_.empty();
  if (!sweeps_) return;
  for (const auto& connection : connections_) connection->CheckTimeouts();
  state_.CheckMemory();
  state_.running_calls.BeginPeriod();
  const absl::Duration shortest = std::min(
      {options_.handshake_timeout, options_.header_timeout, options_.receive_stall_timeout,
       options_.write_stall_timeout, options_.http1_idle_timeout, options_.http2_idle_timeout,
       options_.keepalive_interval, options_.keepalive_timeout});
  loop_.SetTimer(std::clamp(shortest / 4, absl::Milliseconds(5), absl::Seconds(1)),
                 [this] { Sweep(); });
}

}  // namespace stele::server
