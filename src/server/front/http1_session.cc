#include "src/server/front/http1_session.h"

#include <algorithm>
#include <limits>
#include <string>
#include <utility>

#include "absl/strings/str_cat.h"
#include "src/base/absl_view.h"
#include "src/server/front/http_reason.h"
#include "src/server/front/websocket_handshake.h"

namespace stele::server {
namespace {

// What a client may send behind a request that is being answered.
constexpr std::size_t kPipelinedBytesMax = 64 * 1024;
constexpr std::string_view kContinue = "HTTP/1.1 100 Continue\r\n\r\n";

}  // namespace

Http1Session::Http1Session(ConnectionHost* host, FrontLoopState* state)
    : host_(host),
      state_(state),
      request_since_ns_(state->loop.now_ns()),
      last_input_ns_(request_since_ns_) {}

Http1Session::~Http1Session() { Abandon(); }

bool Http1Session::Receive(std::string_view bytes) {
  last_input_ns_ = state_->loop.now_ns();
  unfinished_.OnMoved(bytes.size(), last_input_ns_);
  input_.append(bytes);
  Advance();
  CountPartial();
  return true;
}

bool Http1Session::WantsInput() const {
  if (closing_) return false;
  // An exchange must hear of its client's end.
  return !waiting_ || (exchange_ != nullptr && input_.size() < kPipelinedBytesMax);
}

bool Http1Session::OnInputEnd() {
  input_ended_ = true;
  // Whoever waits for a lock must not keep its place when it is gone, and one that has only closed
  // its own side looks the same.
  if (waiting_ && exchange_ != nullptr) return false;
  return waiting_ || !output_.empty();
}

bool Http1Session::Produce(OutputBuffer* output) {
  do {
    MoveOutput(output);
    if (waiting_ || closing_) break;
    Advance();
  } while (!output_.empty() && output->size() < kOutputHighWater);
  CountPartial();
  CountUnread();
  return !output_.empty() || !(closing_ || (input_ended_ && !waiting_));
}

void Http1Session::MoveOutput(OutputBuffer* output) {
  const std::size_t room = kOutputHighWater - std::min(kOutputHighWater, output->size());
  const std::size_t moved = std::min(room, output_.size());
  output_.MoveTo(moved, output);
  unread_.OnMoved(moved, state_->loop.now_ns());
  if (moved > 0 && !head_begun_) request_since_ns_ = state_->loop.now_ns();
  const std::size_t earlier = std::min(moved, output_before_);
  output_before_ -= earlier;
  if (exchange_ == nullptr) return;
  if (moved > earlier) exchange_->OnTaken(moved - earlier);
  if (!waiting_ && output_.empty()) EndExchange();
}

bool Http1Session::CheckTimeouts(std::int64_t now_ns, std::int64_t output_stalled_ns) {
  const FrontOptions& options = state_->options;
  const auto passed = [now_ns](std::int64_t since_ns, absl::Duration limit) {
    return absl::Nanoseconds(now_ns - since_ns) > limit;
  };
  if (input_.empty()) input_.shrink_to_fit();
  const bool patient = waiting_ && exchange_ != nullptr && exchange_->tolerates_stall();
  if (output_stalled_ns != 0 && !patient &&
      passed(output_stalled_ns, options.write_stall_timeout)) {
    options.hits->Note(Limit::kStalledAnswer);
    return false;
  }
  if (waiting_) {
    const bool owes_body =
        websocket_ != nullptr ? !websocket_->has_request() : exchange_ != nullptr && !body_.done();
    if (owes_body && !patient && passed(last_input_ns_, options.receive_stall_timeout)) {
      options.hits->Note(Limit::kStalledRequest);
      exchange_->Abort(absl::DeadlineExceededError("timed out waiting for the request"));
    }
    return true;
  }
  if (!output_.empty()) return true;  // a long answer; whether it is taken was looked at above
  const bool within = head_begun_ || first_request_ || !body_.done();
  if (!within || !passed(request_since_ns_, options.header_timeout)) return true;
  options.hits->Note(Limit::kHeaderTime);
  return false;
}

std::optional<Idleness> Http1Session::Idle() const {
  if (waiting_ || closing_ || !output_.empty()) return std::nullopt;
  return Idleness{!first_request_, request_since_ns_};
}

void Http1Session::Drain(const absl::Status& reason) {
  if (!waiting_) closing_ = true;
  request_.keep_alive = false;
  if (waiting_ && exchange_ != nullptr) exchange_->Drain(reason);
  host_->Wake();
}

void Http1Session::Abandon() {
  if (slot_ != nullptr) slot_->target = nullptr;
  slot_.reset();
  EndExchange();
  input_.clear();
  CountHead(0);
  CountPartial();
  output_.Clear();
  CountUnread();
}

void Http1Session::Advance() {
  while (!closing_ && !input_.empty()) {
    if (!body_.done()) {
      if (!TakeBody()) return;
      continue;
    }
    if (waiting_ || output_.size() >= kOutputHighWater) return;
    EndExchange();
    if (!head_begun_) {
      head_begun_ = true;
      request_since_ns_ = state_->loop.now_ns();
    }
    const Http1Parse parse =
        ParseHttp1Head(input_, state_->options.max_header_list_bytes, &request_);
    if (parse.outcome == Http1Parse::Outcome::kIncomplete) return;
    if (parse.outcome == Http1Parse::Outcome::kError) {
      if (parse.http_status == 431) state_->options.hits->Note(Limit::kHeaderBytes);
      request_ = Http1Head();
      request_.keep_alive = false;
      return Refuse(parse.http_status);
    }
    input_.erase(0, parse.bytes);
    CountHead(KeptHeaderBytes(parse.bytes));
    StartRequest();
  }
}

bool Http1Session::TakeBody() {
  const bool wanted = waiting_ && exchange_ != nullptr;
  if (waiting_ && !wanted) return false;
  const std::size_t taken = body_.Feed(input_, [&](std::string_view piece) {
    if (wanted) exchange_->OnBody(piece);
    return !closing_;
  });
  input_.erase(0, taken);
  if (wanted) {
    if (body_.failed()) exchange_->Abort(absl::InvalidArgumentError("malformed chunk"));
    if (waiting_ && body_.done()) exchange_->OnBodyEnd();
    CountPartial();
  } else if (body_.failed() || body_.delivered() > state_->options.max_http_body_bytes) {
    closing_ = true;
  }
  return true;
}

void Http1Session::StartRequest() {
  head_begun_ = false;
  first_request_ = false;
  body_.Begin(request_.content_length, request_.chunked);
  const FrontOptions& options = state_->options;
  HttpResponse answer;
  if (options.access.Answers(request_.head, host_->peer()->secure, &answer)) {
    if (request_.content_length > options.max_http_body_bytes) request_.keep_alive = false;
    return AppendResponse(std::move(answer));
  }
  const Route route = RouteRequest(request_.head, /*is_http2=*/false, options.service.get());
  if (route.destination == Destination::kHttpService) return OpenExchange();
  if (request_.content_length > options.max_http_body_bytes) {
    request_.keep_alive = false;
    return Refuse(413);
  }
  // Asked whether to send a body that nobody wants: answer at once, and the client may not send it.
  if (request_.expects_continue) request_.keep_alive = false;
  if (route.destination != Destination::kHttpRoutes) return Refuse(route.http_status);
  AskRoutes();
}

void Http1Session::AskRoutes() {
  HttpRequest request;
  request.method = request_.head.method;
  const std::string& target = request_.head.path;
  const std::size_t question = target.find('?');
  request.path = target.substr(0, question);
  if (question != std::string::npos) request.query = target.substr(question + 1);
  waiting_ = true;
  slot_ = std::make_shared<HttpResponseSlot>();
  slot_->target = this;
  state_->routes.Handle(request, MakeHttpRespond(state_->loop.mailbox(), slot_));
}

void Http1Session::OpenExchange() {
  HttpResponse refusal;
  exchange_ = AsksForWebSocket(request_.head)
                  ? OpenWebSocket(&refusal)
                  : state_->options.service->Open(request_.head, host_->peer(), &state_->loop, this,
                                                  &refusal);
  if (exchange_ == nullptr) {
    const bool small = request_.content_length <= state_->options.max_http_body_bytes;
    if (!small || request_.expects_continue) request_.keep_alive = false;
    return AppendResponse(std::move(refusal));
  }
  waiting_ = true;
  host_->habits.NoteCall(request_.head.path, exchange_->tolerates_stall());
  if (request_.expects_continue && !body_.done()) {
    output_.PushText(std::string(kContinue));
    host_->Wake();
  }
  output_before_ = output_.size();
  exchange_->Begin();
  if (waiting_ && body_.done()) exchange_->OnBodyEnd();
}

std::shared_ptr<HttpExchange> Http1Session::OpenWebSocket(HttpResponse* refusal) {
  const FrontOptions& options = state_->options;
  std::optional<WebSocketHandshake> handshake =
      AcceptWebSocket(request_, options.access, host_->peer()->secure, refusal);
  if (!handshake) return nullptr;
  auto websocket =
      std::make_shared<WebSocketExchange>(this, state_, std::move(handshake->response));
  if (!websocket->Open(handshake->request, host_->peer(), refusal)) return nullptr;
  // The frames are a request body without an end, and a response without chunks.
  body_.Begin(std::numeric_limits<std::uint64_t>::max(), /*chunked=*/false);
  request_.chunks_answers = false;
  websocket_ = websocket.get();
  return websocket;
}

void Http1Session::EndExchange() {
  if (exchange_ == nullptr) return;
  websocket_ = nullptr;
  const std::shared_ptr<HttpExchange> ended = std::exchange(exchange_, nullptr);
  CountPartial();
  ended->OnGone();
}

void Http1Session::CountPartial() {
  const std::size_t now = input_.size() + (exchange_ == nullptr ? 0 : exchange_->buffered_bytes());
  if (now == counted_partial_) return;
  unfinished_.Resize(counted_partial_, now, state_->loop.now_ns());
  state_->AddPartialBytes(now - counted_partial_);
  const bool has_grown = now > std::exchange(counted_partial_, now);
  if (exchange_ != nullptr && has_grown && now > kSparedPartialBytes &&
      state_->has_too_many_partial_bytes()) {
    state_->options.hits->Note(Limit::kUnfinishedBytes);
    exchange_->Abort(absl::ResourceExhaustedError("too many bytes of incomplete requests"));
  }
}

void Http1Session::CountUnread() {
  const std::size_t now = output_.size();
  unread_.Resize(counted_unread_, now, state_->loop.now_ns());
  state_->AddClientBytes(now - counted_unread_);
  counted_unread_ = now;
}

void Http1Session::CountHead(std::size_t bytes) {
  state_->AddClientBytes(bytes - std::exchange(counted_head_, bytes));
}

void Http1Session::Refuse(int status) {
  HttpResponse response;
  response.status = status;
  response.body = absl::StrCat(ToAbsl(HttpReason(status)), "\n");
  AppendResponse(std::move(response));
}

void Http1Session::OnHttpResponse(HttpResponse response) {
  slot_.reset();
  AppendResponse(std::move(response));
}

std::size_t Http1Session::BeginPieces(HttpResponse head) {
  const std::size_t before = output_.size();
  if (!request_.chunks_answers) request_.keep_alive = false;
  AppendHead(head, request_.chunks_answers ? "Transfer-Encoding: chunked\r\n" : "");
  host_->Wake();
  return output_.size() - before;
}

std::size_t Http1Session::SendPiece(std::string piece) {
  if (request_.chunks_answers) {
    piece = absl::StrCat(absl::Hex(piece.size()), "\r\n", piece, "\r\n");
  }
  const std::size_t bytes = piece.size();
  output_.PushText(std::move(piece));
  host_->Wake();
  return bytes;
}

void Http1Session::EndPieces() {
  if (request_.chunks_answers) output_.PushText("0\r\n\r\n");
  OnAnswered();
}

void Http1Session::AppendResponse(HttpResponse response) {
  if (response.hangs_up) {
    request_.keep_alive = false;
    return OnAnswered();
  }
  AppendHead(response, absl::StrCat("Content-Length: ", response.body.size(), "\r\n"));
  if (request_.head.method != "HEAD" && !response.body.empty()) {
    output_.PushText(std::move(response.body));
  }
  OnAnswered();
}

void Http1Session::AppendHead(const HttpResponse& response, std::string_view framing) {
  // A body that goes on after its answer is not waited for.
  if (exchange_ != nullptr && !body_.done() && !framing.starts_with("Transfer")) {
    request_.keep_alive = false;
  }
  std::string head =
      absl::StrCat("HTTP/1.1 ", response.status, " ", ToAbsl(HttpReason(response.status)), "\r\n");
  absl::StrAppend(&head, "Content-Type: ", response.content_type, "\r\n", ToAbsl(framing));
  const auto append = [&head](const auto& fields) {
    for (const auto& [name, value] : fields) absl::StrAppend(&head, name, ": ", value, "\r\n");
  };
  append(response.headers);
  append(state_->options.access.CorsFields(request_.head));
  if (!request_.keep_alive) absl::StrAppend(&head, "Connection: close\r\n");
  head.append("\r\n");
  output_.PushText(std::move(head));
}

void Http1Session::OnAnswered() {
  waiting_ = false;
  if (exchange_ != nullptr && !body_.done()) request_.keep_alive = false;
  if (!request_.keep_alive) closing_ = true;
  request_since_ns_ = state_->loop.now_ns();
  host_->Wake();
}

}  // namespace stele::server
