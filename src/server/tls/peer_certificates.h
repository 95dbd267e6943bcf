// The rules for peers' certificates that an upgraded cluster enforces only once it is finalized,
// and the open connections that would break them. Thread-safe.
#pragma once

#include <openssl/types.h>

#include <atomic>
#include <memory>
#include <mutex>
#include <string>
#include <vector>

#include "absl/status/status.h"

namespace stele::server {

class PeerCertificates {
 public:
  // The connection owns this, so a complaint ends with it.
  struct Connection {
    std::string address;  // of the other side
    // A caller's certificate whose names do not include that address. Otherwise null.
    std::shared_ptr<X509> unplaced;
    std::string complaint;  // why the rules refuse it, or empty
  };

  void set_enforced(bool is_enforced) { is_enforced_ = is_enforced; }

  // Registers a connection during its handshake. An error refuses it.
  absl::Status Enter(const std::shared_ptr<Connection>& connection);
  // For the caller at `address` that claims to be `member`: its certificate must name its address,
  // or the host of one of the `urls`.
  absl::Status CheckCaller(const std::string& address, const std::string& member,
                           const std::vector<std::string>& urls);

  std::vector<std::string> Complaints() const;

 private:
  absl::Status Judge(const Connection& connection);

  std::atomic<bool> is_enforced_ = false;
  std::atomic<bool> has_warned_ = false;
  mutable std::mutex mutex_;  // guards the list, and the complaints of its connections
  std::vector<std::weak_ptr<Connection>> connections_;
};

}  // namespace stele::server
