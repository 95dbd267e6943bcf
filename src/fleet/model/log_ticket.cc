#include "src/fleet/model/log_ticket.h"

#include <openssl/rand.h>
#include <openssl/sha.h>

#include <array>

#include "absl/strings/escaping.h"
#include "src/fleet/model/keys.h"

namespace stele::fleet {
namespace {

using TicketBytes = std::array<unsigned char, SHA256_DIGEST_LENGTH>;

std::string HexOf(const TicketBytes& bytes) {
  return absl::BytesToHexString(std::string(bytes.begin(), bytes.end()));
}

}  // namespace

std::string NewTicketSecret() {
  TicketBytes secret = {};
  return RAND_bytes(secret.data(), secret.size()) == 1 ? HexOf(secret) : "";
}

std::string LogTicketKey(const std::string& job, const std::string& secret) {
  TicketBytes hash = {};
  SHA256(reinterpret_cast<const unsigned char*>(secret.data()), secret.size(), hash.data());
  return kLogTicketsPrefix + job + "/" + HexOf(hash);
}

}  // namespace stele::fleet
