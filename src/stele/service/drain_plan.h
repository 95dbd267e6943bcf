// Which instances a drain means, the transactions that begin and end it, and whether the present
// state is what was asked for. Pure.
#pragma once

#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "proto/rpc.pb.h"
#include "src/stele/service/service_survey.h"

namespace stele::service {

// An instance of a service, the instances of a service on some hosts, or whole hosts.
struct DrainTarget {
  std::string service = {};
  std::string instance = {};  // a name or an address
  Strings hosts = {};         // as in InstanceStatus::machine

  bool IsWholeHost() const { return service.empty(); }
  // As in Drain::of_host. An undrain by host ends only the drains that have the same one.
  std::string ScopeOn(const std::string& host) const;
  bool HasScope(const std::string& scope) const;
};

using Instances = std::vector<InstanceStatus>;
using Transactions = std::vector<etcdserverpb::TxnRequest>;

// NotFound, with a hint, if a name matches nothing. A drained host need not have an instance.
absl::StatusOr<Instances> InstancesOf(const DrainTarget& target, const ServiceSurvey& survey);

// What is left to write; nothing once the drain is complete. Each transaction fails if what it was
// planned from has changed. FailedPrecondition if a service would lose its last ready instance,
// unless that is allowed, or a whole host is drained and the service runs nowhere else.
absl::StatusOr<Transactions> PlanDrain(const DrainTarget& target, const ServiceSurvey& survey,
                                       const Instances& meant, const Drain& drain,
                                       bool allows_outage);

// The same for the end of a drain. By host, an instance that does not run keeps its drain, so that
// it is still missed when the command is repeated.
absl::StatusOr<Transactions> PlanUndrain(const DrainTarget& target, const ServiceSurvey& survey,
                                         const Instances& meant);

// A line for each instance that is not in the state that the command has asked for.
Strings DrainFailures(const DrainTarget& target, const Instances& meant);
Strings UndrainFailures(const DrainTarget& target, const Instances& meant);

}  // namespace stele::service
