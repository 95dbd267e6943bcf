// A client's command as a call to the source, and the response as its result. Pure.
#pragma once

#include <optional>
#include <string>

#include "proto/command.pb.h"
#include "src/features/follow/source.h"
#include "src/storage/mvcc/state_machine.h"

namespace stele::server {

// Nothing if the command lacks a password that the source needs.
// REQUIRES: ChangesData(command) or ChangesUsers(command)
std::optional<SourceCall> CallOfCommand(const stelepb::Command& command, absl::Duration timeout);

storage::CommandResult ResultOfCall(const stelepb::Command& command, const std::string& response);

// Whether the command has put or deleted a key, other than by revoking a lease.
bool HasWritten(const storage::CommandResult& result);

// Returns the part of a forwarded command that the source's watch will not deliver.
std::optional<stelepb::Command> CopiedPartOf(const stelepb::Command& command,
                                             const storage::CommandResult& result);

}  // namespace stele::server
