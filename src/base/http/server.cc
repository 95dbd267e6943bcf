#include "src/base/http/server.h"

#include <netinet/in.h>
#include <sys/socket.h>
#include <unistd.h>

#include <cerrno>
#include <list>
#include <system_error>
#include <thread>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/synchronization/mutex.h"
#include "absl/synchronization/notification.h"
#include "src/base/descriptor.h"
#include "src/base/http/connection.h"
#include "src/base/http/exchange.h"
#include "src/base/status_macros.h"

namespace stele::http {
namespace {

// A client gets this long before it can be replaced, so that a burst of them only has to queue.
constexpr absl::Duration kMinPatience = absl::Seconds(1);
constexpr absl::Duration kAcceptPause = absl::Milliseconds(20);

// Writes the bound port into `address`.
absl::StatusOr<Descriptor> ListenOn(server::SocketAddress& address) {
  Descriptor owned(socket(address.family(), SOCK_STREAM | SOCK_CLOEXEC, 0));
  const int listener = owned.get();
  const int on = 1;
  const int off = 0;
  if (listener >= 0 && setsockopt(listener, SOL_SOCKET, SO_REUSEADDR, &on, sizeof(on)) == 0 &&
      (address.family() != AF_INET6 ||
       setsockopt(listener, IPPROTO_IPV6, IPV6_V6ONLY, &off, sizeof(off)) == 0) &&
      bind(listener, address.address(), address.length) == 0 && listen(listener, SOMAXCONN) == 0 &&
      getsockname(listener, address.address(), &address.length) == 0) {
    return owned;
  }
  const std::string reason = std::generic_category().message(errno);
  return absl::UnavailableError(
      absl::StrCat("cannot listen on ", address.ToString(), ": ", reason));
}

class ThreadedServer final : public Server {
 public:
  ThreadedServer(ServerOptions options, std::unique_ptr<ServerTls> tls, Descriptor listener,
                 const server::SocketAddress& address)
      : options_(std::move(options)),
        tls_(std::move(tls)),
        listener_(std::move(listener)),
        address_(address),
        acceptor_([this] { Accept(); }) {}

  ~ThreadedServer() override {
    stopped_.Notify();
    shutdown(listener_.get(), SHUT_RDWR);
    acceptor_.join();
    const absl::MutexLock lock(&mutex_);
    for (Connection& connection : connections_) connection.Abort();
    while (!connections_.empty()) closed_.Wait(&mutex_);
  }

  const server::SocketAddress& address() const override { return address_; }

 private:
  void Accept() {
    while (!stopped_.HasBeenNotified()) {
      const int socket = accept4(listener_.get(), nullptr, nullptr, SOCK_CLOEXEC | SOCK_NONBLOCK);
      if (socket >= 0) {
        Admit(socket);
      } else {
        // The process may be out of file descriptors.
        stopped_.WaitForNotificationWithTimeout(kAcceptPause);
      }
    }
  }

  void Admit(int socket) {
    const absl::MutexLock lock(&mutex_);
    while (connections_.size() >= options_.limits.connections && !stopped_.HasBeenNotified()) {
      AbortSlowest();
      closed_.WaitWithTimeout(&mutex_, kAcceptPause);
    }
    const auto connection = connections_.emplace(connections_.end(), socket);
    try {
      std::thread([this, connection] { Serve(connection); }).detach();
    } catch (const std::system_error&) {
      connections_.erase(connection);  // the system has no thread to spare
    }
  }

  void AbortSlowest() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_) {
    Connection* slowest = nullptr;
    absl::Duration longest = kMinPatience;
    for (Connection& connection : connections_) {
      if (const absl::Duration waited = connection.TimeWaited(); waited >= longest) {
        longest = waited;
        slowest = &connection;
      }
    }
    if (slowest != nullptr) slowest->Abort();
  }

  void Serve(std::list<Connection>::iterator connection) {
    connection->WaitForClient(options_.limits.request_time);
    const bool is_plain =
        tls_ == nullptr || (options_.also_serves_plain && !connection->BeginsWithTls());
    if (is_plain || connection->StartTls(*tls_)) ServeRequest(*connection, options_);
    connection->Finish();
    const absl::MutexLock lock(&mutex_);
    connections_.erase(connection);
    closed_.SignalAll();
  }

  const ServerOptions options_;
  const std::unique_ptr<ServerTls> tls_;
  const Descriptor listener_;
  const server::SocketAddress address_;
  absl::Notification stopped_;
  absl::Mutex mutex_;
  absl::CondVar closed_;
  std::list<Connection> connections_ ABSL_GUARDED_BY(mutex_);
  std::thread acceptor_;
};

}  // namespace

absl::StatusOr<std::unique_ptr<Server>> Server::Start(ServerOptions options) {
  const auto addresses = server::ParseSocketAddress(options.listen);
  if (!addresses.ok() || addresses->front().family() == AF_UNIX) {
    return absl::InvalidArgumentError(absl::StrCat("cannot listen on \"", options.listen,
                                                   "\"; give HOST:PORT, such as 10.0.0.1:3333"));
  }
  std::unique_ptr<ServerTls> tls;
  if (!options.tls.certificate.empty()) {
    tls = std::make_unique<ServerTls>(options.tls, options.warn);
    STELE_TRY(tls->Load());
  }
  server::SocketAddress address = addresses->front();
  STELE_TRY_ASSIGN(Descriptor listener, ListenOn(address));
  return std::make_unique<ThreadedServer>(std::move(options), std::move(tls), std::move(listener),
                                          address);
}

}  // namespace stele::http
