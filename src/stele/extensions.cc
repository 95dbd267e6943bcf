#include "src/stele/extensions.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "src/stele/backup/commands.h"
#include "src/stele/cluster/commands.h"
#include "src/stele/config/commands.h"
#include "src/stele/console/commands.h"
#include "src/stele/delivery/commands.h"
#include "src/stele/delivery/rollout_survey.h"
#include "src/stele/delivery/stale_files.h"
#include "src/stele/follow/commands.h"
#include "src/stele/kubeadm/command.h"
#include "src/stele/quota/commands.h"
#include "src/stele/service/commands.h"
#include "src/stele/status/commands.h"

#ifdef STELE_FLEET
#include "src/stele/fleet/commands.h"
#include "src/stele/fleet/console_calls.h"
#include "src/stele/fleet/status_section.h"
#endif

namespace stele::cli {
namespace {

// All that the fleet adds to the program.
struct FleetParts {
  std::vector<Command> (*commands)();
  std::vector<Command> (*reboot_lock_commands)();
  status::ReadFleet read_status;
  console::MakeCalls console_calls;
};

#ifdef STELE_FLEET
constexpr FleetParts kFleet = {fleet::Commands, fleet::RebootLockCommands, fleet::ReadStatusSection,
                               console::FleetCalls};
#else
std::vector<Command> NoCommands() { return {}; }

std::optional<status::FleetSection> NoSection(client::Client& /*client*/) { return std::nullopt; }

console::AddedCalls RefusedCalls(const Session& /*session*/, const client::Caller& /*caller*/) {
  console::AddedCalls calls;
  for (const char* name : {"fleet", "fleet-lists", "fleet-events", "fleet-logs"}) {
    calls[name] = [](console::Fields& /*fields*/) {
      return absl::InvalidArgumentError("this stele was built without the fleet");
    };
  }
  return calls;
}

constexpr FleetParts kFleet = {NoCommands, NoCommands, NoSection, RefusedCalls};
#endif

std::vector<status::Finding> ProgramFindings(const client::Caller& caller) {
  std::vector<status::Finding> findings = delivery::RolloutFindings(caller);
  std::ranges::move(delivery::StaleFileFindings(caller), std::back_inserter(findings));
  std::ranges::move(service::ServiceFindings(caller), std::back_inserter(findings));
  return findings;
}

}  // namespace

std::vector<Command> ExtensionCommands() {
  std::vector<Command> commands;
  auto* const file_commands = +[] {
    return history::FileCommands({delivery::CheckRolloutAccess, delivery::AwaitRollouts});
  };
  auto* const status_commands =
      +[] { return status::StatusCommands(kFleet.read_status, ProgramFindings); };
  auto* const console_commands = +[] { return console::Commands(kFleet.console_calls); };
  for (auto* group : {history::HistoryCommands,
                      history::UndoCommands,
                      file_commands,
                      history::EditCommands,
                      delivery::ExecCommands,
                      delivery::RenderCommands,
                      delivery::RolloutCommands,
                      status_commands,
                      status::TopCommands,
                      status::ListCommands,
                      console_commands,
                      kFleet.commands,
                      service::ListCommands,
                      service::RegisterCommands,
                      service::DrainCommands,
                      service::ServeCommands,
                      kFleet.reboot_lock_commands,
                      backup::Commands,
                      quota::Commands,
                      cluster::InviteCommands,
                      cluster::CertCommands,
                      cluster::RenewCommands,
                      cluster::RevokeCommands,
                      cluster::RotateCommands,
                      cluster::PolicyCommands,
                      cluster::ClusterAuthCommands,
                      cluster::FinalizeCommands,
                      follow::Commands,
                      kubeadm::Commands}) {
    for (Command& command : group()) commands.push_back(std::move(command));
  }
  return commands;
}

}  // namespace stele::cli
