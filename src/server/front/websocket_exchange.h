// Carries one call of the HttpService over WebSocket. The client's messages form the request body,
// and each piece of the response is a text message. Belongs to the loop's thread.
#pragma once

#include <cstddef>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "src/server/front/flood_guard.h"
#include "src/server/front/front_loop_state.h"
#include "src/server/front/http_service.h"

struct wslay_event_context;

namespace stele::server {

class WebSocketExchange final : public HttpExchange, public HttpResponder {
 public:
  // `transport` must send pieces unchanged. The first is `handshake`.
  WebSocketExchange(HttpResponder* transport, FrontLoopState* state, std::string handshake);

  // Returns false if the service refuses the request. Nothing else may be called then.
  bool Open(const RequestHead& request, const std::shared_ptr<const PeerFacts>& peer,
            HttpResponse* refusal);
  // Whether the call takes a single message, and has received it.
  bool has_request() const { return has_request_; }
  // As ConnectionProtocol's.
  bool TakeFlooding() { return std::exchange(is_flooded_, false); }

  void Begin() override;
  void OnBody(std::string_view bytes) override;
  void OnBodyEnd() override {}
  void OnTaken(std::size_t bytes) override;
  void OnGone() override { call_->OnGone(); }
  void Abort(const absl::Status& status) override { call_->Abort(status); }
  void Drain(const absl::Status& reason) override { call_->Drain(reason); }
  std::size_t buffered_bytes() const override { return call_->buffered_bytes(); }
  std::size_t converting_bytes() const override { return call_->converting_bytes(); }
  bool tolerates_stall() const override { return call_->tolerates_stall(); }

  void OnHttpResponse(HttpResponse response) override;
  std::size_t BeginPieces(HttpResponse /*head*/) override { return 0; }
  std::size_t SendPiece(std::string piece) override;
  void EndPieces() override;
  void OnUnavailable() override { is_going_away_ = true; }

 private:
  struct Callbacks;

  // Gives the queued frames to the transport, and returns their size.
  std::size_t Flush();

  HttpResponder* const transport_;
  FrontLoopState* const state_;
  std::unique_ptr<wslay_event_context, void (*)(wslay_event_context*)> frames_;
  std::shared_ptr<HttpExchange> call_;
  TokenBucket control_frames_;
  std::string_view input_;  // what OnBody has yet to decode
  std::string payload_;     // what it has decoded
  std::string output_;
  std::size_t own_bytes_ = 0;  // of the handshake and of pongs, which the call does not count
  bool takes_one_message_ = false;
  bool has_request_ = false;
  bool is_in_data_frame_ = false;
  bool is_flooded_ = false;
  bool is_going_away_ = false;
  bool is_closed_ = false;
};

}  // namespace stele::server
