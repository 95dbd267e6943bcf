// One connection for a caller that waits for each response. It does not reconnect. Not thread-safe.
#pragma once

#include <atomic>
#include <memory>
#include <string_view>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/time/time.h"
#include "bench/load/collecting_call.h"
#include "bench/load/link.h"

namespace stele::load {

// Streams that are still open must outlive the client.
class BlockingClient {
 public:
  // Every wait fails after `timeout`, or when `stop` is set. The pointers outlive this.
  BlockingClient(const Endpoint* endpoint, absl::Duration timeout, const std::atomic<bool>* stop);

  absl::Status Connect();
  // Sends one framed message and waits for the end of the call.
  absl::Status Invoke(CollectingCall* call, std::string_view path, std::string_view framed);
  // Sends the first message of a stream that stays open.
  absl::Status Open(Call* call, std::string_view path, std::string_view framed);
  // Serves the connection until `done` returns true.
  absl::Status WaitUntil(absl::FunctionRef<bool()> done);

 private:
  absl::Status CheckConnected() const;

  const absl::Duration timeout_;
  const std::atomic<bool>* const stop_;
  const std::unique_ptr<Connection::ReadBuffer> buffer_;
  const UniqueFd epoll_;
  Link link_;
};

}  // namespace stele::load
