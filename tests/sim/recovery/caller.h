// How one simulated client calls the cluster. Its calls have deadlines, and some are cancelled or
// lose their connection. After a failure it stays with its member or takes another.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "src/server/runtime/awaited.h"
#include "tests/sim/recovery/mishaps.h"
#include "tests/sim/recovery/wire.h"

namespace stele::sim {

// For one fiber of `host`.
class Caller {
 public:
  struct Dependencies {
    Site* site;
    std::shared_ptr<Scheduler> scheduler;
    SimHost* host;
    RandomStream* random;
    Tally* tally;
  };

  class Pending final : public server::ClientStream::Events {
   public:
    explicit Pending(Caller* caller) : caller_(*caller), end_(caller->deps_.host) {}

    // Blocks until the call has ended.
    absl::Status Await(google::protobuf::Message* response = nullptr);
    bool EndedBefore(const Pending& other) const { return order_ < other.order_; }

   private:
    friend class Caller;
    void OnMessage(std::string_view message) override { response_ = message; }
    void OnEnd(const absl::Status& status) override;

    Caller& caller_;
    const server::Awaited<absl::Status> end_;
    std::string response_;
    int order_ = 0;  // among the ends of this client's calls
  };

  explicit Caller(Dependencies deps) : deps_(std::move(deps)) {}

  // Each call must be awaited. `timeout` 0 draws one, which is mostly under a second.
  std::shared_ptr<Pending> Begin(const std::string& path, const google::protobuf::Message& request,
                                 Micros timeout = 0);
  absl::Status Call(const std::string& path, const google::protobuf::Message& request,
                    google::protobuf::Message* response = nullptr) {
    return Begin(path, request)->Await(response);
  }
  // The next call goes to any member. Open calls continue.
  void ChooseMember() { wire_.reset(); }
  int connections() const { return connections_; }

 private:
  void Connect();

  const Dependencies deps_;
  std::shared_ptr<Wire> wire_;
  std::vector<std::shared_ptr<Wire>> wires_;  // by machine
  int connections_ = 0;
  int ends_ = 0;
};

}  // namespace stele::sim
