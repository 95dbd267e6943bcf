#include "bench/load/blocking_client.h"

#include <sys/epoll.h>

#include <algorithm>

#include "bench/load/monotonic_clock.h"
#include "fmt/format.h"
#include "src/raft/check.h"

namespace stele::load {

BlockingClient::BlockingClient(const Endpoint* endpoint, absl::Duration timeout,
                               const std::atomic<bool>* stop)
    : timeout_(timeout),
      stop_(stop),
      buffer_(std::make_unique<Connection::ReadBuffer>()),
      epoll_(::epoll_create1(EPOLL_CLOEXEC)),
      link_(epoll_.get(), endpoint) {
  STELE_CHECK(epoll_.valid());
}

absl::Status BlockingClient::Connect() {
  link_.Connect();
  const absl::Status waited =
      WaitUntil([this] { return link_.up() || !link_.last_failure().ok(); });
  return waited.ok() ? link_.last_failure() : waited;
}

absl::Status BlockingClient::Invoke(CollectingCall* call, std::string_view path,
                                    std::string_view framed) {
  if (absl::Status status = CheckConnected(); !status.ok()) return status;
  call->Reuse();
  link_.connection().Start(call, path, framed);
  const absl::Status waited = WaitUntil([call] { return call->ended(); });
  if (!call->ended()) link_.connection().Cancel(call, "cancelled");
  return waited.ok() ? call->status() : waited;
}

absl::Status BlockingClient::Open(Call* call, std::string_view path, std::string_view framed) {
  if (absl::Status status = CheckConnected(); !status.ok()) return status;
  link_.connection().Open(call, path);
  if (link_.up()) link_.connection().Send(call, framed);
  return CheckConnected();
}

absl::Status BlockingClient::WaitUntil(absl::FunctionRef<bool()> done) {
  constexpr std::int64_t kStopCheckNs = 100'000'000;
  const std::int64_t deadline_ns = MonotonicNs() + absl::ToInt64Nanoseconds(timeout_);
  link_.Flush();
  while (!done()) {
    if (stop_->load(std::memory_order_relaxed)) return absl::CancelledError("interrupted");
    const std::int64_t now_ns = MonotonicNs();
    if (now_ns >= deadline_ns) {
      return absl::DeadlineExceededError(
          fmt::format("{}: no response in {}; check the server or raise --timeout",
                      link_.endpoint().authority, absl::FormatDuration(timeout_)));
    }
    ServeLinks(epoll_.get(), std::min(deadline_ns, now_ns + kStopCheckNs), buffer_.get(), [] {});
  }
  return absl::OkStatus();
}

absl::Status BlockingClient::CheckConnected() const {
  if (link_.up()) return absl::OkStatus();
  return absl::UnavailableError(link_.endpoint().authority +
                                ": connection lost; see the server's log");
}

}  // namespace stele::load
