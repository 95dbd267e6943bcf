#include "src/base/http/connection.h"

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <openssl/err.h>
#include <poll.h>
#include <pthread.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <csignal>

namespace stele::http {
namespace {

constexpr absl::Duration kLingerTime = absl::Seconds(2);
constexpr std::size_t kPieceBytes = std::size_t{16} << 10U;

// OpenSSL writes without MSG_NOSIGNAL.
void BlockSigpipeInThisThread() {
  sigset_t signals;
  sigemptyset(&signals);
  sigaddset(&signals, SIGPIPE);
  pthread_sigmask(SIG_BLOCK, &signals, nullptr);
}

}  // namespace

Connection::Connection(int socket) : socket_(socket) {
  const int on = 1;
  setsockopt(socket_.get(), IPPROTO_TCP, TCP_NODELAY, &on, sizeof(on));
  // A response without a deadline must still end when the client's host is gone.
  const int idle_seconds = 60;
  setsockopt(socket_.get(), SOL_SOCKET, SO_KEEPALIVE, &on, sizeof(on));
  setsockopt(socket_.get(), IPPROTO_TCP, TCP_KEEPIDLE, &idle_seconds, sizeof(idle_seconds));
}

Connection::~Connection() = default;

void Connection::WaitForClient(absl::Duration limit) {
  limit_ = limit;
  waiting_since_ = Clock::now();
}

absl::Duration Connection::TimeWaited() const {
  const Clock::time_point since = waiting_since_;
  return since == kNotWaiting ? absl::ZeroDuration() : absl::FromChrono(Clock::now() - since);
}

absl::Duration Connection::TimeLeft() const {
  return waiting_since_.load() == kNotWaiting ? absl::InfiniteDuration() : limit_ - TimeWaited();
}

void Connection::Abort() const { shutdown(socket_.get(), SHUT_RDWR); }

bool Connection::AwaitRetry(ssize_t result, bool is_write) const {
  if (ssl_ != nullptr) {
    const int error = SSL_get_error(ssl_.get(), static_cast<int>(result));
    ERR_clear_error();
    if (error != SSL_ERROR_WANT_READ && error != SSL_ERROR_WANT_WRITE) return false;
    is_write = error == SSL_ERROR_WANT_WRITE;
  } else if (result == 0 || (errno != EAGAIN && errno != EINTR)) {
    return false;
  }
  pollfd wanted = {.fd = socket_.get(), .events = POLLIN, .revents = 0};
  if (is_write) wanted.events = POLLOUT;
  while (TimeLeft() > absl::ZeroDuration()) {
    const timespec pause = absl::ToTimespec(std::min(TimeLeft(), absl::Hours(1)));
    if (ppoll(&wanted, 1, &pause, nullptr) > 0) return true;
  }
  return false;
}

bool Connection::BeginsWithTls() const {
  constexpr char kHandshakeRecord = 22;
  char first = 0;
  while (recv(socket_.get(), &first, 1, MSG_PEEK) < 0 && AwaitRetry(-1, /*is_write=*/false)) {
  }
  return first == kHandshakeRecord;
}

bool Connection::StartTls(ServerTls& tls) {
  BlockSigpipeInThisThread();
  ssl_ = tls.NewSession();
  if (ssl_ == nullptr || SSL_set_fd(ssl_.get(), socket_.get()) != 1) return false;
  while (true) {
    const int result = SSL_accept(ssl_.get());
    if (result == 1) return true;
    if (!AwaitRetry(result, /*is_write=*/false)) return false;
  }
}

ssize_t Connection::Read(char* data, std::size_t size) {
  size = std::min(size, kPieceBytes);
  while (TimeLeft() > absl::ZeroDuration()) {
    const ssize_t count = ssl_ != nullptr ? SSL_read(ssl_.get(), data, static_cast<int>(size))
                                          : recv(socket_.get(), data, size, 0);
    if (count >= 0) return count;
    if (!AwaitRetry(count, /*is_write=*/false)) break;
  }
  return -1;
}

bool Connection::Write(std::string_view data) {
  while (!data.empty()) {
    const ssize_t count = ssl_ != nullptr
                              ? SSL_write(ssl_.get(), data.data(),
                                          static_cast<int>(std::min(data.size(), kPieceBytes)))
                              : send(socket_.get(), data.data(), data.size(), MSG_NOSIGNAL);
    if (count > 0) {
      data.remove_prefix(static_cast<std::size_t>(count));
    } else if (!AwaitRetry(count, /*is_write=*/true)) {
      return false;
    }
  }
  return true;
}

bool Connection::HasClientLeft() const {
  pollfd wanted = {.fd = socket_.get(), .events = POLLRDHUP, .revents = 0};
  return poll(&wanted, 1, 0) > 0;
}

void Connection::Finish() {
  if (ssl_ != nullptr && SSL_is_init_finished(ssl_.get()) == 1) SSL_shutdown(ssl_.get());
  ssl_.reset();
  ERR_clear_error();
  shutdown(socket_.get(), SHUT_WR);
  // A client that has used up its time gets no more.
  if (TimeLeft() <= absl::ZeroDuration()) return;
  WaitForClient(kLingerTime);
  std::array<char, kPieceBytes> discarded = {};
  while (Read(discarded.data(), discarded.size()) > 0) {
  }
}

}  // namespace stele::http
