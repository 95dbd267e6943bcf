// Calls that another folder adds to the console, as the fleet does for its pages.
#pragma once

#include <functional>
#include <map>
#include <string>

#include "src/command/session.h"
#include "src/stele/console/wire.h"

namespace stele::console {

// By name. Each must be thread-safe.
using AddedCalls = std::map<std::string, std::function<Answer(Fields&)>>;

// The session outlives the calls.
using MakeCalls = AddedCalls (*)(const cli::Session& session, const client::Caller& caller);

}  // namespace stele::console
