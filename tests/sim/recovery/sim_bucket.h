// A bucket in memory. The calls of a member take virtual time, and may be refused, lose their
// response, or take effect long after they have failed.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>

#include "src/features/backup/archive/location.h"
#include "src/server/runtime/host.h"
#include "tests/sim/event_queue.h"
#include "tests/sim/random_stream.h"

namespace stele::sim {

class SimBucket {
 public:
  // `queue` outlives the bucket.
  SimBucket(EventQueue* queue, std::uint64_t seed);

  // Without a host, calls take no time and never fail.
  // `changed`, if not null, collects the names that the connection writes or removes.
  archive::Location Open(server::Host* host = nullptr, std::set<std::string>* changed = nullptr);
  void set_failure_rate(double rate) { failure_rate_ = rate; }
  std::uint64_t removals() const { return removals_; }

 private:
  class Connection;

  EventQueue& queue_;
  RandomStream random_;
  std::map<std::string, std::string> objects_;
  double failure_rate_ = 0;
  std::uint64_t removals_ = 0;
};

}  // namespace stele::sim
