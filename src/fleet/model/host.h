// The records about a host: the agent's own, its assignments, and what it reports about them.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "absl/time/time.h"
#include "src/fleet/model/job.h"

namespace stele::fleet {

// What an agent lets jobs do that amounts to access to the host.
struct Allowances {
  bool privileged = false;  // also added capabilities
  bool host_network = false;
  Words mounts = {};  // `PATH`, `PATH:ro` or `any`

  bool operator==(const Allowances&) const = default;
};

// Written by the agent on its lease. A host without this record is down.
struct Host {
  std::string name;  // from the key
  std::string address;
  std::string url = {};  // of the agent's HTTP server
  StringMap labels = {};
  std::string os = "linux";
  std::string arch = {};
  Resources capacity = {};
  Allowances allows = {};
  absl::Time since = absl::UnixEpoch();  // when the agent got its lease
  std::string problem = {};              // why the host cannot start containers

  bool operator==(const Host&) const = default;
};

// A host with this record gets no new instances, and loses those it has.
struct Drain {
  std::string reason = {};
  bool force = false;  // also stop the instances that fit on no other host

  bool operator==(const Drain&) const = default;
};

// Written by the scheduler: one instance of a job on one host. It holds the whole specification,
// so that an agent reads nothing but its own keys.
struct Assignment {
  std::string host;  // from the key
  std::string id;    // from the key
  std::string job;
  int64_t slot = 1;  // from 1 to the job's count
  int64_t version = 1;
  ContainerSpec container;
  absl::Duration monitor = absl::ZeroDuration();  // ready for this long is stable
  absl::Time ends_at = absl::InfiniteFuture();
  std::string replaces = {};  // the instance that stops when this one is stable
  bool finished = false;      // it exited for good, and holds no resources
  bool stop = false;          // never taken back

  bool operator==(const Assignment&) const = default;
};

inline constexpr char kPullingMessage[] = "getting the image";

// Written by the agent on its lease.
struct InstanceStatus {
  enum class State {
    kWaiting,    // cannot start yet; the message says why
    kStarting,   // being created, or running and not ready yet
    kReady,      // running, healthy and registered
    kUnhealthy,  // running, but its check fails
    kBackoff,    // will be started again
    kExited,     // will not be started again
    kStopping,
    kEnded,    // its duration is over
    kStopped,  // the answer to `stop`: the container is gone and will never start
  };

  State state = State::kStarting;
  bool stable = false;   // ready for the monitor period, or exited with code 0
  int64_t failures = 0;  // in a row
  int64_t restarts = 0;
  std::vector<Port> ports = {};  // as published
  std::string message = {};

  bool operator==(const InstanceStatus&) const = default;
};

// The value of an attribute (see Constraint); empty if the host does not have it.
std::string_view AttributeOf(const Host& host, std::string_view attribute);

// The agent flag that `spec` needs and `allows` lacks; empty if there is none.
std::string MissingAllowance(const Allowances& allows, const ContainerSpec& spec);

}  // namespace stele::fleet
