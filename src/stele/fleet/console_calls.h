// The calls of the fleet's pages. They need the permissions of the commands that show the same.
#pragma once

#include <memory>
#include <mutex>
#include <string>

#include "src/command/session.h"
#include "src/stele/console/added_calls.h"

namespace stele::fleet {
struct Ticket;
}

namespace stele::console {

// All calls below, under the names that the page uses.
AddedCalls FleetCalls(const cli::Session& session, const client::Caller& caller);

// Jobs, hosts, rollouts, and the services in "domain".
Answer ReadFleet(const client::Caller& caller, Fields& fields);
// Jobs, volumes, domains and images.
Answer ReadFleetLists(const client::Caller& caller, Fields& fields);
// The latest events of the last day, of "job" or of all.
Answer ReadFleetEvents(const client::Caller& caller, Fields& fields);

// Thread-safe.
class FleetLogs {
 public:
  // The session must outlive it.
  FleetLogs(const cli::Session& session, const client::Caller& caller)
      : session_(session), caller_(caller) {}

  // The names of all jobs, and the last lines of the instances of "job".
  Answer Read(Fields& fields);

 private:
  absl::StatusOr<std::shared_ptr<const fleet::Ticket>> TicketFor(const std::string& job);

  const cli::Session& session_;
  const client::Caller caller_;
  // Each ticket is a write, so a page that refreshes keeps its own for a while.
  std::mutex mutex_;  // guards what follows
  std::string job_;
  absl::Duration taken_at_;
  std::shared_ptr<const fleet::Ticket> ticket_;
};

}  // namespace stele::console
