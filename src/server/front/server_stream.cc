#include "src/server/front/server_stream.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "src/base/absl_view.h"
#include "src/base/monotonic_time.h"
#include "src/server/front/grpc_headers.h"
#include "src/server/front/http2_session.h"
#include "src/server/front/http_reason.h"

namespace stele::server {

ServerStream::~ServerStream() {
  if (id_ != 0) Close();
}

void ServerStream::Open(std::int32_t id) {
  id_ = id;
  last_input_ns_ = state_->loop.now_ns();
  last_output_ns_ = last_input_ns_;
}

void ServerStream::Close() {
  state_->open_calls.Close(this);
  state_->loop.CancelTimer(&deadline_timer_);
  CountEnd(absl::StatusCode::kCancelled);
  CancelHandler();
  if (call_ != nullptr) call_->Detach();
  call_.reset();
  handler_.reset();
  if (http_slot_ != nullptr) http_slot_->target = nullptr;
  http_slot_.reset();
  if (exchange_ != nullptr) exchange_->OnGone();
  exchange_.reset();
  reader_.Reset(0);
  std::string().swap(request_);  // an assignment would keep the buffer
  CountPartial();
  head_.Clear();
  CountHeaders();
  output_.Clear();
  CountUnread();
  reserved_ = 0;
  status_ = absl::OkStatus();
  method_ = nullptr;
  is_grpc_ = has_request_ = request_ended_ = headers_sent_ = response_ended_ = false;
  body_deferred_ = parts_messages_ = false;
  id_ = 0;
}

void ServerStream::OnHeader(std::string_view name, std::string_view value) {
  if (head_.list_bytes > state_->options.max_header_list_bytes) return;
  head_.Add(name, value);
  CountHeaders();
}

bool ServerStream::HasWellFormedHead() const {
  return head_.list_bytes > state_->options.max_header_list_bytes || head_.IsWellFormed();
}

void ServerStream::OnHeadersEnd() {
  if (head_.list_bytes > state_->options.max_header_list_bytes) {
    state_->options.hits->Note(Limit::kHeaderBytes);
    return RefuseHttp(431, "request header list too large\n");
  }
  const FrontOptions& options = state_->options;
  const Route route = RouteRequest(head_, /*is_http2=*/true, options.service.get());
  if (route.destination == Destination::kGrpc) return StartCall();
  HttpResponse answer;
  if (options.access.Answers(head_, session_->peer()->secure, &answer)) {
    return OnHttpResponse(std::move(answer));
  }
  switch (route.destination) {
    case Destination::kHttpService:
      return StartExchange();
    case Destination::kGrpc:
    case Destination::kHttpRoutes:
      return StartHttp();
    case Destination::kRefuse:
      return RefuseHttp(route.http_status, "");
  }
}

void ServerStream::OnBody(std::string_view bytes) {
  last_input_ns_ = state_->loop.now_ns();
  unfinished_.OnMoved(bytes.size(), last_input_ns_);
  if (response_ended_) return;
  state_->open_calls.OnPartOfRequest(this);
  if (exchange_ != nullptr) {
    // Where its messages end is not known here.
    if (exchange_->tolerates_stall()) state_->open_calls.EndSilence(this);
    session_->CountUnknownPieces();
    exchange_->OnBody(bytes);
  } else if (is_grpc_ && method_ != nullptr) {
    state_->meters.received_bytes.Add(bytes.size());
    const absl::Status status =
        reader_.Feed(bytes, [this](std::string_view message, std::string* buffer) {
          session_->CountPiece();
          return OnMessage(message, buffer);
        });
    if (!status.ok()) {
      if (absl::IsResourceExhausted(status)) state_->options.hits->Note(Limit::kMessageBytes);
      return AbortCall(status);
    }
  }
  CountPartial();
  if (counted_partial_ > kSparedPartialBytes && state_->has_too_many_partial_bytes()) {
    state_->options.hits->Note(Limit::kUnfinishedBytes);
    AbortCall(absl::ResourceExhaustedError("too many bytes of incomplete requests"));
  }
}

void ServerStream::CountHeaders() {
  const std::size_t bytes = KeptHeaderBytes(head_.list_bytes);
  if (bytes == counted_headers_) return;
  state_->AddClientBytes(bytes - counted_headers_);
  counted_headers_ = bytes;
}

void ServerStream::CountPartial() {
  // A message may be complete long before its request is.
  const std::size_t now = exchange_ == nullptr ? reader_.buffered_bytes() + request_.size()
                                               : exchange_->buffered_bytes();
  if (now == counted_partial_) return;
  unfinished_.Resize(counted_partial_, now, state_->loop.now_ns());
  state_->AddPartialBytes(now - counted_partial_);
  counted_partial_ = now;
}

// Thousands of watches share their events: in the sum only what each takes by itself counts.
void ServerStream::CountUnread() {
  const std::size_t now = output_.empty() ? 0 : output_.size() + kUnreadStreamBytes;
  if (now == counted_unread_) return;
  session_->unread().Resize(counted_unread_, now, state_->loop.now_ns());
  const bool shares = method_ != nullptr && method_->kind == MethodKind::kBidiStream;
  const std::size_t taken = shares && now != 0 ? output_.own_bytes() : now;
  state_->AddClientBytes(taken - counted_taken_);
  counted_taken_ = taken;
  counted_unread_ = now;
}

bool ServerStream::OnMessage(std::string_view message, std::string* buffer) {
  meter_->received.Add();
  if (method_->kind == MethodKind::kBidiStream) {
    state_->open_calls.EndSilence(this);
    handler_->OnMessage(message);
    return !response_ended_;
  }
  if (has_request_) {
    AbortCall(absl::InternalError("more than one request message in a unary call"));
    return false;
  }
  has_request_ = true;
  if (buffer != nullptr) {
    request_ = std::move(*buffer);
  } else {
    request_.assign(message);
  }
  return true;
}

void ServerStream::OnRequestEnd() {
  request_ended_ = true;
  if (exchange_ != nullptr && !response_ended_) {
    exchange_->OnBodyEnd();
    return CountPartial();
  }
  if (!is_grpc_ || response_ended_ || method_ == nullptr) return;
  if (reader_.partial()) {
    return AbortCall(absl::InternalError("the request ends within a message"));
  }
  if (method_->kind == MethodKind::kBidiStream) return handler_->OnHalfClose();
  if (!has_request_) {
    return AbortCall(absl::InternalError("a unary call without a request message"));
  }
  // A timer of a nanosecond would come after the answer; a client that does not wait is not served.
  if (deadline_timer_ != EventLoop::TimerId() && MonotonicNow() >= call_->deadline()) {
    return AbortCall(CallOverError());
  }
  const std::string request = std::exchange(request_, std::string());
  CountPartial();
  if (method_->kind == MethodKind::kUnary) runs_since_ = session_->OnCallRuns();
  method_->on_request(call_, request);
}

void ServerStream::StartCall() {
  is_grpc_ = true;
  absl::Duration timeout = absl::InfiniteDuration();
  if (!head_.grpc_timeout.empty()) {
    const std::optional<absl::Duration> parsed = ParseGrpcTimeout(head_.grpc_timeout);
    if (!parsed.has_value()) {
      return FailCall(absl::InternalError(
          absl::StrCat("malformed grpc-timeout: \"", head_.grpc_timeout, "\"")));
    }
    timeout = *parsed;
  }
  const bool sends_gzip = head_.grpc_encoding == "gzip";
  if (!head_.grpc_encoding.empty() && head_.grpc_encoding != "identity" && !sends_gzip) {
    return FailCall(absl::UnimplementedError(absl::StrCat(
        "grpc: Decompressor is not installed for grpc-encoding \"", head_.grpc_encoding, "\"")));
  }
  if (absl::Status status = FindMethod(); !status.ok()) return FailCall(status);

  const bool unary = method_->kind == MethodKind::kUnary;
  if (session_->draining() && !unary) {
    method_ = nullptr;
    return FailCall(session_->drain_reason());
  }
  meter_ = &state_->meters.methods[method_->number];
  meter_->started.Add();
  session_->CountCall(head_, unary);
  started_ns_ = state_->loop.now_ns();
  reader_.Reset(state_->options.max_receive_message_bytes, sends_gzip);
  parts_messages_ = !unary && FindField(head_.fields, "user-agent").value_or("").find("grpc-") ==
                                  std::string::npos;
  const bool has_deadline = timeout != absl::InfiniteDuration();
  call_ = std::make_shared<GrpcCall>(
      state_->loop.mailbox(), this, std::move(head_.fields),
      has_deadline ? MonotonicNow() + timeout : absl::InfiniteFuture(), session_->peer());
  if (has_deadline) {
    deadline_timer_ = state_->loop.SetTimer(timeout, [this] {
      deadline_timer_ = EventLoop::TimerId();
      AbortCall(CallOverError());
    });
  }
  if (method_->kind == MethodKind::kBidiStream) handler_ = method_->on_stream(call_);
  Admit();
}

void ServerStream::Admit() {
  if (response_ended_) return;
  OpenCalls::Share* const share = session_->open_calls();
  const bool is_request = !tolerates_stall();
  session_->habits().NoteCall(head_.path, !is_request);
  if (state_->open_calls.HasRoom(*share, is_request)) {
    return state_->open_calls.Open(this, share, is_request);
  }
  state_->options.hits->Note(Limit::kOpenCalls);
  RefuseForLoad();
}

void ServerStream::OnCrowdedOut() {
  if (response_ended_) return;
  state_->options.hits->Note(Limit::kSilentCalls);
  RefuseForLoad();
}

void ServerStream::RefuseForLoad() {
  // etcd's client gives its watches up for good at RESOURCE_EXHAUSTED.
  AbortCall(tolerates_stall() ? absl::UnavailableError("stele: too many streams on this member")
                              : absl::ResourceExhaustedError("etcdserver: too many requests"));
}

absl::Status ServerStream::FindMethod() {
  method_ = state_->methods.Find(head_.path);
  if (method_ != nullptr) return absl::OkStatus();
  const std::string_view path = head_.path;
  const std::size_t slash = path.rfind('/');
  if (!path.starts_with('/') || slash == 0) {
    return absl::UnimplementedError(absl::StrCat("malformed method name: \"", head_.path, "\""));
  }
  const std::string service(path.substr(1, slash - 1));
  if (!state_->methods.HasService(service)) {
    return absl::UnimplementedError(absl::StrCat("unknown service ", service));
  }
  return absl::UnimplementedError(
      absl::StrCat("unknown method ", ToAbsl(path.substr(slash + 1)), " for service ", service));
}

void ServerStream::StartHttp() {
  HttpRequest request;
  request.method = head_.method;
  const std::size_t question = head_.path.find('?');
  request.path = head_.path.substr(0, question);
  if (question != std::string::npos) request.query = head_.path.substr(question + 1);
  http_slot_ = std::make_shared<HttpResponseSlot>();
  http_slot_->target = this;
  state_->routes.Handle(request, MakeHttpRespond(state_->loop.mailbox(), http_slot_));
}

void ServerStream::StartExchange() {
  HttpResponse refusal;
  exchange_ = state_->options.service->Open(head_, session_->peer(), &state_->loop, this, &refusal);
  if (exchange_ == nullptr) return OnHttpResponse(std::move(refusal));
  if (session_->draining()) exchange_->Drain(session_->drain_reason());
  if (!response_ended_) exchange_->Begin();
  Admit();
}

void ServerStream::RefuseHttp(int status, std::string_view text) {
  HttpResponse response;
  response.status = status;
  response.body = std::string(text);
  if (IsGrpcContentType(head_.content_type)) {
    // A gRPC client looks here before it makes something up from the HTTP status.
    response.content_type = "application/grpc";
    response.headers.emplace_back("grpc-status", status == 431 ? "8" : "13");
    response.headers.emplace_back("grpc-message", HttpReason(status));
    response.body.clear();
  }
  if (status == 405) response.headers.emplace_back("allow", "POST");  // only calls get here
  OnHttpResponse(std::move(response));
}

void ServerStream::OnHttpResponse(HttpResponse response) {
  if (response_ended_) return;
  response_ended_ = true;
  headers_sent_ = true;
  for (auto& field : state_->options.access.CorsFields(head_)) {
    response.headers.push_back(std::move(field));
  }
  // The stream stays until its request has ended too. curl would take a reset for a failure.
  counted_headers_ += kUnreadStreamBytes;
  state_->AddClientBytes(kUnreadStreamBytes);
  const std::size_t body_bytes = response.body.size();
  if (head_.method != "HEAD" && body_bytes > 0) {
    output_.PushText(std::move(response.body));
    CountUnread();
  }
  session_->SubmitHttpResponse(this, response, body_bytes, !output_.empty());
}

std::size_t ServerStream::BeginPieces(HttpResponse head) {
  headers_sent_ = true;
  for (auto& field : state_->options.access.CorsFields(head_)) {
    head.headers.push_back(std::move(field));
  }
  session_->SubmitHttpResponse(this, head, std::nullopt, /*has_body=*/true);
  return 0;  // only the body is counted by TakeBody
}

std::size_t ServerStream::SendPiece(std::string piece) {
  const std::size_t bytes = piece.size();
  if (output_.empty()) last_output_ns_ = state_->loop.now_ns();
  output_.PushText(std::move(piece));
  CountUnread();
  ResumeBody();
  return bytes;
}

void ServerStream::EndPieces() {
  response_ended_ = true;
  ResumeBody();
}

void ServerStream::SendMessages(OutputParts* parts, std::uint64_t messages) {
  if (response_ended_ || parts->empty()) return;
  meter_->sent.Add(messages);
  if (output_.empty()) last_output_ns_ = state_->loop.now_ns();
  for (OutputPart& part : *parts) output_.Push(std::move(part));
  CountUnread();
  if (!headers_sent_) {
    headers_sent_ = true;
    session_->SubmitGrpcHeaders(this);
  } else {
    ResumeBody();
  }
}

void ServerStream::FinishCall(const absl::Status& status) {
  if (response_ended_) return;
  EndResponse(status);
}

void ServerStream::FailCall(const absl::Status& status) { EndResponse(status); }

void ServerStream::AbortCall(const absl::Status& status) {
  if (response_ended_) return;
  if (exchange_ != nullptr) return exchange_->Abort(status);
  CancelHandler();
  output_.DropAllBut(reserved_);
  CountUnread();
  reader_.Reset(0);
  std::string().swap(request_);  // an assignment would keep the buffer
  CountPartial();
  EndResponse(status);
}

void ServerStream::StepAside() {
  if (runs_since_) session_->OnCallRan(*std::exchange(runs_since_, std::nullopt));
}

void ServerStream::CountEnd(absl::StatusCode code) {
  StepAside();
  if (meter_ == nullptr) return;
  meter_->handled[static_cast<std::size_t>(code)].Add();
  // The loop's time stands still during a pass, and a call may begin and end in the same one.
  const std::int64_t took_ns = absl::ToUnixNanos(MonotonicNow()) - started_ns_;
  meter_->seconds.Observe(static_cast<double>(took_ns) / 1e9);
  meter_ = nullptr;
  if (took_ns < state_->slow_call_ns || method_->kind != MethodKind::kUnary) return;
  state_->options.on_slow_call({method_->path, call_->peer(), absl::Nanoseconds(took_ns), code});
}

void ServerStream::EndResponse(const absl::Status& status) {
  CountEnd(status.code());
  response_ended_ = true;
  status_ = status;
  state_->loop.CancelTimer(&deadline_timer_);
  if (!headers_sent_) {
    headers_sent_ = true;
    session_->SubmitTrailersOnly(this, status);
  } else {
    ResumeBody();
  }
}

void ServerStream::ResumeBody() {
  if (std::exchange(body_deferred_, false)) session_->ResumeBody(this);
}

void ServerStream::CancelHandler() {
  if (call_ == nullptr || response_ended_) return;
  // Finish may have been called by another thread and still be on its way: then the handler must
  // not hear of a cancellation.
  const bool already_finished = call_->MarkEnded();
  if (already_finished) return;
  if (handler_ != nullptr) handler_->OnCancel();
  call_->TellCancelled();
}

bool ServerStream::tolerates_stall() const {
  if (response_ended_) return false;
  if (exchange_ != nullptr) return exchange_->tolerates_stall();
  return method_ != nullptr && method_->kind == MethodKind::kBidiStream;
}

void ServerStream::Drain(const absl::Status& reason) {
  if (exchange_ != nullptr && !response_ended_) return exchange_->Drain(reason);
  if (method_ == nullptr || method_->kind == MethodKind::kUnary) return;
  AbortCall(reason);
}

void ServerStream::TakeBody(std::size_t bytes, OutputBuffer* output) {
  output_.MoveTo(bytes, output);
  if (is_grpc_) state_->meters.sent_bytes.Add(bytes);
  reserved_ = 0;
  last_output_ns_ = state_->loop.now_ns();
  session_->unread().OnMoved(bytes, last_output_ns_);
  CountUnread();
  if (call_ != nullptr) call_->OnTaken(bytes);
  if (exchange_ != nullptr) exchange_->OnTaken(bytes);
}

void ServerStream::SubmitTrailers() { session_->SubmitTrailers(this, status_); }

absl::Status ServerStream::CheckStall(std::int64_t now_ns) const {
  if (tolerates_stall()) return absl::OkStatus();
  const FrontOptions& options = state_->options;
  if (!output_.empty() &&
      absl::Nanoseconds(now_ns - last_output_ns_) > options.write_stall_timeout) {
    options.hits->Note(Limit::kStalledAnswer);
    return absl::DeadlineExceededError("the client does not read the response");
  }
  if (!request_ended_ &&
      absl::Nanoseconds(now_ns - last_input_ns_) > options.receive_stall_timeout) {
    options.hits->Note(Limit::kStalledRequest);
    return absl::DeadlineExceededError("timed out waiting for the request");
  }
  return absl::OkStatus();
}

}  // namespace stele::server
