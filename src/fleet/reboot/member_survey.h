// Asks the store about its voting members, and moves its leadership.
#pragma once

#include <functional>
#include <memory>
#include <string>

#include "absl/status/statusor.h"
#include "src/fleet/reboot/lock_decision.h"

namespace stele::client {
class Client;
}

namespace stele::fleet::reboot {

// Makes a client of one member's URL, with the caller's credentials. Called from several threads.
using ConnectMember =
    std::function<absl::StatusOr<std::unique_ptr<client::Client>>(const std::string& url)>;

// Without `leads` and `problem`.
absl::StatusOr<Voters> ListVoters(client::Client& client);

// Sets `leads` and `problem`, asking all voters at the same time.
void ProbeVoters(const ConnectMember& connect, Voters& voters);

absl::Status MoveLeader(const ConnectMember& connect, const LeaderMove& move);

}  // namespace stele::fleet::reboot
