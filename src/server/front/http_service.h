// HTTP requests with bodies, and answers that may come in pieces: the JSON gateway as the front
// sees it, and the front as the gateway sees it.
//
// Everything here belongs to the thread of the connection's loop.
#pragma once

#include <cstddef>
#include <memory>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "src/server/front/event_loop.h"
#include "src/server/front/http_response_slot.h"
#include "src/server/front/http_routes.h"
#include "src/server/front/peer_facts.h"
#include "src/server/front/request_head.h"

namespace stele::server {

// The transport of one request. The answer is either OnHttpResponse (HttpResponseTarget), or
// BeginPieces, any number of SendPiece, EndPieces.
class HttpResponder : public HttpResponseTarget {
 public:
  // The head of a response whose length is not known; its body is not looked at. Returns the bytes
  // that HttpExchange::OnTaken will count for it.
  virtual std::size_t BeginPieces(HttpResponse head) = 0;
  // Sends `piece` as one chunk. Returns the bytes that OnTaken will count for it.
  virtual std::size_t SendPiece(std::string piece) = 0;
  virtual void EndPieces() = 0;
  // The response is about to end because this member cannot serve it, and the client may retry.
  virtual void OnUnavailable() {}
};

// One request. The transport destroys it when its answer has been taken, or after OnGone.
class HttpExchange {
 public:
  virtual ~HttpExchange() = default;
  // Before all others but Drain and OnGone; the responder may be called from here on.
  virtual void Begin() = 0;
  virtual void OnBody(std::string_view bytes) = 0;
  virtual void OnBodyEnd() = 0;
  // So many bytes of the pieces went to the client's window, in order.
  virtual void OnTaken(std::size_t bytes) = 0;
  // The client is gone: the responder must not be called any more. Also called when all is done.
  virtual void OnGone() = 0;
  // The transport gives the request up; the client may still hear why. Nothing once answered.
  virtual void Abort(const absl::Status& status) = 0;
  // The server is going away: what may take long ends now.
  virtual void Drain(const absl::Status& reason) = 0;
  // Bytes of the request that wait here for the rest of it.
  virtual std::size_t buffered_bytes() const = 0;
  // Bytes of the response that are not yet in the form in which they are sent.
  virtual std::size_t converting_bytes() const = 0;
  // Both sides may pause for ever.
  virtual bool tolerates_stall() const = 0;
};

class HttpService {
 public:
  virtual ~HttpService() = default;
  // Whether requests for this path (with the query) are for this service. Any thread.
  virtual bool Serves(std::string_view path) const = 0;
  // A request whose head has arrived. Null: it is refused with *refusal, and its body is thrown
  // away. `responder` lives until OnGone.
  virtual std::shared_ptr<HttpExchange> Open(const RequestHead& head,
                                             const std::shared_ptr<const PeerFacts>& peer,
                                             EventLoop* loop, HttpResponder* responder,
                                             HttpResponse* refusal) = 0;
};

}  // namespace stele::server
