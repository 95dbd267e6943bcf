// One call that came as JSON: the request's body becomes messages, the handler answers a GrpcCall
// as ever, and what it writes becomes JSON. Belongs to the loop's thread.
#pragma once

#include <cstddef>
#include <deque>
#include <memory>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/cord.h"
#include "absl/time/time.h"
#include "src/server/front/call_output.h"
#include "src/server/front/event_loop.h"
#include "src/server/front/grpc_call.h"
#include "src/server/front/grpc_framing.h"
#include "src/server/front/http_service.h"
#include "src/server/gateway/json_splitter.h"
#include "src/server/gateway/ordered_conversion.h"
#include "src/server/rpc/answer_memory.h"
#include "src/server/rpc/call.h"

namespace stele::server {

class JsonCall final : public HttpExchange, public CallOutput {
 public:
  struct Settings {
    const Method* method = nullptr;
    std::size_t max_message_bytes = 0;
    const OrderedConversion::Background* background = nullptr;
    OrderedConversion::Convert to_message;
    OrderedConversion::Convert to_json;
    // The client takes another endpoint only when its connection fails.
    bool ignores_refusals = false;
    AnswerMemory* memory = nullptr;  // counts a response during its conversion; may be null
  };

  // `fields`: what the handler sees as metadata, as RequestHead stores them.
  JsonCall(Settings settings, EventLoop* loop, HttpResponder* responder, std::string fields,
           absl::Duration timeout, std::shared_ptr<const PeerFacts> peer);
  ~JsonCall() override;
  JsonCall(const JsonCall&) = delete;
  JsonCall& operator=(const JsonCall&) = delete;

  void Begin() override;
  void OnBody(std::string_view bytes) override;
  void OnBodyEnd() override;
  void OnTaken(std::size_t bytes) override;
  void OnGone() override;
  void Abort(const absl::Status& status) override;
  void Drain(const absl::Status& reason) override;
  std::size_t buffered_bytes() const override;
  std::size_t converting_bytes() const override { return outbound_->waiting_bytes(); }
  bool tolerates_stall() const override { return is_bidi() && !over_; }

  void SendMessages(OutputParts* parts, std::uint64_t messages) override;
  void FinishCall(const absl::Status& status) override;

 private:
  // A piece on its way to the client, and the bytes of GrpcCall::queued_bytes that it stands for.
  struct PieceInFlight {
    std::size_t wire_bytes;
    std::size_t queued_bytes;
  };

  bool is_unary() const { return settings_.method->kind == MethodKind::kUnary; }
  bool is_bidi() const { return settings_.method->kind == MethodKind::kBidiStream; }
  void OnRequest(absl::StatusOr<std::string> message);
  void OnAnswer(absl::StatusOr<std::string> json, std::size_t message_bytes);
  void EndAnswer(const absl::Status& status);
  void Stop();

  const Settings settings_;
  EventLoop* const loop_;
  HttpResponder* const responder_;
  std::shared_ptr<GrpcCall> call_;
  std::unique_ptr<CallHandler> handler_;  // of a bidirectional stream
  EventLoop::TimerId deadline_timer_;

  absl::Cord body_;        // of the others' requests
  JsonSplitter splitter_;  // of a bidirectional stream's
  std::shared_ptr<OrderedConversion> inbound_;

  GrpcMessageReader reader_;
  std::shared_ptr<OrderedConversion> outbound_;
  std::string reply_;                          // of a unary call
  std::shared_ptr<const void> counted_reply_;  // its count in Settings::memory
  std::deque<PieceInFlight> in_flight_;
  bool begun_ = false;  // the answer's pieces
  bool over_ = false;   // nothing more will be answered
};

}  // namespace stele::server
