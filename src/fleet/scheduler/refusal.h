// The reasons for which a host does not take an instance, and their texts. cluster.h and placer.h
// have the rules that find them.
#pragma once

#include <optional>
#include <string>

namespace stele::fleet {

struct Refusal {
  enum class Kind {
    kDrained,
    kConstraint,    // the detail is the constraint
    kNotAllowed,    // the agent's flag
    kArchitecture,  // that of the image
    kSecretKey,
    kLacksJob,  // the job
    kRunsJob,   // the job
    kCrowded,   // it has more instances of this job than `max_per_host`
    kEngineDown,
    kHostLimit,  // the job's `max_per_host`
    kPortInUse,  // the port
    kMemory,
    kCpu,
    kNoNetwork,  // the agent's reason; empty while it sets the network up
    kNoAddress,
    kSharer,          // the job that must be on the same host, and its refusal
    kRemovingVolume,  // the volume
    kCannotStart,
    kOlderCopy,  // the volume
    kDispute,
  };

  Kind kind;
  std::string detail = {};
};

using MaybeRefusal = std::optional<Refusal>;

// Returns the text that users see, which is empty if there is no refusal.
std::string Describe(const MaybeRefusal& refusal);

}  // namespace stele::fleet
