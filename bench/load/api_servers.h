// The connections of simulated API servers: their calls and their watches.
// Not thread-safe.
#pragma once

#include <cstdint>
#include <functional>
#include <list>
#include <memory>
#include <string>
#include <vector>

#include "bench/load/collecting_call.h"
#include "bench/load/latency_histogram.h"
#include "bench/load/link.h"
#include "bench/load/message_reader.h"
#include "google/protobuf/message_lite.h"

namespace stele::load {

class ApiServers {
 public:
  // Gets the response, and may start other calls.
  using Done = std::function<void(const absl::StatusOr<std::string_view>&)>;

  // `endpoints` outlive this, and are assigned to the `count` servers in turn.
  ApiServers(const std::vector<Endpoint>* endpoints, std::size_t count);
  ~ApiServers();
  ApiServers(const ApiServers&) = delete;
  ApiServers& operator=(const ApiServers&) = delete;

  absl::Status Connect(absl::Duration timeout);
  // The servers take turns. `path` outlives the call.
  void Start(std::string_view path, const google::protobuf::MessageLite& request, Done done);
  // Every server watches the prefix from that revision, with `prev_kv`, on a connection of its own.
  void Watch(const std::string& prefix, std::int64_t from_revision);
  // Sends what is waiting, and returns after the next responses or at `until_ns`.
  void Serve(std::int64_t until_ns);

  std::size_t size() const { return writers_.size(); }
  std::size_t calls_in_flight() const { return calls_.size(); }
  std::uint64_t events() const { return events_; }
  // From when a put was due until its event arrived.
  const LatencyHistogram& watch_delay() const { return watch_delay_; }
  // Why a watch has ended; empty while all go on.
  const std::string& watch_failure() const { return watch_failure_; }

 private:
  struct Unary;
  class Stream;

  const UniqueFd epoll_;
  const std::unique_ptr<Connection::ReadBuffer> buffer_;
  std::list<Unary> calls_;
  std::vector<std::list<Unary>::iterator> ended_;
  std::vector<std::unique_ptr<Stream>> streams_;
  std::uint64_t turn_ = 0;
  std::uint64_t events_ = 0;
  LatencyHistogram watch_delay_;
  std::string watch_failure_;
  // Last, because they end their calls when they are destroyed.
  std::vector<std::unique_ptr<Link>> writers_;
  std::vector<std::unique_ptr<Link>> watchers_;
};

}  // namespace stele::load
