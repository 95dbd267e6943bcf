// An accepted socket, with or without TLS, whose reads and writes end at a deadline.
#pragma once

#include <sys/types.h>

#include <atomic>
#include <chrono>
#include <cstddef>
#include <string_view>

#include "absl/time/time.h"
#include "src/base/descriptor.h"
#include "src/base/http/server_tls.h"
#include "src/base/openssl_types.h"

namespace stele::http {

// It belongs to one thread. Others may call only Abort and TimeWaited.
class Connection {
 public:
  // Takes over a non-blocking socket.
  explicit Connection(int socket);
  Connection(const Connection&) = delete;
  Connection& operator=(const Connection&) = delete;
  Connection(Connection&&) = delete;
  Connection& operator=(Connection&&) = delete;
  ~Connection();

  // Reads and writes fail after `limit` from now.
  void WaitForClient(absl::Duration limit);
  // Lifts the deadline: the time from now on does not count against the client.
  void StopWaiting() { waiting_since_ = kNotWaiting; }
  // Since WaitForClient; zero after StopWaiting.
  absl::Duration TimeWaited() const;

  // Makes all reads and writes fail, also one that is under way.
  void Abort() const;

  // Waits for the first byte, and leaves it unread.
  bool BeginsWithTls() const;
  bool StartTls(ServerTls& tls);
  // The number of bytes, 0 at the end of the input, or -1.
  ssize_t Read(char* data, std::size_t size);
  bool Write(std::string_view data);
  bool HasClientLeft() const;
  // Ends the output, and discards input for a moment. Closing a socket with unread input resets the
  // connection, and the client would lose the response.
  void Finish();

  int socket() const { return socket_.get(); }

 private:
  using Clock = std::chrono::steady_clock;
  static constexpr Clock::time_point kNotWaiting = Clock::time_point::max();

  absl::Duration TimeLeft() const;
  // Waits until the call that returned `result` can be repeated. False if it has failed for good.
  bool AwaitRetry(ssize_t result, bool is_write) const;

  const Descriptor socket_;
  server::SslPtr ssl_;
  std::atomic<Clock::time_point> waiting_since_ = kNotWaiting;
  absl::Duration limit_ = absl::ZeroDuration();
};

}  // namespace stele::http
