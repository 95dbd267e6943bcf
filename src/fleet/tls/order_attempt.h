// One attempt of one host to get a certificate for the fleet.
#pragma once

#include <filesystem>
#include <functional>
#include <string>

#include "src/command/records/client_calls.h"
#include "src/fleet/model/secret_key.h"
#include "src/fleet/store/tls_records.h"

namespace stele::fleet::tls {

struct OrderSite {
  std::string host;
  std::filesystem::path state_directory;
  std::string secret_key_file;
  client::Client* client;  // outlives its user
  std::function<void(const std::string&)> info;
  std::function<void(const std::string&)> warn;
};

// Does nothing if the records in the store differ from these, which must have settings. Blocks, and
// records the outcome. False if this host's clock contradicts the CA's.
bool AttemptOrder(const OrderSite& site, const SecretKey& secret, const TlsRecords& records,
                  const std::string& domain);

}  // namespace stele::fleet::tls
