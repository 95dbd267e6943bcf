// Keeps the status records and the service records of this host's instances in the store.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>

#include "src/command/records/store.h"
#include "src/fleet/agent/machine.h"

namespace stele::fleet {

class Reporter {
 public:
  Reporter(Store& store, Machine& machine, const Host& host, std::string domain);

  // An instance is in discovery exactly while its status is kReady. The two change together.
  void Set(const Assignment& assignment, const InstanceStatus& status);
  void Forget(const std::string& instance);
  bool HasReportsToDelete() const;

  // Whether the store may have a service record of the instance.
  bool MayBeInDiscovery(const std::string& instance) const;

  // Takes the changes under the host's prefix.
  void Observe(const Changes& changes);
  // `lease` is 0 while the host is not registered.
  void Step(Tick& tick, int64_t lease);

 private:
  // No status means that both records are absent.
  struct Report {
    std::string job;
    std::string address;  // on the fleet's network
    std::optional<InstanceStatus> wanted;
    std::optional<InstanceStatus> written;
    bool is_written_known = false;
  };
  using Batch = std::map<std::string, std::optional<InstanceStatus>>;

  Transaction WritesOf(const std::string& instance, const Report& report) const;
  void Finish(const Batch& batch, const absl::StatusOr<Outcome>& outcome);

  Store& store_;
  Machine& machine_;
  const std::string host_;
  const std::string address_;
  const std::string domain_;
  std::map<std::string, Report> reports_;  // by instance
  int64_t lease_ = 0;
  // Revisions of the report key, which keeps a transaction that timed out from overwriting a later
  // one: as the watch shows it, and as the last transaction left it (0 if that is unknown).
  int64_t watched_revision_ = 0;
  int64_t written_revision_ = 0;
  Uptime send_at_ = absl::ZeroDuration();  // kNever while a transaction is under way
  bool is_refused_ = false;
};

}  // namespace stele::fleet
