// The server side of one HTTP/1.1 connection, with keep-alive and pipelining: short answers of
// HttpRoutes, and exchanges of the HttpService with bodies both ways. Requests are answered one
// after another; while one waits for its answer, no other is looked at.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "src/server/front/backlog.h"
#include "src/server/front/connection_protocol.h"
#include "src/server/front/front_loop_state.h"
#include "src/server/front/http1_body.h"
#include "src/server/front/http1_parser.h"
#include "src/server/front/http_response_slot.h"
#include "src/server/front/http_service.h"
#include "src/server/front/stream_output.h"
#include "src/server/front/websocket_exchange.h"

namespace stele::server {

class Http1Session final : public ConnectionProtocol, public HttpResponder {
 public:
  Http1Session(ConnectionHost* host, FrontLoopState* state);
  ~Http1Session() override;

  bool Receive(std::string_view bytes) override;
  bool WantsInput() const override;
  bool HasOversizeRequest() const override {
    return unfinished_.bytes() > state_->options.max_receive_message_bytes;
  }
  bool OnInputEnd() override;
  bool Produce(OutputBuffer* output) override;
  bool CheckTimeouts(std::int64_t now_ns, std::int64_t output_stalled_ns) override;
  std::optional<Idleness> Idle() const override;
  std::size_t UnfinishedBytes(std::int64_t now_ns, absl::Duration patience) const override {
    return unfinished_.StalledBytes(now_ns, patience) + counted_head_;
  }
  std::size_t UnreadBytes(std::int64_t now_ns, absl::Duration patience) const override {
    return unread_.StalledBytes(now_ns, patience);
  }
  std::size_t ConvertingBytes() const override {
    return exchange_ == nullptr ? 0 : exchange_->converting_bytes();
  }
  bool TakeFlooding() override { return websocket_ != nullptr && websocket_->TakeFlooding(); }
  void Drain(const absl::Status& reason) override;
  void Abandon() override;

  void OnHttpResponse(HttpResponse response) override;
  std::size_t BeginPieces(HttpResponse head) override;
  std::size_t SendPiece(std::string piece) override;
  void EndPieces() override;

 private:
  // Handles what input_ holds, as far as it goes.
  void Advance();
  // False: it has to wait.
  bool TakeBody();
  void StartRequest();
  void AskRoutes();
  void OpenExchange();
  // Null: the upgrade is refused with *refusal.
  std::shared_ptr<HttpExchange> OpenWebSocket(HttpResponse* refusal);
  void EndExchange();
  void CountPartial();
  void CountUnread();
  void CountHead(std::size_t bytes);
  void Refuse(int status);
  void AppendResponse(HttpResponse response);
  // `framing`: the fields that tell where the body ends.
  void AppendHead(const HttpResponse& response, std::string_view framing);
  void OnAnswered();
  void MoveOutput(OutputBuffer* output);

  ConnectionHost* const host_;
  FrontLoopState* const state_;
  std::string input_;
  StreamOutput output_;
  Http1Head request_;
  Http1Body body_;
  bool waiting_ = false;  // for the answer to request_
  bool closing_ = false;  // after output_
  bool input_ended_ = false;
  std::shared_ptr<HttpResponseSlot> slot_;
  std::shared_ptr<HttpExchange> exchange_;
  WebSocketExchange* websocket_ = nullptr;  // exchange_, after an upgrade
  std::size_t output_before_ = 0;           // of output_, what is not the exchange's
  std::size_t counted_partial_ = 0;         // our share of state_->partial_request_bytes
  std::size_t counted_unread_ = 0;          // our share of state_->client_bytes
  std::size_t counted_head_ = 0;            // the same, for request_
  Backlog unread_;                          // answers that the client has not taken
  Backlog unfinished_;                      // of the request
  std::int64_t request_since_ns_;           // when the current head began or an answer last moved
  std::int64_t last_input_ns_;
  bool head_begun_ = false;
  bool first_request_ = true;
};

}  // namespace stele::server
