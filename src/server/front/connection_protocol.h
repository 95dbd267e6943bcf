// What is spoken on an accepted connection once its first bytes told: HTTP/1.1 or HTTP/2.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string_view>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "src/server/front/output_buffer.h"
#include "src/server/front/peer_facts.h"

namespace stele::server {

// What a connection has been used for.
struct ConnectionHabits {
  bool has_streamed = false;
  bool has_renewed = false;  // a lease

  void NoteCall(std::string_view path, bool is_stream) {
    if (!is_stream) return;
    has_streamed = true;
    has_renewed |= path.ends_with("/LeaseKeepAlive") ||
                   path.find("/lease/keepalive") != std::string_view::npos;
  }
};

// The connection as its protocol sees it.
class ConnectionHost {
 public:
  virtual ~ConnectionHost() = default;
  // There may be output, or input is wanted again: look at the end of the pass.
  virtual void Wake() = 0;
  virtual const std::shared_ptr<const PeerFacts>& peer() const = 0;

  ConnectionHabits habits;
};

// Of a connection without a call.
struct Idleness {
  bool has_served = false;
  std::int64_t since_ns = 0;
};

// Used by the loop's thread only.
class ConnectionProtocol {
 public:
  // A protocol stops producing while this much waits for the socket.
  static constexpr std::size_t kOutputHighWater = 128 * 1024;

  // A reader may stand still so many times longer than a writer: one answer alone can be more than
  // clients may keep, and its reader may be short of processor time.
  static constexpr int kReadersPatience = 5;

  virtual ~ConnectionProtocol() = default;
  // False: nothing more can be understood; send what Produce gives, then close.
  [[nodiscard]] virtual bool Receive(std::string_view bytes) = 0;
  // All that could be read in this turn was given to Receive: whole requests may run.
  virtual void OnReadEnd() {}
  // The frames and messages since the last call; nullopt if they do not tell how much work came.
  virtual std::optional<std::size_t> TakePieceCount() { return std::nullopt; }
  // False while input must wait for answers.
  virtual bool WantsInput() const = 0;
  // The input is that of one request alone, and more of it has come than a message may have.
  virtual bool HasOversizeRequest() const { return false; }
  // Whether the client has exceeded a rate of frames since the last call, and may stay.
  virtual bool TakeFlooding() { return false; }
  // Those that count for RunningCalls.
  virtual std::size_t running_calls() const { return 0; }
  // The peer sent its last byte. False: nobody is left to answer.
  [[nodiscard]] virtual bool OnInputEnd() = 0;
  // Appends what may be sent, up to the high water mark. False: close once it is written.
  [[nodiscard]] virtual bool Produce(OutputBuffer* output) = 0;
  // `output_stalled_ns`: since when (by `now_ns`) the socket has taken nothing, 0 if it does not
  // stall. False: a time limit passed, close.
  [[nodiscard]] virtual bool CheckTimeouts(std::int64_t now_ns, std::int64_t output_stalled_ns) = 0;
  // Nullopt while a call runs, or when the connection is about to end anyway.
  virtual std::optional<Idleness> Idle() const = 0;
  // What the peer makes us keep without sending, or taking, any of it for `patience`.
  virtual std::size_t UnfinishedBytes(std::int64_t now_ns, absl::Duration patience) const = 0;
  virtual std::size_t UnreadBytes(std::int64_t now_ns, absl::Duration patience) const = 0;
  // Responses that wait for their conversion to JSON. Their reader has not stalled.
  virtual std::size_t ConvertingBytes() const = 0;
  // Finish what runs, start nothing new. Streams end with `reason`.
  virtual void Drain(const absl::Status& reason) = 0;
  // The connection is lost; cancels everything. Nothing else is called afterwards.
  virtual void Abandon() = 0;
};

}  // namespace stele::server
