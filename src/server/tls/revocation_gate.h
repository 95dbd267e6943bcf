// Keeps the certificates of `stele cert revoke` out of new connections and ends their open ones.
// Thread-safe.
#pragma once

#include <atomic>
#include <memory>
#include <mutex>
#include <unordered_set>

#include "src/pki/revocations.h"

namespace stele::server {

class RevocationGate {
 public:
  // One connection. It must be destroyed before its socket is closed.
  class Entry {
   public:
    // If `client` is already revoked, the caller refuses the handshake.
    Entry(std::shared_ptr<RevocationGate> gate, pki::ClientIdentity client, int fd);
    ~Entry();
    Entry(const Entry&) = delete;
    Entry& operator=(const Entry&) = delete;

    bool is_revoked() const { return is_revoked_; }

   private:
    friend class RevocationGate;

    const std::shared_ptr<RevocationGate> gate_;
    const pki::ClientIdentity client_;
    const int fd_;
    std::atomic<bool> is_revoked_ = false;
  };

  // On return, nothing more is read from or sent to a connection that `revoked` covers.
  void Update(pki::Revocations revoked);

 private:
  std::mutex mutex_;  // guards what follows
  pki::Revocations revoked_;
  std::unordered_set<Entry*> entries_;
};

}  // namespace stele::server
