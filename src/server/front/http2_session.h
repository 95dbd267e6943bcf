// The server side of one HTTP/2 connection: frames by nghttp2, streams by ServerStream, and the
// defences that nghttp2 leaves to its user.
#pragma once

#include <nghttp2/nghttp2.h>

#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "src/server/front/backlog.h"
#include "src/server/front/connection_protocol.h"
#include "src/server/front/flood_guard.h"
#include "src/server/front/front_loop_state.h"
#include "src/server/front/http_routes.h"
#include "src/server/front/idle_reset_filter.h"
#include "src/server/front/open_calls.h"
#include "src/server/front/running_calls.h"
#include "src/server/front/session_memory.h"

namespace stele::server {

class ServerStream;
struct RequestHead;

class Http2Session final : public ConnectionProtocol {
 public:
  Http2Session(ConnectionHost* host, FrontLoopState* state);
  ~Http2Session() override;
  Http2Session(const Http2Session&) = delete;
  Http2Session& operator=(const Http2Session&) = delete;

  bool Receive(std::string_view bytes) override;
  void OnReadEnd() override;
  bool WantsInput() const override { return !failed_; }
  std::optional<std::size_t> TakePieceCount() override { return std::exchange(pieces_, 0); }
  std::size_t running_calls() const override { return running_calls_; }
  bool OnInputEnd() override { return false; }
  bool Produce(OutputBuffer* output) override;
  bool CheckTimeouts(std::int64_t now_ns, std::int64_t output_stalled_ns) override;
  std::optional<Idleness> Idle() const override;
  std::size_t UnfinishedBytes(std::int64_t now_ns, absl::Duration patience) const override;
  std::size_t UnreadBytes(std::int64_t now_ns, absl::Duration patience) const override {
    return unread_.StalledBytes(now_ns, patience);
  }
  std::size_t ConvertingBytes() const override;
  bool TakeFlooding() override { return std::exchange(floods_, false); }
  void Drain(const absl::Status& reason) override;
  void Abandon() override;

  // For the streams.
  void SubmitGrpcHeaders(ServerStream* stream);
  void SubmitTrailersOnly(ServerStream* stream, const absl::Status& status);
  void SubmitTrailers(ServerStream* stream, const absl::Status& status);
  void SubmitHttpResponse(ServerStream* stream, const HttpResponse& response,
                          std::optional<std::size_t> content_length, bool has_body);
  // There is more to send, or the end of it.
  void ResumeBody(ServerStream* stream);
  bool draining() const { return draining_; }
  const absl::Status& drain_reason() const { return drain_reason_; }
  // Answers that the client has not taken.
  Backlog& unread() { return unread_; }
  ConnectionHabits& habits() { return host_->habits; }
  OpenCalls::Share* open_calls() { return &open_calls_; }
  // A call begins; what its client says of its version counts for the whole connection.
  void CountCall(const RequestHead& head, bool unary);
  // A unary call is being carried out.
  void CountPiece() {
    if (pieces_) ++*pieces_;
  }
  void CountUnknownPieces() { pieces_.reset(); }
  RunningCalls::Period OnCallRuns() { return state_->running_calls.Begin(&running_calls_); }
  void OnCallRan(RunningCalls::Period begun) { state_->running_calls.End(&running_calls_, begun); }
  const std::shared_ptr<const PeerFacts>& peer() const { return host_->peer(); }

 private:
  struct Callbacks;  // nghttp2's C functions, which may call the private members

  void OpenStream(std::int32_t id);
  void CloseStream(ServerStream* stream);
  int OnFrame(const nghttp2_frame& frame);
  void OnLastFrame(ServerStream* stream);  // of its request
  // One that nghttp2 refuses.
  void OnBadFrame(const nghttp2_frame& frame, int error);
  // False once the client sent too many frames that bring no work.
  bool AdmitFrame(const nghttp2_frame_hd& header);
  bool OnFlood(Limit limit, bool closes, std::string_view reason);
  void OnFrameSent(const nghttp2_frame& frame);
  void SendBody(ServerStream* stream, const std::uint8_t* frame_header, std::size_t bytes);
  void CountWaitingFrames(std::size_t frames);
  void CountOpenHeaderBlock(std::size_t bytes);
  // Sends GOAWAY with a reason, then closes.
  void Terminate(std::uint32_t error_code, std::string_view reason);
  void FinalGoAway();
  bool CheckKeepalive(std::int64_t now_ns);

  ConnectionHost* const host_;
  FrontLoopState* const state_;
  SessionMemory::Slab memory_;  // of session_
  nghttp2_session* session_ = nullptr;
  std::vector<std::unique_ptr<ServerStream>> streams_;  // open ones; each knows its slot
  std::vector<std::unique_ptr<ServerStream>> spare_streams_;
  IdleResetFilter idle_resets_;
  std::vector<std::int32_t> complete_;  // streams whose requests ended in this read
  OutputBuffer* output_ = nullptr;      // during Produce

  std::optional<std::size_t> client_version_;  // see ClientVersions
  std::optional<std::size_t> pieces_ = 0;
  std::size_t running_calls_ = 0;  // our share of state_->running_calls
  OpenCalls::Share open_calls_;
  Backlog unread_;
  std::size_t counted_frames_ = 0;  // bytes, in unread_ and state_->client_bytes
  Backlog open_header_block_;       // nghttp2 holds an incomplete field; in state_->client_bytes
  FloodGuard flood_guard_;
  TokenBucket stream_resets_;
  bool settings_received_ = false;
  bool has_served_ = false;
  bool failed_ = false;  // close once the output is written
  bool floods_ = false;  // in this read
  bool draining_ = false;
  absl::Status drain_reason_;
  bool last_stream_named_ = false;  // by the final GOAWAY, sent or about to be
  std::int64_t drain_started_ns_ = 0;
  std::int64_t opened_ns_;
  std::int64_t last_input_ns_;
  std::int64_t last_stream_ns_;             // when the last stream closed
  std::int64_t header_block_since_ns_ = 0;  // 0: no header block is open
  std::int64_t ping_sent_ns_ = 0;           // 0: no keepalive ping is unanswered
};

}  // namespace stele::server
