#include "src/server/front/front.h"

#include <algorithm>
#include <functional>
#include <latch>
#include <utility>

#include "absl/strings/str_cat.h"
#include "src/raft/check.h"
#include "src/server/front/optional_tls.h"
#include "src/server/front/socket_stream.h"

namespace stele::server {
namespace {

void HandOver(FrontLoop* target, std::unique_ptr<ByteStream> stream, std::string peer) {
  target->Expect();
  if (target->loop().InLoopThread()) return target->Adopt(std::move(stream), std::move(peer));
  target->loop().Post([target, stream = std::move(stream), peer = std::move(peer)]() mutable {
    target->Adopt(std::move(stream), std::move(peer));
  });
}

}  // namespace

Front::Front(FrontOptions options) : options_(std::move(options)) {
  STELE_CHECK(options_.loops > 0);
  if (options_.budget == nullptr) options_.budget = std::make_shared<ClientBudget>();
}

Front::~Front() { Stop(); }

absl::Status Front::Start(const MethodTable* methods, HttpRoutes* routes) {
  absl::Status status = Bind(methods, routes);
  return status.ok() ? Serve() : status;
}

absl::Status Front::Bind(const MethodTable* methods, HttpRoutes* routes) {
  STELE_CHECK(loops_.empty());
  const bool uses_tls =
      !options_.tls_listen_addresses.empty() || !options_.mixed_listen_addresses.empty();
  STELE_CHECK(!uses_tls || options_.tls != nullptr);
  for (int i = 0; i < options_.loops; ++i) {
    loops_.push_back(std::make_unique<FrontLoop>(absl::StrCat("front", i), options_, *methods,
                                                 *routes, &connection_count_));
  }
  if (uses_tls) {
    handshakes_ =
        std::make_unique<FrontLoop>("handshakes", options_, *methods, *routes, &connection_count_,
                                    [this](std::unique_ptr<ByteStream> stream, std::string peer) {
                                      HandOver(NextLoop(), std::move(stream), std::move(peer));
                                    });
  }
  absl::Status status = BindAll(options_.listen_addresses, nullptr);
  if (status.ok()) status = BindAll(options_.tls_listen_addresses, options_.tls.get());
  optional_tls_ = std::make_unique<OptionalTlsLayer>(options_.tls);
  if (status.ok()) status = BindAll(options_.mixed_listen_addresses, optional_tls_.get());
  if (!status.ok()) {
    listeners_.clear();
    handshakes_.reset();
    loops_.clear();
    return status;
  }
  for (FrontLoop* loop : AllLoops()) port_.loops.push_back(loop);
  port_.count = &connection_count_;
  options_.budget->Join(port_);
  return status;
}

absl::Status Front::BindAll(const std::vector<std::string>& addresses, StreamLayer* layer) {
  for (const std::string& address : addresses) {
    absl::StatusOr<std::unique_ptr<Listener>> listener = Listener::Bind(
        &loops_.front()->loop(), address,
        [this] { return options_.budget->MakeRoom(port_, options_); },
        [this, layer](int fd, std::string peer) { OnAccepted(fd, std::move(peer), layer); });
    if (!listener.ok()) return listener.status();
    ports_.push_back((*listener)->bound_address().port());
    listeners_.push_back(*std::move(listener));
  }
  return absl::OkStatus();
}

absl::Status Front::Serve() {
  STELE_CHECK(!loops_.empty());
  for (FrontLoop* loop : AllLoops()) {
    loop->loop().Start();
    RunOn(&loop->loop(), [loop] { loop->Begin(); });
  }
  running_ = true;
  absl::Status status;
  RunOn(&loops_.front()->loop(), [this, &status] {
    for (const auto& listener : listeners_) status.Update(listener->Start());
  });
  if (!status.ok()) Stop();
  return status;
}

void Front::OnAccepted(int fd, std::string peer, StreamLayer* layer) {
  std::unique_ptr<ByteStream> stream = std::make_unique<SocketStream>(fd);
  if (layer != nullptr) stream = layer->Wrap(std::move(stream), peer);
  if (stream == nullptr) return;
  connection_count_.Increment();
  HandOver(layer != nullptr ? handshakes_.get() : NextLoop(), std::move(stream), std::move(peer));
}

FrontLoop* Front::NextLoop() const {
  std::vector<LoopLoad> loads;
  loads.reserve(loops_.size());
  for (const auto& loop : loops_) loads.push_back(loop->load());
  return loops_[ChooseLoop(loads)].get();
}

std::vector<FrontLoop*> Front::AllLoops() const {
  std::vector<FrontLoop*> all;
  if (handshakes_ != nullptr) all.push_back(handshakes_.get());
  for (const auto& loop : loops_) all.push_back(loop.get());
  return all;
}

std::vector<const FrontMeters*> Front::Meters() const {
  std::vector<const FrontMeters*> meters;
  meters.reserve(loops_.size());
  for (const auto& loop : loops_) meters.push_back(&loop->meters());
  return meters;
}

void Front::RunOn(EventLoop* loop, const std::function<void()>& step) {
  std::latch ran(1);
  if (!loop->Post([&] {
        step();
        ran.count_down();
      })) {
    return;
  }
  ran.wait();
  // The thread sanitizer sees this load, but not those that wait() makes inside libstdc++.
  STELE_CHECK(ran.try_wait());
}

void Front::CloseListeners() {
  RunOn(&loops_.front()->loop(), [this] {
    for (const auto& listener : listeners_) listener->Close();
  });
}

void Front::GracefulStop(absl::Duration patience) {
  if (!running_) return;
  CloseListeners();
  for (FrontLoop* loop : AllLoops()) RunOn(&loop->loop(), [loop] { loop->Drain(); });

  connection_count_.AwaitNone(patience);
  Stop();
}

void Front::Stop() {
  if (!std::exchange(running_, false)) return;
  CloseListeners();
  for (FrontLoop* loop : AllLoops()) {
    RunOn(&loop->loop(), [loop] { loop->CloseAll(); });
    loop->loop().Stop();
  }
  listeners_.clear();
}

}  // namespace stele::server
