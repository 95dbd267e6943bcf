// Reading, changing and awaiting the fleet's records on behalf of a command. Errors are ready to be
// returned from the command.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "src/command/flags.h"
#include "src/command/runner.h"
#include "src/command/session.h"
#include "src/fleet/health/outcomes.h"
#include "src/fleet/store/fleet_state.h"
#include "src/stele/fleet/needed_grants.h"

namespace stele::fleet {

absl::Status BadArguments(absl::string_view message);
absl::Status NoSuchJob(const std::string& name);
absl::Status MalformedJob(const std::string& name, absl::string_view problem);

// Warns of malformed records.
absl::StatusOr<FleetState> LoadFleet(cli::Session& session);

// None where LoadFleet() fails with MayNotReadFleet().
absl::StatusOr<std::optional<FleetState>> LoadFleetIfPermitted(cli::Session& session);
absl::Status MayNotReadFleet();

absl::StatusOr<Outcome> CommitFor(cli::Session& session, const Transaction& transaction);

// False as soon as the guards of one do not hold. It commits none unless the user may write all.
absl::StatusOr<bool> CommitChain(cli::Session& session, const std::vector<Transaction>& chain);

// Prints a line of progress to the standard error. A terminal gets it escaped.
void PrintStep(const std::string& line);

struct JobChange {
  std::optional<Job> before;
  Job after;
  int64_t revision = 0;  // of the write; 0 if ChangeJob has made none
};

enum class ChangeMode : std::uint8_t { kDryRun, kDetached, kAwaited };

// `change` gets the job, if it exists, and is called again if someone else changes it meanwhile.
absl::StatusOr<JobChange> ChangeJob(
    cli::Session& session, const std::string& name, ChangeMode mode,
    const std::function<absl::StatusOr<Job>(const std::optional<Job>&)>& change);

struct WaitFlags {
  bool detach = false;
  absl::Duration timeout = absl::Minutes(30);
  bool shows_secrets = false;  // only DeployFlags registers it

  void Register(cli::FlagSet& flags);
};

using Judge = std::function<Verdict(Observation& seen)>;

// Every command waits for its outcome with this. Prints each judge's text when it changes, until
// all are done or have failed.
absl::Status Await(cli::Session& session, const WaitFlags& flags, const std::vector<Judge>& judges);

// A command that decides on the fleet's records. `Flags` has a method Register(cli::FlagSet&).
template <typename Flags>
std::function<cli::Runner(cli::FlagSet&)> OnFleet(absl::Status (*run)(const Flags&, cli::Session&,
                                                                      const FleetState&,
                                                                      const Strings&)) {
  return [run](cli::FlagSet& set) -> cli::Runner {
    auto flags = std::make_shared<Flags>();
    flags->Register(set);
    return [run, flags](cli::Session& session, const Strings& arguments) {
      const absl::StatusOr<FleetState> state = LoadFleet(session);
      return state.ok() ? run(*flags, session, *state, arguments) : state.status();
    };
  };
}

}  // namespace stele::fleet
