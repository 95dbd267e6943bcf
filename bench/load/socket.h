// A connected, non-blocking socket that carries plain text or TLS. Not thread-safe.
//
// OpenSSL writes without MSG_NOSIGNAL, so a program that uses TLS must ignore SIGPIPE.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "bench/load/endpoint.h"
#include "bench/load/unique_fd.h"

namespace stele::load {

class Socket {
 public:
  enum class Handshake : std::uint8_t { kDone, kWantsRead, kWantsWrite };

  // Plain text.
  explicit Socket(UniqueFd fd);
  // TLS if the endpoint uses it.
  Socket(UniqueFd fd, const Endpoint& endpoint);

  int fd() const { return fd_.get(); }
  bool is_tls() const { return ssl_ != nullptr; }

  // Call until it returns kDone, before the first Read or Write.
  absl::StatusOr<Handshake> ContinueHandshake();

  // Both return the bytes moved, and may set failure(). If a read does not fill `out`, nothing is
  // left to read. A write that returns 0 must be repeated with at least the same bytes.
  std::size_t Read(std::span<std::uint8_t> out);
  std::size_t Write(std::string_view bytes);
  // Why the socket can no longer be used; empty while it can.
  const std::string& failure() const { return failure_; }

 private:
  void NoteSystemError();
  void NoteTlsError();

  UniqueFd fd_;
  std::unique_ptr<SSL, void (*)(SSL*)> ssl_;
  std::string failure_;
};

}  // namespace stele::load
