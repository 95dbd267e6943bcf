// How a member changes a setting in its own name.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <utility>

#include "absl/status/statusor.h"
#include "src/server/rpc/ports.h"

namespace stele::server {

// With `if_version`, the change is Aborted unless the setting has that version; 0: unless it is
// absent.
inline stelepb::SettingChange SettingPut(const std::string& name, const std::string& value,
                                         std::optional<std::uint64_t> if_version) {
  stelepb::SettingChange change;
  change.set_name(name);
  change.set_value(value);
  change.set_check_version(if_version.has_value());
  change.set_if_version(if_version.value_or(0));
  return change;
}

// `done` gets the setting's new version, on any thread.
inline void ProposeSetting(Proposer* proposer, stelepb::SettingChange change,
                           std::function<void(const absl::StatusOr<std::uint64_t>&)> done) {
  stelepb::Command command;
  command.mutable_caller()->set_server(true);
  *command.mutable_setting() = std::move(change);
  proposer->Propose(&command, [done = std::move(done)](const storage::CommandResult& result) {
    result.status.ok() ? done(result.index.value) : done(result.status);
  });
}

}  // namespace stele::server
