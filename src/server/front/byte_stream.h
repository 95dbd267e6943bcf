// The two ends of a connection's transport, below HTTP: a plain socket, or TLS, which wraps a
// socket and performs its handshake in Handshake, or else inside Read and Write (all answer
// kWouldBlock until it is done). One thread at a time.
#pragma once

#include <sys/uio.h>

#include <cstddef>
#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <string_view>

namespace stele::server {

class ByteStream {
 public:
  // kRefused, never of Write: this side breaks off and has told the other why, which gets a moment
  // to read that.
  enum class Outcome : std::uint8_t { kDone, kWouldBlock, kEnd, kError, kRefused };
  struct Transfer {
    Outcome outcome = Outcome::kDone;
    std::size_t bytes = 0;  // > 0 exactly when kDone
  };

  virtual ~ByteStream() = default;
  // At most buffer.size() bytes. kEnd: the peer will send no more.
  virtual Transfer Read(std::span<char> buffer) = 0;
  // Takes a prefix of the pieces, at least one byte when kDone. At most kMaxPieces pieces.
  static constexpr std::size_t kMaxPieces = 64;
  virtual Transfer Write(std::span<const iovec> pieces) = 0;
  // No more writes; the peer sees the end once it read everything.
  virtual void ShutdownWrite() = 0;
  // To be watched by epoll for both directions, edge-triggered.
  virtual int fd() const = 0;
  // Whether a Read of less than asked leaves nothing behind, so that epoll's next edge tells of
  // more.
  virtual bool short_read_means_empty() const = 0;
  // A Read that would block waits for room to write: for an answer of the transport itself.
  virtual bool read_awaits_room() const { return false; }
  // Both sides still agree how to talk; nothing was understood so far.
  virtual bool handshaking() const { return false; }
  // Goes on with that, which may take milliseconds of the processor, and with nothing else. kDone:
  // it is over; what the peer has sent behind it may have left the socket, and is there for Read.
  virtual Outcome Handshake() { return Outcome::kDone; }
  // It took too long: no more of it.
  virtual void GiveUp(std::string_view /*cause*/) {}
  // Why it failed, where the transport knows more than its socket.
  virtual std::string_view failure() const { return {}; }
  // Nobody between the two sides can read along.
  virtual bool secure() const { return false; }
  // The common name of the certificate that the other side has shown and that was verified; empty:
  // none. Known once the handshake is done.
  virtual std::string_view certificate_name() const { return {}; }
  // What ALPN agreed on ("h2", "http/1.1"); empty when the first bytes must tell.
  virtual std::string_view application_protocol() const { return {}; }
};

// What a transport is wrapped in before it is used.
class StreamLayer {
 public:
  virtual ~StreamLayer() = default;
  // `other`: the address of the other side, as people write it. Null: it cannot be done. Any
  // thread.
  virtual std::unique_ptr<ByteStream> Wrap(std::unique_ptr<ByteStream> lower,
                                           const std::string& other) = 0;
};

}  // namespace stele::server
