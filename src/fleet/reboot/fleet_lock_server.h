// Serves the reboot lock by the FleetLock protocol of Fedora CoreOS.
#pragma once

#include <functional>
#include <memory>
#include <string>

#include "absl/status/statusor.h"
#include "src/fleet/model/job.h"
#include "src/fleet/reboot/reboot_lock.h"

namespace stele::fleet::reboot {

struct FleetLockOptions {
  std::string listen;  // HOST:PORT; port 0 picks a free one
  // PEM files. A certificate and its key turn TLS on. With a CA, clients need a certificate.
  std::string cert_file = {};
  std::string key_file = {};
  std::string trusted_ca_file = {};
  StringMap members = {};  // Claim::member by client ID
  // Gets a printable line for each request, from several threads.
  std::function<void(const std::string&)> log = [](const std::string&) {};
};

class FleetLockServer {
 public:
  // `lock` must outlive the server, which runs until it is destroyed.
  static absl::StatusOr<std::unique_ptr<FleetLockServer>> Start(const RebootLock& lock,
                                                                FleetLockOptions options);

  virtual ~FleetLockServer() = default;

  virtual std::string url() const = 0;
};

}  // namespace stele::fleet::reboot
