// What a tier adds to the simulated world: the members' application, the clients, and their checks.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>

#include "src/raft/types.h"
#include "tests/sim/application.h"

namespace stele::sim {

class Member;

// Any method may throw a Violation.
class Workload {
 public:
  virtual ~Workload() = default;

  // The world calls this at each start of a member.
  virtual std::unique_ptr<Application> MakeApplication(Member* member) = 0;
  virtual void OnCommitted(const raft::Entry& entry) = 0;
  virtual void OnDeath(raft::NodeId /*member*/) {}

  // The phases of a run, in their order. The clients go on after EndFaults until one has written.
  virtual void Start() = 0;
  virtual void EndFaults() = 0;
  // For clients that may not write by themselves.
  virtual void WriteOnce() {}
  virtual void StopClients() = 0;
  // What is unfinished although Raft is at rest and no request is pending; empty if nothing is.
  virtual std::string WhyNotAtRest() { return ""; }
  virtual void CheckAtEnd() = 0;

  virtual std::uint64_t acked_writes() const = 0;
  virtual std::size_t pending_requests() const = 0;
};

}  // namespace stele::sim
