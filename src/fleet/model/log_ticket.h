// How an agent knows that a reader of logs has the store's permission, without ever seeing the
// reader's credentials. The reader makes up a secret, writes a key with the secret's hash under the
// job's ticket prefix, and sends the secret. The agent checks that the key exists.
#pragma once

#include <string>

namespace stele::fleet {

// Empty if the system has no random numbers.
std::string NewTicketSecret();

std::string LogTicketKey(const std::string& job, const std::string& secret);
// The same for `stele fleet exec`.
std::string ExecTicketKey(const std::string& job, const std::string& secret);
// The same for sending and fetching images.
std::string ImageTicketKey(const std::string& secret);

}  // namespace stele::fleet
