#include "src/server/front/server_connection.h"

#include <sys/epoll.h>

#include <algorithm>
#include <limits>
#include <utility>

#include "absl/strings/str_cat.h"
#include "src/server/front/http1_session.h"
#include "src/server/front/http2_session.h"
#include "src/server/front/read_turn.h"
#include "src/server/front/socket_stream.h"

namespace stele::server {
namespace {

// A connection with more to write, or more work in what it sends, waits for the others on its loop.
constexpr std::size_t kWrittenPerTurn = 128 * 1024;
constexpr int kTurnsAfterStandstill = 1000;
constexpr absl::Duration kRest = absl::Milliseconds(1);  // after a turn
constexpr std::int64_t kLingerNs = 1'000'000'000;
// Until the kernel is asked what became of our bytes.
constexpr std::int64_t kKernelPatienceNs = 100'000'000;
// What OpenSSL holds for a handshake in progress, about.
constexpr std::size_t kHandshakeBytes = std::size_t{48} << 10U;
// A congested link delays acknowledgements by several retransmission timeouts.
constexpr absl::Duration kCongestedLinkSilence = absl::Seconds(15);
constexpr std::string_view kHttp2Method = "PRI";  // no HTTP/1.1 method starts so

}  // namespace

ServerConnection::ServerConnection(Owner* owner, FrontLoopState* state,
                                   std::unique_ptr<ByteStream> stream, std::string peer)
    : owner_(owner),
      state_(state),
      stream_(std::move(stream)),
      peer_(std::make_shared<const PeerFacts>(PeerFacts{std::move(peer), {}, false})),
      accepted_ns_(state->loop.now_ns()) {}

ServerConnection::~ServerConnection() {
  if (awaits_room_) state_->running_calls.StopWaiting(*awaits_room_);
  if (protocol_ != nullptr) protocol_->Abandon();
  state_->AddClientBytes(-counted_output_ - handshake_bytes_);
  state_->loop.CancelTimer(&rest_timer_);
  if (stream_ != nullptr) state_->loop.Unwatch(stream_->fd(), this);
  if (pass_end_asked_) state_->loop.ForgetPassEnd(this);
  state_->running_calls.EndTurn(this);  // we may have been let in
}

bool ServerConnection::Start() {
  // No event tells of what was read with the handshake. The one for room to write comes at once.
  readable_ = stream_->secure() && !stream_->handshaking();
  return state_->loop.Watch(stream_->fd(), EPOLLIN | EPOLLOUT | EPOLLRDHUP | EPOLLET, this).ok();
}

std::unique_ptr<ByteStream> ServerConnection::TakeSecuredStream() {
  if (!is_secured_) return nullptr;
  state_->loop.Unwatch(stream_->fd(), this);
  return std::move(stream_);
}

void ServerConnection::Drain(const absl::Status& reason) {
  if (phase_ == Phase::kClosed) return;
  draining_ = true;
  if (protocol_ != nullptr) {
    protocol_->Drain(reason);
  } else {
    phase_ = Phase::kFlushing;
    Wake();
  }
}

void ServerConnection::CheckTimeouts() {
  const std::int64_t now_ns = state_->loop.now_ns();
  const std::int64_t stalled_ns = StalledSince(now_ns);
  bool alive = true;
  switch (phase_) {
    case Phase::kSniffing:
      alive = KeepsFirstLimits(absl::Nanoseconds(now_ns - accepted_ns_));
      break;
    case Phase::kOpen:
      alive = protocol_->CheckTimeouts(now_ns, stalled_ns);
      break;
    case Phase::kFlushing:
      alive = stalled_ns == 0 ||
              absl::Nanoseconds(now_ns - stalled_ns) <= state_->options.write_stall_timeout;
      if (!alive) state_->options.hits->Note(Limit::kStalledAnswer);
      break;
    case Phase::kLingering:
      alive = now_ns < linger_until_ns_;
      break;
    case Phase::kClosed:
      return;
  }
  if (!alive) return Close();
  if (output_.empty() && Idle()) output_.Trim();
}

// Since when the client has taken nothing of what there is for it, here or in the kernel; 0: it
// takes.
std::int64_t ServerConnection::StalledSince(std::int64_t now_ns) {
  if (state_->options.write_stall_timeout == absl::InfiniteDuration()) return 0;
  if (output_stalled_ns_ != 0 || written_ns_ == 0) return output_stalled_ns_;
  if (now_ns - written_ns_ < kKernelPatienceNs) return 0;
  const std::size_t untaken = UntakenBytes(stream_->fd());
  if (untaken == 0) {
    written_ns_ = 0;
  } else if (untaken < untaken_bytes_) {
    written_ns_ = now_ns;
  }
  untaken_bytes_ = untaken;
  return written_ns_;
}

bool ServerConnection::KeepsFirstLimits(absl::Duration age) {
  const FrontOptions& options = state_->options;
  if (!stream_->handshaking()) {
    if (age <= options.header_timeout) return true;
    options.hits->Note(Limit::kHeaderTime);
    return false;
  }
  if (age <= options.handshake_timeout) return true;
  options.hits->Note(Limit::kHandshakeTime);
  stream_->GiveUp(
      absl::StrCat("not done within ", absl::FormatDuration(options.handshake_timeout)));
  return false;
}

std::optional<Idleness> ServerConnection::Idle() const {
  if (phase_ == Phase::kSniffing) return Idleness{false, accepted_ns_};
  return phase_ == Phase::kOpen ? protocol_->Idle() : std::nullopt;
}

std::optional<ConnectionUse> ServerConnection::Use(absl::Duration patience) const {
  if (phase_ == Phase::kClosed || phase_ == Phase::kLingering) return std::nullopt;
  ConnectionUse use{.id = id,
                    .host = HostHash(peer_->address),
                    .accepted_ns = accepted_ns_,
                    .idle = Idle(),
                    .habits = habits};
  if (patience == absl::InfiniteDuration()) return use;
  const absl::Duration none = -absl::InfiniteDuration();
  std::size_t unread = UnreadBytes(patience);
  // A client on a thin link reads as fast as it can.
  if (unread > 0 && LinkIsBusy(stream_->fd(), kCongestedLinkSilence, !output_.empty())) {
    unread = 0;
  }
  use.bytes = UnfinishedBytes(none) + UnreadBytes(none);
  if (protocol_ != nullptr) use.bytes += protocol_->ConvertingBytes();
  use.stalled_bytes = UnfinishedBytes(patience) + unread;
  return use;
}

std::size_t ServerConnection::UnfinishedBytes(absl::Duration patience) const {
  const std::int64_t now_ns = state_->loop.now_ns();
  if (phase_ == Phase::kOpen) return protocol_->UnfinishedBytes(now_ns, patience);
  // A handshake whose next message waits for its turn here has not stalled.
  const absl::Duration silence = absl::Nanoseconds(readable_ ? 0 : now_ns - handshake_step_ns_);
  return silence > ConnectionProtocol::kReadersPatience * patience ? handshake_bytes_ : 0;
}

std::size_t ServerConnection::UnreadBytes(absl::Duration patience) const {
  const std::int64_t now_ns = state_->loop.now_ns();
  patience *= ConnectionProtocol::kReadersPatience;
  const bool stalls =
      output_stalled_ns_ != 0 && absl::Nanoseconds(now_ns - output_stalled_ns_) > patience;
  return (stalls ? output_.size() : 0) +
         (protocol_ != nullptr ? protocol_->UnreadBytes(now_ns, patience) : 0);
}

void ServerConnection::OnFdEvents(std::uint32_t events) {
  const bool waits_for_its_turn = readable_;
  if ((events & (EPOLLIN | EPOLLRDHUP | EPOLLHUP | EPOLLERR)) != 0) readable_ = true;
  if ((events & (EPOLLRDHUP | EPOLLHUP | EPOLLERR)) != 0) read_to_end_ = true;
  if ((events & (EPOLLOUT | EPOLLHUP | EPOLLERR)) != 0) {
    writable_ = true;
    if (read_awaits_room_) readable_ = true;
  }
  // Thousands may come or go at once.
  if (phase_ == Phase::kSniffing) {
    return WakeAtLeisure(is_newcomer_ ? EventLoop::Leisure::kNewcomer : EventLoop::Leisure::kWork);
  }
  if (readable_ && !waits_for_its_turn) Read(Turn::kFirst);
  if (readable_ || !output_.empty()) WakeAtLeisure();
}

void ServerConnection::Wake() {
  if (std::exchange(pass_end_asked_, true)) return;
  state_->loop.AtPassEnd(this);
}

void ServerConnection::WakeAtLeisure(EventLoop::Leisure kind) {
  if (std::exchange(pass_end_asked_, true)) return;
  at_leisure_ = true;
  state_->loop.AtLeisure(this, kind);
}

void ServerConnection::OnPassEnd() {
  pass_end_asked_ = false;
  const bool at_leisure = std::exchange(at_leisure_, false);
  if (phase_ == Phase::kOpen || phase_ == Phase::kFlushing) Flush();
  if (phase_ == Phase::kClosed) {
    if (!pass_end_asked_) owner_->OnConnectionClosed(this);  // destroys this
    return;
  }
  if (at_leisure || state_->running_calls.HasTurn(this)) {
    if (readable_) Read(Turn::kAtLeisure);
    state_->running_calls.EndTurn(this);
  } else if (readable_) {
    WakeAtLeisure();
  }
}

void ServerConnection::OnRoom() {
  awaits_room_.reset();
  WakeAtLeisure();
}

bool ServerConnection::MayCallMore(Turn turn) {
  RunningCalls& calls = state_->running_calls;
  if (awaits_room_) return false;
  if (phase_ != Phase::kOpen || !calls.is_contended() || calls.HasTurn(this)) return true;
  const std::size_t own = std::max(protocol_->running_calls(), calls_after_read_);
  if (turn == Turn::kFirst && calls.HasShareLeft(own)) return true;
  state_->options.hits->Note(Limit::kRunningCalls);
  awaits_room_ = calls.Wait(this);
  return false;
}

void ServerConnection::Read(Turn turn) {
  is_newcomer_ = false;
  if (rest_timer_ == EventLoop::TimerId() && MayCallMore(turn)) ReadSome();
}

void ServerConnection::ReadSome() {
  const std::int64_t began_ns = EventLoop::SteadyNow();
  const std::size_t crowded_out = state_->open_calls.crowded_out();
  bool has_more = ReadTurn();
  // The cancellation of a request may lie far behind it: see Http2Session::OnReadEnd.
  for (int turn = 0; has_more && state_->loop.stood_still() && turn < kTurnsAfterStandstill;
       ++turn) {
    has_more = ReadTurn();
  }
  const bool is_heard = phase_ == Phase::kOpen || phase_ == Phase::kFlushing;
  if (is_heard && protocol_ != nullptr) protocol_->OnReadEnd();
  std::optional<std::size_t> pieces;
  bool floods = false;
  if (is_heard && protocol_ != nullptr) {
    calls_after_read_ = protocol_->running_calls();
    pieces = protocol_->TakePieceCount();
    floods = protocol_->TakeFlooding();
  }
  if (!has_more) return;
  if (IsWasteful()) return Rest();
  if (!floods && state_->open_calls.crowded_out() == crowded_out) {
    WakeAtLeisure();  // others first
  } else {
    Rest();  // its frames bring no work, or its calls only take the place of others
  }
  read_per_turn_ = NextReadTurn({read_per_turn_, EventLoop::SteadyNow() - began_ns, pieces},
                                EventLoop::kScratchBytes);
}

bool ServerConnection::IsWasteful() const {
  return phase_ == Phase::kLingering || (phase_ == Phase::kOpen && protocol_->HasOversizeRequest());
}

// At full speed such a client would keep a processor busy, for which others then wait.
void ServerConnection::Rest() {
  rest_timer_ = state_->loop.SetTimer(kRest, [this] {
    rest_timer_ = EventLoop::TimerId();
    WakeAtLeisure();
  });
}

bool ServerConnection::ReadTurn() {
  std::size_t left = IsWasteful() ? EventLoop::kScratchBytes : read_per_turn_;
  while (left > 0) {
    const bool wanted = phase_ == Phase::kSniffing || phase_ == Phase::kLingering ||
                        (phase_ == Phase::kOpen && protocol_->WantsInput() &&
                         output_.size() < ConnectionProtocol::kOutputHighWater);
    if (!wanted) return false;
    const bool shakes = phase_ == Phase::kSniffing && stream_->handshaking();
    if (shakes) {
      state_->AddClientBytes(kHandshakeBytes - std::exchange(handshake_bytes_, kHandshakeBytes));
      handshake_step_ns_ = state_->loop.now_ns();
    }
    const ByteStream::Transfer transfer = shakes ? ByteStream::Transfer{stream_->Handshake()}
                                                 : stream_->Read({state_->loop.scratch(), left});
    switch (transfer.outcome) {
      case ByteStream::Outcome::kDone:
        if (shakes) {
          OnSecured();
          return false;
        }
        OnBytes({state_->loop.scratch(), transfer.bytes});
        break;
      case ByteStream::Outcome::kWouldBlock:
        readable_ = false;
        read_awaits_room_ = stream_->read_awaits_room();
        return false;
      case ByteStream::Outcome::kEnd:
        readable_ = false;
        OnInputEnd();
        return false;
      case ByteStream::Outcome::kRefused:
        if (protocol_ != nullptr) protocol_->Abandon();
        Linger();
        return false;
      case ByteStream::Outcome::kError:
        Close();
        return false;
    }
    // Whatever arrives after a short read raises a new event.
    if (transfer.bytes < left && !read_to_end_ && stream_->short_read_means_empty()) {
      readable_ = false;
      return false;
    }
    left -= transfer.bytes;
  }
  return true;
}

void ServerConnection::OnSecured() {
  is_secured_ = true;
  phase_ = Phase::kClosed;
  Wake();
}

void ServerConnection::OnBytes(std::string_view bytes) {
  if (phase_ == Phase::kLingering) return;  // discarded
  if (phase_ == Phase::kSniffing) {
    first_bytes_.append(bytes);
    return Sniff();
  }
  if (!protocol_->Receive(bytes)) phase_ = Phase::kFlushing;
  Wake();
}

void ServerConnection::Sniff() {
  const std::string_view agreed = stream_->application_protocol();
  const std::string_view start = std::string_view(first_bytes_).substr(0, kHttp2Method.size());
  const bool too_few = start.size() < kHttp2Method.size() && kHttp2Method.starts_with(start);
  if (agreed.empty() && too_few) return;
  if (stream_->secure()) {
    peer_ = std::make_shared<const PeerFacts>(
        PeerFacts{peer_->address, std::string(stream_->certificate_name()), true});
  }
  if (agreed.empty() ? start == kHttp2Method : agreed == "h2") {
    protocol_ = std::make_unique<Http2Session>(this, state_);
  } else {
    protocol_ = std::make_unique<Http1Session>(this, state_);
  }
  phase_ = Phase::kOpen;
  const std::string bytes = std::exchange(first_bytes_, std::string());
  OnBytes(bytes);
}

void ServerConnection::OnInputEnd() {
  if (phase_ == Phase::kOpen && protocol_->OnInputEnd()) return Wake();
  // It may have said all it wants to, and read on.
  const bool is_served = phase_ == Phase::kOpen && protocol_->Idle() && !output_.empty();
  if (!is_served) return Close();
  phase_ = Phase::kFlushing;
  Wake();
}

void ServerConnection::CountOutput() {
  state_->AddClientBytes(output_.size() - counted_output_);
  counted_output_ = output_.size();
}

void ServerConnection::Flush() {
  WriteOutput();
  CountOutput();
}

void ServerConnection::WriteOutput() {
  std::size_t moved = 0;
  bool more = true;
  while (more && moved < kWrittenPerTurn) {
    if (protocol_ != nullptr && !protocol_->Produce(&output_)) phase_ = Phase::kFlushing;
    more = output_.size() >= ConnectionProtocol::kOutputHighWater;
    if (output_.empty() || !writable_) break;
    moved += output_.size();
    const std::size_t size = output_.size();
    const ByteStream::Outcome outcome = output_.WriteTo(stream_.get());
    written_ns_ = state_->loop.now_ns();
    untaken_bytes_ = std::numeric_limits<std::size_t>::max();
    if (outcome == ByteStream::Outcome::kError || outcome == ByteStream::Outcome::kEnd) {
      return Close();
    }
    if (outcome == ByteStream::Outcome::kWouldBlock) {
      writable_ = false;
      const bool progress = output_.size() < size;
      if (progress || output_stalled_ns_ == 0) output_stalled_ns_ = state_->loop.now_ns();
      return;
    }
  }
  if (output_.empty()) output_stalled_ns_ = 0;
  if (more && writable_) return WakeAtLeisure();
  if (phase_ == Phase::kFlushing && output_.empty()) Linger();
}

void ServerConnection::Linger() {
  // Closing with unread input would make the kernel drop our last bytes on the peer's side, so the
  // peer gets a moment to read them and to close.
  phase_ = Phase::kLingering;
  protocol_.reset();
  stream_->ShutdownWrite();
  linger_until_ns_ = state_->loop.now_ns() + kLingerNs;
  readable_ = true;
  Wake();
}

void ServerConnection::Close() {
  if (phase_ == Phase::kClosed) return;
  phase_ = Phase::kClosed;
  if (protocol_ != nullptr) protocol_->Abandon();
  WakeAtLeisure(EventLoop::Leisure::kCleanUp);
}

}  // namespace stele::server
