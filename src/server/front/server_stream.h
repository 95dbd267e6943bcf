// One HTTP/2 request and its response on the loop's thread: a gRPC call, an exchange of the
// HttpService, a plain HTTP answer, or a refusal. Http2Session turns frames into the calls below;
// the stream never sees a frame.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "src/server/front/backlog.h"
#include "src/server/front/call_output.h"
#include "src/server/front/front_loop_state.h"
#include "src/server/front/grpc_call.h"
#include "src/server/front/grpc_framing.h"
#include "src/server/front/http_service.h"
#include "src/server/front/open_calls.h"
#include "src/server/front/request_head.h"
#include "src/server/front/running_calls.h"
#include "src/server/front/stream_output.h"
#include "src/server/rpc/call.h"

namespace stele::server {

class Http2Session;

class ServerStream final : public HttpResponder, public CallOutput, public OpenCalls::Call {
 public:
  ServerStream(Http2Session* session, FrontLoopState* state) : session_(session), state_(state) {}
  ~ServerStream() override;

  // Streams are reused: Open and Close bracket one request.
  void Open(std::int32_t id);
  // The stream is gone, for whatever reason.
  void Close();

  // Request, in the order of the wire.
  void OnHeader(std::string_view name, std::string_view value);
  // Before OnHeadersEnd; a list that was too large is judged there.
  bool HasWellFormedHead() const;
  void OnHeadersEnd();
  void OnBody(std::string_view bytes);
  void OnRequestEnd();

  // Answers from GrpcCall.
  void SendMessages(OutputParts* parts, std::uint64_t messages) override;
  void FinishCall(const absl::Status& status) override;
  void StepAside() override;
  // Answers of HttpRoutes and exchanges.
  void OnHttpResponse(HttpResponse response) override;
  std::size_t BeginPieces(HttpResponse head) override;
  std::size_t SendPiece(std::string piece) override;
  void EndPieces() override;

  // Ends a call that the transport gives up: the handler hears OnCancel, the client `status`.
  void AbortCall(const absl::Status& status);
  void OnCrowdedOut() override;
  // The server is going away: streams end now, unary calls may finish.
  void Drain(const absl::Status& reason);

  // Response body for the framing layer.
  std::size_t body_ready() const { return output_.size(); }
  // What may share a frame.
  std::size_t frame_ready() { return parts_messages_ ? output_.message_left() : output_.size(); }
  bool body_complete() const { return response_ended_; }
  bool has_trailers() const { return is_grpc_; }
  // The framing layer will take `bytes` with its next TakeBody, whatever happens until then.
  void ReserveBody(std::size_t bytes) { reserved_ = bytes; }
  void TakeBody(std::size_t bytes, OutputBuffer* output);
  // REQUIRES: body_complete().
  void SubmitTrailers();
  // The framing layer found nothing to send and waits for Http2Session::ResumeBody.
  void OnBodyDeferred() { body_deferred_ = true; }

  std::int32_t id() const { return id_; }
  // Place in the session's list of open streams.
  std::size_t slot = 0;
  bool request_ended() const { return request_ended_; }
  bool response_ended() const { return response_ended_; }

  // What there is of a request that is not complete.
  const Backlog& unfinished() const { return unfinished_; }

  // Of a JSON response, as HttpExchange::converting_bytes.
  std::size_t converting_bytes() const {
    return exchange_ == nullptr ? 0 : exchange_->converting_bytes();
  }

  // What is kept of unusually large headers, and for a request that was answered early.
  std::size_t header_bytes() const { return counted_headers_; }

  // A bidirectional stream: its handler bounds what it queues, so a slow reader may be slow.
  bool tolerates_stall() const;
  // One that has been answered something.
  bool is_served_stream() const { return headers_sent_ && tolerates_stall(); }
  // The time limit this stream broke, which is counted then; OK if none did.
  absl::Status CheckStall(std::int64_t now_ns) const;

 private:
  // Counts a call or an exchange that has just started, or fails it for want of room.
  void Admit();
  void RefuseForLoad();
  void StartCall();
  absl::Status FindMethod();
  void StartHttp();
  void StartExchange();
  void RefuseHttp(int status, std::string_view text);
  bool OnMessage(std::string_view message, std::string* buffer);
  void CountHeaders();
  void CountPartial();
  void CountUnread();
  // A call that never reached a handler, or whose request is broken.
  void FailCall(const absl::Status& status);
  void EndResponse(const absl::Status& status);
  void ResumeBody();
  void CancelHandler();
  // The call has come to its end, once.
  void CountEnd(absl::StatusCode code);

  Http2Session* const session_;
  FrontLoopState* const state_;

  std::int32_t id_ = 0;
  RequestHead head_;
  bool is_grpc_ = false;
  // Some clients take a frame for a message, as etcd never puts two into one (eetcd, of EMQX and
  // RabbitMQ). Those of the gRPC project say who they are, and are spared the frames.
  bool parts_messages_ = false;
  const Method* method_ = nullptr;  // null unless a call is running or ran
  std::shared_ptr<GrpcCall> call_;
  std::unique_ptr<CallHandler> handler_;
  std::shared_ptr<HttpResponseSlot> http_slot_;
  std::shared_ptr<HttpExchange> exchange_;
  EventLoop::TimerId deadline_timer_;

  MethodMeter* meter_ = nullptr;                    // of method_
  std::optional<RunningCalls::Period> runs_since_;  // if it counts as running
  std::int64_t started_ns_ = 0;

  GrpcMessageReader reader_;
  std::size_t counted_headers_ = 0;  // our share of state_->client_bytes
  std::size_t counted_partial_ = 0;  // our share of state_->partial_request_bytes
  Backlog unfinished_;
  std::string request_;  // of a unary call, once has_request_
  bool has_request_ = false;
  bool request_ended_ = false;
  std::int64_t last_input_ns_ = 0;

  StreamOutput output_;
  std::size_t reserved_ = 0;        // <= output_.size()
  std::size_t counted_unread_ = 0;  // our share of the session's unread bytes
  std::size_t counted_taken_ = 0;   // our share of state_->client_bytes
  bool headers_sent_ = false;
  bool body_deferred_ = false;
  bool response_ended_ = false;  // no more output will be added
  absl::Status status_;          // of the trailers
  std::int64_t last_output_ns_ = 0;
};

}  // namespace stele::server
