#include "src/fleet/model/log_ticket.h"

#include <openssl/rand.h>

#include <array>

#include "absl/strings/escaping.h"
#include "src/fleet/model/data.h"
#include "src/fleet/model/keys.h"

namespace stele::fleet {

std::string NewTicketSecret() {
  std::array<unsigned char, 32> secret = {};
  if (RAND_bytes(secret.data(), secret.size()) != 1) return "";
  return absl::BytesToHexString(std::string(secret.begin(), secret.end()));
}

std::string LogTicketKey(const std::string& job, const std::string& secret) {
  return kLogTicketsPrefix + job + "/" + Sha256Hex(secret);
}

std::string ExecTicketKey(const std::string& job, const std::string& secret) {
  return kExecTicketsPrefix + job + "/" + Sha256Hex(secret);
}

std::string ImageTicketKey(const std::string& secret) {
  return kImageTicketsPrefix + Sha256Hex(secret);
}

}  // namespace stele::fleet
