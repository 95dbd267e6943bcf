#include "src/fleet/scheduler/refusal.h"

namespace stele::fleet {

std::string Describe(const MaybeRefusal& refusal) {
  using Kind = Refusal::Kind;
  if (!refusal) return "";
  const std::string& detail = refusal->detail;
  switch (refusal->kind) {
    case Kind::kDrained:
      return "drained";
    case Kind::kConstraint:
      return "does not match " + detail;
    case Kind::kNotAllowed:
      return "the agent lacks " + detail;
    case Kind::kArchitecture:
      return "the image is for " + detail;
    case Kind::kSecretKey:
      return "the agent's --secret-key is missing, or is not the key of this job's secrets";
    case Kind::kLacksJob:
      return "no instance of " + detail;
    case Kind::kRunsJob:
      return "runs " + detail;
    case Kind::kCrowded:
      return "too many instances on one host";
    case Kind::kEngineDown:
      return "the container engine is down";
    case Kind::kHostLimit:
      return "at the limit of " + detail + " per host";
    case Kind::kPortInUse:
      return "port " + detail + " is in use";
    case Kind::kMemory:
      return "not enough free memory";
    case Kind::kCpu:
      return "not enough free CPU";
    case Kind::kNoNetwork:
      return detail.empty() ? "its network is not set up yet" : "no network: " + detail;
    case Kind::kNoAddress:
      return "no free address in its subnet";
    case Kind::kSharer:
      return "unfit for a job that shares a volume, " + detail;
    case Kind::kRemovingVolume:
      return "volume " + detail + " is being removed";
    case Kind::kOlderCopy:
      return "it has an older copy of " + detail + "; see `stele fleet volumes`";
    case Kind::kDispute:
      return "it disagrees with the store; see `stele fleet hosts`";
    case Kind::kCannotStart:
      return "it could not start the container";
  }
  return "";
}

}  // namespace stele::fleet
